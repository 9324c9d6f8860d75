/** Commands for the mesh's DNS. */

import type { Command } from "commander";
import { command, lazily, noun, repeated } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const dns = noun(program, {
    usage: "dns",
    summary: "List, add, remove and look up DNS names",
    details: "Containers are given DNS names automatically. Use these commands to manage additional names.",
    examples: [
      ["dns ls", ""],
      ["dns add www web", ""],
    ],
  });

  command(dns, {
    usage: "ls",
    summary: "List DNS names and approvals on all hosts",
    examples: [["dns ls", ""]],
  }).action(lazily(async () => (await import("../networks/dns.ts")).list));

  command(dns, {
    usage: "add <name> <target...>",
    summary: "Add a DNS name for a container or for IP addresses",
    details:
      "NAME is a DNS name such as db or db.weave.internal. TARGET is either one container or one or more addresses. If you specify both, the name resolves only to those addresses and is removed along with the container.\n\nUnless this host is an admin, a wildcard name or an address outside the mesh must first be approved with weave dns approve.",
    examples: [
      ["dns add www web", "point www.weave.internal to container web"],
      ["dns add printer 192.0.2.7", "name a machine outside the mesh"],
      ["dns add '*.apps' web", "match every name under apps.weave.internal"],
      ["dns add www web --service http=8080", "add an SRV record for _http._tcp.www"],
    ],
  })
    .option(
      "--service <NAME=PORT>",
      "add an SRV record for this service and port, such as http=8080 or dns/udp=53; repeatable",
      repeated,
    )
    .action(lazily(async () => (await import("../networks/dns.ts")).add));

  command(dns, {
    usage: "rm <name...>",
    summary: "Remove DNS names that this host added",
    details:
      "Removes names that were added on this host with weave dns add or weave attach --name NAME. To remove a name that was assigned to a container automatically or by a label, use --container.",
    statuses: { 5: "the name still resolves, because it also belongs to a container, a service or another host" },
    examples: [
      ["dns rm www", ""],
      ["dns rm www --container web", "other containers keep the name"],
      ["dns rm printer --address 192.0.2.7", "the name keeps its other addresses"],
    ],
  })
    .option("--container <CONTAINER>", "remove the name only from this container")
    .option("--address <ADDRESS>", "remove only this address from the name; repeatable", repeated)
    .action(lazily(async () => (await import("../networks/dns.ts")).remove));

  command(dns, {
    usage: "approve <host> <name>",
    summary: "Reserve a DNS name for a host and allow the host to add it",
    details:
      "Run this command on an admin host. HOST can then add NAME, which may be a wildcard, and point it to its own addresses or to any address outside the mesh. If HOST is allowed to use the default network, NAME stops resolving to other hosts' containers on that network.\n\nTo list approvals, run weave dns ls.",
    examples: [
      ["dns approve server '*.apps'", ""],
      ["dns approve server xmpp.meet.jitsi", "allow a container alias outside the mesh domain"],
      ["dns approve office printer", "then run on office: weave dns add printer 192.0.2.7"],
    ],
  }).action(lazily(async () => (await import("../networks/dns.ts")).approve));

  withWaitOptions(
    command(dns, {
      usage: "revoke <host> <name>",
      summary: "Revoke a host's approval for a DNS name",
      details:
        "Run this command on an admin host. If NAME is a wildcard, it stops resolving on all hosts. Any other name stops resolving to addresses outside the mesh.",
      examples: [["dns revoke office printer", ""]],
    }),
  ).action(lazily(async () => (await import("../networks/dns.ts")).revoke));

  command(dns, {
    usage: "lookup <name>",
    summary: "Resolve a name using this host's DNS server",
    details: "Prints one address per line.",
    statuses: {
      4: "the name has no addresses",
    },
    examples: [
      ["dns lookup db", ""],
      ["dns lookup db --network backend", "look up db on a separate network"],
    ],
  })
    .option("--network <NETWORK>", "list the name's addresses on this network without querying a DNS server")
    .action(lazily(async () => (await import("../networks/dns.ts")).lookup));
}
