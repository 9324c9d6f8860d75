/** `weave route ...`. */

import type { Command } from "commander";
import { checkingConfinement, command, lazily, noun, repeated } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const route = noun(program, {
    usage: "route",
    summary: "List, add, approve and remove routes to external subnets",
    details:
      "A route lets the mesh reach a subnet behind one of its hosts. Hosts start using most routes to private subnets automatically. Other routes must first be accepted with weave route accept. To make a container use a route, attach it with --route.",
    examples: [
      ["route add 192.168.5.0/24", "run on a host in that subnet"],
      ["route ls", ""],
    ],
  });

  command(route, {
    usage: "add <cidr>",
    summary: "Make this host a gateway to a subnet",
    details:
      'CIDR is an IPv4 subnet, or "default" for all public addresses. Only containers use the default route.\n\nIf several hosts add the same subnet, one acts as the gateway and another takes over if it fails. Unless this host is an admin, the route requires an admin\'s approval.',
    examples: [
      ["route add 192.168.5.0/24", ""],
      ["route add default", "send internet traffic out from this host's address"],
      ["route add 192.168.5.0/24 --two-way", "if the subnet has a route back to the mesh"],
    ],
  })
    .option("--two-way", "disable masquerading and let machines in the subnet connect to containers")
    .action(checkingConfinement(lazily(async () => (await import("../networks/route.ts")).add)));

  command(route, {
    usage: "rm <cidr...>",
    summary: "Remove routes that this host added",
    examples: [["route rm 192.168.5.0/24", ""]],
  }).action(lazily(async () => (await import("../networks/route.ts")).remove));

  command(route, {
    usage: "ls",
    summary: "List routes on all hosts",
    terms: {
      title: "States",
      entries: [
        ["active", "the host is the current gateway"],
        ["standby", "the host will take over if the gateway fails"],
        ["down", "the host is not responding"],
        ["unapproved", "an admin must run weave route approve"],
        ["closed", "this host is confined, so an admin must run weave route approve --use"],
      ],
    },
    examples: [["route ls", ""]],
  })
    .option("--bird", "(experimental) print this host's routes as configuration for the BIRD routing daemon")
    .action(lazily(async () => (await import("../networks/route.ts")).list));

  command(route, {
    usage: "approve <host> <cidr>",
    summary: "Allow a host to act as a gateway or to use a route",
    details:
      "Run this command on an admin host. A gateway can read and modify any unencrypted traffic to the subnet. If the subnet is within the mesh's address range, the gateway can also impersonate any container in it.\n\nDNS names set with --name are part of the approval and are removed along with it. Using --name replaces all existing names, and --name none removes them. If you omit the flag, the names are unchanged.\n\nA confined host can use a route only if you approve it with --use. That approval can cover just part of the route's subnet.",
    examples: [
      ["route approve office 192.168.5.0/24", "let office act as the gateway"],
      ["route approve office 192.168.5.0/24 --name printer=192.168.5.50", ""],
      ["route approve --use vps 192.168.5.50/32", "let confined host vps reach one machine"],
    ],
  })
    .option("--use", "allow a confined host to use the route rather than act as its gateway")
    .option("--name <NAME=ADDRESS>", "add a DNS name for a machine in the subnet; repeatable", repeated)
    .action(checkingConfinement(lazily(async () => (await import("../networks/route.ts")).approve)));

  command(route, {
    usage: "accept <cidr>",
    summary: "Let programs on this host use the routes within a subnet",
    details:
      "A gateway can read and modify the traffic on its route. For that reason, programs on this host do not use certain routes until you accept them. This applies if the route covers public addresses or one of the host's DNS servers, or if the host's invitation was limited to specific networks. To see these routes, run weave route ls.\n\nAccepting CIDR covers every route within it, including future routes and routes through other gateways. Containers with the weave.route label can use a route even if the host has not accepted it.",
    examples: [["route accept 203.0.113.0/24", ""]],
  }).action(lazily(async () => (await import("../networks/route.ts")).accept));

  command(route, {
    usage: "decline <cidr>",
    summary: "Stop using routes that this host has accepted",
    details: "Undoes every weave route accept within CIDR. Routes that do not need to be accepted remain in use.",
    examples: [["route decline 203.0.113.0/24", ""]],
  }).action(lazily(async () => (await import("../networks/route.ts")).decline));

  withWaitOptions(
    command(route, {
      usage: "revoke <host> <cidr>",
      summary: "Revoke a host's approval for a route",
      details: "Run this command on an admin host. You can also use it to remove a route whose host no longer exists.",
      examples: [
        ["route revoke office 192.168.5.0/24", ""],
        ["route revoke --use vps 192.168.5.50/32", ""],
      ],
    }),
  )
    .option("--use", "revoke an approval that was granted with --use")
    .action(lazily(async () => (await import("../networks/route.ts")).revoke));
}
