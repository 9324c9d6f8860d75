/** `weave network ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  program.commandsGroup("Networks, DNS and access control:");
  const network = noun(program, {
    usage: "network",
    summary: "List, add and remove separate networks",
    details: "Containers on different networks are isolated from each other. The default network is named weave.",
    examples: [
      ["network add db", ""],
      ["attach --network db postgres", ""],
    ],
  });

  command(network, {
    usage: "add <network>",
    summary: "Create a mesh-wide network",
    details:
      "Creates the network and prints its subnet. You can run this command on any host. If the network already exists, only --ipv6 has any effect.",
    examples: [
      ["network add db", ""],
      ["network add cameras --subnet 10.36.1.0/24", ""],
    ],
  })
    .option("--subnet <CIDR>", "subnet for the network, within the mesh's address range (default: a free subnet)")
    .option("--ipv6", "also assign IPv6 addresses to the network's containers the next time they start")
    .action(lazily(async () => (await import("../networks/network.ts")).add));

  command(network, {
    usage: "ls",
    summary: "List networks and the hosts that use them",
    examples: [["network ls", ""]],
  }).action(lazily(async () => (await import("../networks/network.ts")).list));

  command(network, {
    usage: "rm <network...>",
    summary: "Remove networks from the whole mesh",
    details: "You can run this command on any host. It fails if a reachable host is still using the network.",
    examples: [["network rm db", ""]],
  }).action(lazily(async () => (await import("../networks/network.ts")).remove));

  command(network, {
    usage: "accept [networks...]",
    summary: "Let this host use networks beyond those it was invited to",
    details:
      "If a host joined with a token that was limited to specific networks, it stays limited to them, regardless of what an admin grants later. Run this command on that host to let it use NETWORKS as well. An admin must also grant the networks with weave host confine. To see grants that are waiting for you to accept, run weave status.\n\nAccepting the default network (weave) gives this host a mesh address and lets its programs resolve mesh DNS names. With --all, those programs also use routes to private networks. The only way to undo this command is weave reset.",
    examples: [
      ["network accept backups", "accept one additional network"],
      ["network accept --all", "accept all networks, including future ones"],
    ],
  })
    .option("--all", "accept every network that an admin grants")
    .action(lazily(async () => (await import("../membership/host.ts")).accept));
}
