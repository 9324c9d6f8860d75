/** `weave host ...`. */

import type { Command } from "commander";
import { allowOutdatedOption, checkingConfinement, command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const host = noun(program, {
    usage: "host",
    summary: "List, rename, confine and remove hosts",
    details: "To add a host, use weave invite.",
    examples: [
      ["host ls", ""],
      ["host rm host3", ""],
    ],
  });

  command(host, {
    usage: "ls",
    summary: "List hosts with their IDs and roles",
    details:
      "The CLUSTER column shows which Kubernetes cluster each host belongs to. NETWORKS shows the networks that admins have granted to the host. LIMIT shows the networks that root on that host has agreed to use, as reported by the host itself.\n\nTo see how this host reaches the others, run weave status.",
    examples: [["host ls", ""]],
  }).action(lazily(async () => (await import("../membership/host.ts")).list));

  command(host, {
    usage: "rename <host> <name>",
    summary: "Rename a host",
    details:
      "Run this command on an admin host. HOST is a name or an ID from weave host ls.\n\nThe new name appears on all hosts, and the DNS name assigned by weave expose is updated to match. Policies that select the host by the weave.host label are not updated, so apply them again with the new name.",
    examples: [["host rename ubuntu-2 office", ""]],
  }).action(lazily(async () => (await import("../membership/host.ts")).rename));

  withWaitOptions(
    command(host, {
      usage: "trust <host>",
      summary: "Trust a host with the access granted to its name",
      details:
        "Any invited machine can join under an unused name. For that reason, a host that takes a name already mentioned in a policy gets no access from that policy until you run this command on an admin host. Before you do, check that the ID in weave host ls belongs to your machine.\n\nThis command also trusts the host for mesh files, just as weave apply --trust HOST does. The host stays trusted as long as it remains a member under this name.",
      examples: [["host trust office", "after replacing the machine named office"]],
    }),
  ).action(lazily(async () => (await import("../membership/host.ts")).trust));

  withWaitOptions(
    command(host, {
      usage: "confine <host> <networks...>",
      summary: "Restrict a host to specific networks",
      details:
        "Run this command on an admin host. NETWORKS replaces the host's previous list of networks. The default network is named weave. The command waits until the other hosts enforce the change, which also applies to open connections. To let a confined host use a route, run weave route approve --use.\n\nIf the host's invitation was limited to specific networks, the host cannot use additional networks until root on that host runs weave network accept.",
      examples: [
        ["host confine vps weave", "allow only the default network"],
        ["host confine vps weave shop_back", ""],
      ],
    }),
  )
    .addOption(allowOutdatedOption())
    .action(checkingConfinement(lazily(async () => (await import("../membership/host.ts")).confine)));

  command(host, {
    usage: "unconfine <host>",
    summary: "Let a confined host use all networks and routes",
    details:
      "Run this command on an admin host. If the host's invitation was limited to specific networks, the host cannot use the other networks until root on that host runs weave network accept --all.",
    examples: [["host unconfine vps", ""]],
  }).action(checkingConfinement(lazily(async () => (await import("../membership/host.ts")).unconfine)));

  withWaitOptions(
    command(host, {
      usage: "rm <hosts...>",
      summary: "Remove hosts from the mesh",
      details:
        "Run this command on an admin host. HOSTS are names or IDs from weave host ls. All members then reject connections from the removed host, and the token that it joined with stops working. To remove an admin, you need the recovery phrase.\n\nIn a mesh that uses --password-file or --open, you can run this command on any host. However, removal does not lock a host out of such a mesh, because the host can rejoin with a new identity.",
      examples: [
        ["host rm host3", "its addresses are released after a day"],
        ["host rm --now host3", "only if host3 is permanently offline and all other hosts are connected"],
        ["host rm --keep-token host3", "if other hosts still need the token that host3 joined with"],
      ],
    }),
  )
    .option(
      "--now",
      "release the host's addresses immediately; if the host is still running, two containers may end up with the same address",
    )
    .option(
      "--keep-token",
      "keep a multi-use token valid; anyone who has the token can still join, including the removed host",
    )
    .option("--phrase-file <FILE>", "read the recovery phrase from FILE")
    .action(lazily(async () => (await import("../membership/host.ts")).remove));

  command(host, {
    usage: "readmit <hosts...>",
    summary: "Let removed hosts back into the mesh",
    details:
      "Undoes weave host rm. Run this command within a day of the removal, on the admin that removed the hosts. HOSTS are names or IDs from weave host ls.",
    examples: [["host readmit host3", ""]],
  }).action(lazily(async () => (await import("../membership/host.ts")).readmit));
}
