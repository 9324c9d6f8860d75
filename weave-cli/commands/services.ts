/** `weave service ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  program.commandsGroup("Networks, DNS and access control:");
  const service = noun(program, {
    usage: "service",
    summary: "List and show load-balanced services and their replicas",
    details:
      "Containers with the weave.service=NAME label are replicas of the service NAME. For other containers, NAME resolves to a single stable address that forwards connections to the ready replicas on all hosts. The name tasks.NAME resolves to the addresses of all running replicas.",
    examples: [
      ["service ls", ""],
      ["service show web", ""],
    ],
  });

  command(service, {
    usage: "ls",
    summary: "List services on all hosts",
    details:
      "The READY column shows how many replicas are receiving new connections, out of all replicas that are not stopped.",
    terms: {
      title: "Health",
      entries: [
        ["ok", "at least one replica is ready, and none are unhealthy or unreachable"],
        ["degraded", "at least one replica is ready, but others are unhealthy or unreachable"],
        ["down", "no replica is ready, so connections are rejected"],
      ],
    },
    examples: [
      ["service ls", ""],
      ["service ls --network shop", ""],
    ],
  })
    .option("--network <NETWORK>", "list only the services on this network")
    .action(lazily(async () => (await import("../networks/service.ts")).list));

  command(service, {
    usage: "show <service>",
    summary: "Show a service's address and the state of each replica",
    terms: {
      title: "States",
      entries: [
        ["ready", "the replica is receiving new connections"],
        ["unhealthy", "the replica is paused, or its health check is failing or has not passed yet"],
        ["stopping", "the replica has received its stop signal; existing connections stay open"],
        ["unreachable", "the replica's host is offline or cannot be reached from this host"],
        ["stopped", "the container exists but is not running"],
      ],
    },
    examples: [
      ["service show web", ""],
      ["service show web --network shop", "if several networks have a service named web"],
    ],
  })
    .option("--network <NETWORK>", "network that the service is on")
    .action(lazily(async () => (await import("../networks/service.ts")).show));
}
