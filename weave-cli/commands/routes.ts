/** `weave route ...`. */

import type { Command } from "commander";
import { checkingConfinement, command, lazily, noun, repeated } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const route = noun(program, {
    usage: "route",
    summary: "Reach networks behind other hosts",
    details:
      "Hosts use most routes to private networks at once. Other routes wait for weave route accept. A container uses a route if you attach it with --route.",
    examples: [
      ["route add 192.168.5.0/24", "on a host in that network"],
      ["route ls", ""],
    ],
  });

  command(route, {
    usage: "add <cidr>",
    summary: "Make this host a gateway to a network",
    details:
      "CIDR is an IPv4 network, or default for all public addresses. Only containers use default. If several hosts add the same network, one is the gateway and the others take over when it fails. If this host is not an admin, an admin must approve the route.",
    examples: [
      ["route add 192.168.5.0/24", ""],
      ["route add default", "traffic leaves with this host's address"],
      ["route add 192.168.5.0/24 --two-way", "the network has a route to the mesh"],
    ],
  })
    .option("--two-way", "do not masquerade, and let machines of the network connect to containers")
    .action(checkingConfinement(lazily(async () => (await import("../networks/route.ts")).add)));

  command(route, {
    usage: "rm <cidr...>",
    summary: "Remove routes that this host added",
    examples: [["route rm 192.168.5.0/24", ""]],
  }).action(lazily(async () => (await import("../networks/route.ts")).remove));

  command(route, {
    usage: "ls",
    summary: "List the routes of all hosts",
    terms: {
      title: "States",
      entries: [
        ["active", "the host is the gateway"],
        ["standby", "the host takes over when the gateway fails"],
        ["down", "the host does not answer"],
        ["unapproved", "an admin must run weave route approve"],
        ["closed", "this host is confined, and needs weave route approve --use"],
      ],
    },
    examples: [["route ls", ""]],
  })
    .option("--bird", "(experimental) print this host's routes for the BGP daemon bird")
    .action(lazily(async () => (await import("../networks/route.ts")).list));

  command(route, {
    usage: "approve <host> <cidr>",
    summary: "Allow a host to be a gateway, or to use a route",
    details:
      "Run it on an admin. The host can read and change all traffic to the network that is not encrypted. If the network is a subnet of the mesh's range, the host can send as every container in it.\n\nThe names are part of the approval, and end with it. --name replaces all its names, and --name none removes them. Without --name they stay.\n\nA confined host uses a route only after an approval with --use, which may name a part of the route's network.",
    examples: [
      ["route approve office 192.168.5.0/24", "office may be the gateway"],
      ["route approve office 192.168.5.0/24 --name printer=192.168.5.50", ""],
      ["route approve --use vps 192.168.5.50/32", "the confined host vps may reach this machine"],
    ],
  })
    .option("--use", "let a confined host use the route, and not be its gateway")
    .option("--name <NAME=ADDRESS>", "name a machine of the network; repeatable", repeated)
    .action(checkingConfinement(lazily(async () => (await import("../networks/route.ts")).approve)));

  command(route, {
    usage: "accept <cidr>",
    summary: "Let this host's programs use the routes within a network",
    details:
      "A gateway can read and change the traffic of its route. So a host's own programs wait for this command if a route has public addresses or one of the host's name servers, or if the host joined for some networks only. weave route ls shows such routes.\n\nIt holds for all routes within CIDR, also for future ones and other gateways. Containers with the label weave.route need no acceptance.",
    examples: [["route accept 203.0.113.0/24", ""]],
  }).action(lazily(async () => (await import("../networks/route.ts")).accept));

  command(route, {
    usage: "decline <cidr>",
    summary: "Withdraw this host's acceptance of routes",
    details: "Undoes every weave route accept within CIDR. Routes that do not need to be accepted stay in use.",
    examples: [["route decline 203.0.113.0/24", ""]],
  }).action(lazily(async () => (await import("../networks/route.ts")).decline));

  withWaitOptions(
    command(route, {
      usage: "revoke <host> <cidr>",
      summary: "Withdraw the approval of a route",
      details: "Run it on an admin. It also removes the route of a host that is gone.",
      examples: [
        ["route revoke office 192.168.5.0/24", ""],
        ["route revoke --use vps 192.168.5.50/32", ""],
      ],
    }),
  )
    .option("--use", "withdraw an approval that was given with --use")
    .action(lazily(async () => (await import("../networks/route.ts")).revoke));
}
