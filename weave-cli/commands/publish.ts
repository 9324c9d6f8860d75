/** `weave publish ...`. */

import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

const network = ["--network <NETWORK>", "the container's network (default: weave)"] as const;

export function addCommands(program: Command): void {
  const publish = noun(program, {
    usage: "publish",
    summary: "Forward ports of this host to a container on any host",
    examples: [["publish add mail 25", "on the host with the public address"]],
  });

  command(publish, {
    usage: "add <container> <port>",
    summary: "Publish a container's TCP or UDP port, or a range",
    details:
      "The ports lead to the container with this name on the host that has it now. To move them, repeat the command with --host. The container sees the addresses of clients on the internet; other clients need --masquerade. IPv6 clients need a container with IPv6. If this host is not an admin, an admin must approve the ports of other hosts' containers.",
    examples: [
      ["publish add git 2222:22", "this host's port 2222 leads to port 22"],
      ["publish add game 27015-27020/udp", ""],
    ],
  })
    .option(network[0], network[1])
    .option("--host <HOST>", "keep the ports with the container on this host (default: the host that has it now)")
    .option("--may-move", "follow the container's name to any host. Every member can then take the ports")
    .option("--masquerade", "hide clients behind this host's address. This can make a mail server an open relay")
    .action(lazily(async () => (await import("../networks/publish.ts")).add));

  command(publish, {
    usage: "rm <port...>",
    summary: "Stop publishing ports, and end their connections",
    examples: [["publish rm 27015-27020/udp", ""]],
  }).action(lazily(async () => (await import("../networks/publish.ts")).remove));

  command(publish, {
    usage: "ls",
    summary: "List this host's published ports, and all approvals",
    examples: [["publish ls", ""]],
  }).action(lazily(async () => (await import("../networks/publish.ts")).list));

  command(publish, {
    usage: "approve <host> <container> <port>",
    summary: "Allow a host to publish ports of a container",
    details: "Run it on an admin. At these ports of the container, the host can pose as any public address.",
    examples: [["publish approve vps mail 25", ""]],
  })
    .option(network[0], network[1])
    .action(lazily(async () => (await import("../networks/publish.ts")).approve));

  withWaitOptions(
    command(publish, {
      usage: "revoke <host> <container> <port>",
      summary: "Withdraw a host's approval to publish ports",
      details: "Run it on an admin. Connections that depend on the approval are closed.",
      examples: [["publish revoke vps mail 25", ""]],
    }),
  )
    .option(network[0], network[1])
    .action(lazily(async () => (await import("../networks/publish.ts")).revoke));
}
