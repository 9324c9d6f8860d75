/** Commands for the mesh's DNS. */

import type { Command } from "commander";
import { command, lazily, repeated } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const dns = command(program, {
    usage: "dns",
    summary: "Manage the names of the mesh",
    details: "Containers get their names automatically. Use these commands for further names.",
    examples: [
      ["dns ls", ""],
      ["dns add web --name www", ""],
    ],
  }).enablePositionalOptions();

  command(dns, {
    usage: "ls",
    summary: "List the names of all hosts, and the approvals",
    examples: [["dns ls", ""]],
  }).action(lazily(async () => (await import("../networks/dns.ts")).list));

  command(dns, {
    usage: "add [words...]",
    summary: "Add a DNS name for a container or for addresses",
    details:
      "Without ADDRESS: all addresses of the container. Without --name: the container's name. If this host is not an admin, a wildcard or an address outside the mesh needs weave dns approve first.",
    examples: [
      ["dns add web --name www", "www.weave.internal"],
      ["dns add 192.0.2.7 --name printer", "for a machine outside the mesh"],
      ["dns add web --name '*.apps'", "all names below apps.weave.internal"],
      ["dns add web --service http=8080", "an SRV record: _http._tcp.web"],
    ],
  })
    .usage("[options] [ADDRESS...] [CONTAINER]")
    .option("--name <NAME>", "the name, such as db or db.weave.internal")
    .option("--service <NAME=PORT>", "a service and its port, such as http=8080 or dns/udp=53; repeatable", repeated)
    .action(lazily(async () => (await import("../networks/dns.ts")).add));

  command(dns, {
    usage: "rm [words...]",
    summary: "Remove DNS names that this host added",
    details:
      "Without --name, removes all names of the container. With ADDRESS, removes only these addresses from the names.",
    examples: [
      ["dns rm web --name www", ""],
      ["dns rm 192.0.2.7", ""],
    ],
  })
    .usage("[options] [ADDRESS...] [CONTAINER]")
    .option("--name <NAME>", "only this name")
    .action(lazily(async () => (await import("../networks/dns.ts")).remove));

  command(dns, {
    usage: "approve <host> <name>",
    summary: "Reserve a name for a host, and let the host add it",
    details:
      "Run it on an admin. The host can then add NAME, also a wildcard, with addresses of its own, and with any address outside the mesh. If the host may use the network weave, NAME no longer leads to other hosts' containers there. weave dns ls lists the approvals.",
    examples: [
      ["dns approve server '*.apps'", ""],
      ["dns approve server xmpp.meet.jitsi", "a container's alias outside the mesh's domain"],
      ["dns approve office printer", "then, on office: weave dns add 192.0.2.7 --name printer"],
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
