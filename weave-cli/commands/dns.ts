/** Commands for the mesh's DNS. */

import type { Command } from "commander";
import { command, lazily, noun, repeated } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const dns = noun(program, {
    usage: "dns",
    summary: "Manage the names of the mesh",
    details: "Containers get their names automatically. Use these commands for further names.",
    examples: [
      ["dns ls", ""],
      ["dns add www web", ""],
    ],
  });

  command(dns, {
    usage: "ls",
    summary: "List the names of all hosts, and the approvals",
    examples: [["dns ls", ""]],
  }).action(lazily(async () => (await import("../networks/dns.ts")).list));

  command(dns, {
    usage: "add <name> <target...>",
    summary: "Add a DNS name for a container or for addresses",
    details:
      "NAME is a name such as db or db.weave.internal. TARGET is one container, or one or more addresses. If you give both, the name resolves only to these addresses, and is removed with the container. If this host is not an admin, a wildcard or an address outside the mesh needs weave dns approve first.",
    examples: [
      ["dns add www web", "www.weave.internal, for the container web"],
      ["dns add printer 192.0.2.7", "for a machine outside the mesh"],
      ["dns add '*.apps' web", "all names below apps.weave.internal"],
      ["dns add www web --service http=8080", "an SRV record: _http._tcp.www"],
    ],
  })
    .option("--service <NAME=PORT>", "a service and its port, such as http=8080 or dns/udp=53; repeatable", repeated)
    .action(lazily(async () => (await import("../networks/dns.ts")).add));

  command(dns, {
    usage: "rm <name...>",
    summary: "Remove DNS names that this host added",
    details:
      "Removes names that were added on this host with weave dns add or weave attach --name NAME. To remove a name that a container got automatically or from a label, use --container.",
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
    summary: "Reserve a name for a host, and let the host add it",
    details:
      "Run it on an admin. The host can then add NAME, also a wildcard, with addresses of its own, and with any address outside the mesh. If the host may use the network weave, NAME no longer leads to other hosts' containers there. weave dns ls lists the approvals.",
    examples: [
      ["dns approve server '*.apps'", ""],
      ["dns approve server xmpp.meet.jitsi", "a container's alias outside the mesh's domain"],
      ["dns approve office printer", "then, on office: weave dns add printer 192.0.2.7"],
    ],
  }).action(lazily(async () => (await import("../networks/dns.ts")).approve));

  withWaitOptions(
    command(dns, {
      usage: "revoke <host> <name>",
      summary: "Withdraw the approval of a name",
      details: "Run it on an admin. All hosts then ignore the wildcard, or the name's addresses outside the mesh.",
      examples: [["dns revoke office printer", ""]],
    }),
  ).action(lazily(async () => (await import("../networks/dns.ts")).revoke));

  command(dns, {
    usage: "lookup <name>",
    summary: "Look up a name at this host's DNS server",
    details: "Prints one address per line. The exit status is 4 if the name has none.",
    examples: [
      ["dns lookup db", ""],
      ["dns lookup db --network backend", "the addresses of db on a separate network"],
    ],
  })
    .option("--network <NETWORK>", "list the name's addresses on this network, and ask no DNS server")
    .action(lazily(async () => (await import("../networks/dns.ts")).lookup));
}
