/** `weave service ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  program.commandsGroup("Networks, names and rules:");
  const service = noun(program, {
    usage: "service",
    summary: "Show services and their replicas",
    details:
      "Containers with the label weave.service=NAME are the replicas of the service NAME. Other containers resolve NAME to one stable address, which leads to the ready replicas on all hosts. tasks.NAME resolves to all running replicas.",
    examples: [
      ["service ls", ""],
      ["service show web", ""],
    ],
  });

  command(service, {
    usage: "ls",
    summary: "List the services of all hosts",
    details: "READY counts the replicas that get new connections, out of all that are not stopped.",
    terms: {
      title: "Health",
      entries: [
        ["ok", "a replica is ready, and none is unhealthy or unreachable"],
        ["degraded", "a replica is ready, but others are unhealthy or unreachable"],
        ["down", "no replica is ready, so connections are rejected"],
      ],
    },
    examples: [
      ["service ls", ""],
      ["service ls --network shop", ""],
    ],
  })
    .option("--network <NETWORK>", "only the services of this network")
    .action(lazily(async () => (await import("../networks/service.ts")).list));

  command(service, {
    usage: "show <service>",
    summary: "Show a service's address, and the state of each replica",
    terms: {
      title: "States",
      entries: [
        ["ready", "it gets new connections"],
        ["unhealthy", "its health check fails or has not passed yet, or it is paused"],
        ["stopping", "it has received its stop signal, and keeps its open connections"],
        ["unreachable", "its host is offline, or this host cannot reach it"],
        ["stopped", "the container exists, but is not running"],
      ],
    },
    examples: [
      ["service show web", ""],
      ["service show web --network shop", "if several networks have a service web"],
    ],
  })
    .option("--network <NETWORK>", "the service's network")
    .action(lazily(async () => (await import("../networks/service.ts")).show));
}
