/** `weave publish ...`. */

import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

const network = ["--network <NETWORK>", "network that the container is on (default: weave)"] as const;

export function addCommands(program: Command): void {
  const publish = noun(program, {
    usage: "publish",
    summary: "Forward ports to a container on any host (add, ls, rm)",
    examples: [["publish add mail 25", "run on the host with the public address"]],
  });

  command(publish, {
    usage: "add <container> <port>",
    summary: "Publish a container's TCP or UDP port or port range",
    details:
      "Forwards ports on this host to the named container, on the host where it is currently running. If the container moves to another host, run the command again with --host.\n\nThe container sees the real addresses of internet clients. To accept any other clients, use --masquerade. To accept IPv6 clients, the container must have an IPv6 address.\n\nUnless this host is an admin, publishing a container that runs on another host requires an admin's approval.",
    examples: [
      ["publish add git 2222:22", "forward port 2222 on this host to port 22 in the container"],
      ["publish add game 27015-27020/udp", ""],
    ],
  })
    .option(network[0], network[1])
    .option("--host <HOST>", "forward only to the container on HOST (default: the host where it is currently running)")
    .option("--may-move", "forward to a container with this name on any host; this lets any member take over the ports")
    .option(
      "--masquerade",
      "replace client addresses with this host's address; this can turn a mail server into an open relay",
    )
    .action(lazily(async () => (await import("../networks/publish.ts")).add));

  command(publish, {
    usage: "rm <port...>",
    summary: "Stop publishing ports and close their connections",
    examples: [["publish rm 27015-27020/udp", ""]],
  }).action(lazily(async () => (await import("../networks/publish.ts")).remove));

  command(publish, {
    usage: "ls",
    summary: "List this host's published ports and all approvals",
    examples: [["publish ls", ""]],
  }).action(lazily(async () => (await import("../networks/publish.ts")).list));

  command(publish, {
    usage: "approve <host> <container> <port>",
    summary: "Allow a host to publish a container's ports",
    details:
      "Run this command on an admin host. The approved host can impersonate any public address when it connects to these ports on the container.",
    examples: [["publish approve vps mail 25", ""]],
  })
    .option(network[0], network[1])
    .action(lazily(async () => (await import("../networks/publish.ts")).approve));

  withWaitOptions(
    command(publish, {
      usage: "revoke <host> <container> <port>",
      summary: "Revoke a host's approval to publish ports",
      details: "Run this command on an admin host. Connections that depend on the approval are closed.",
      examples: [["publish revoke vps mail 25", ""]],
    }),
  )
    .option(network[0], network[1])
    .action(lazily(async () => (await import("../networks/publish.ts")).revoke));
}
