/** `weave network ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  program.commandsGroup("Networks, names and rules:");
  const network = noun(program, {
    usage: "network",
    summary: "Manage separate networks",
    details: "Containers of different networks do not hear or reach each other. The default network is weave.",
    examples: [
      ["network add db", ""],
      ["attach --network db postgres", ""],
    ],
  });

  command(network, {
    usage: "add <network>",
    summary: "Create a network for the whole mesh",
    details: "Run it on any host. Prints the network's subnet. If the network exists, only --ipv6 changes it.",
    examples: [
      ["network add db", ""],
      ["network add cameras --subnet 10.36.1.0/24", ""],
    ],
  })
    .option("--subnet <CIDR>", "a part of the mesh's range for its addresses (default: a free part)")
    .option("--ipv6", "give its containers an IPv6 address too, from their next start")
    .action(lazily(async () => (await import("../networks/network.ts")).add));

  command(network, {
    usage: "ls",
    summary: "List the networks and the hosts that use them",
    examples: [["network ls", ""]],
  }).action(lazily(async () => (await import("../networks/network.ts")).list));

  command(network, {
    usage: "rm <network...>",
    summary: "Remove networks from the whole mesh",
    details: "Run it on any host. It fails while a reachable host uses the network.",
    examples: [["network rm db", ""]],
  }).action(lazily(async () => (await import("../networks/network.ts")).remove));

  command(network, {
    usage: "accept [networks...]",
    summary: "Agree that this host uses more networks than it joined for",
    details:
      "A host that joined with a token for some networks stays in those, whatever an admin grants later. Run this command on that host to let it use NETWORKS too, as soon as an admin grants them with weave host confine. weave status shows a grant that waits for you.\n\nThe network weave gives this host an address on the mesh, and its programs the mesh's names. With --all they also use the routes to private networks. Only weave reset takes an agreement back.",
    examples: [
      ["network accept backups", "one more network"],
      ["network accept --all", "all networks, also future ones"],
    ],
  })
    .option("--all", "use all networks that an admin grants")
    .action(lazily(async () => (await import("../membership/host.ts")).accept));
}
