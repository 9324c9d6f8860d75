/** `weave host ...`. */

import type { Command } from "commander";
import { allowOutdatedOption, checkingConfinement, command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const host = noun(program, {
    usage: "host",
    summary: "List and manage the hosts of the mesh",
    details: "To add a host, use weave invite.",
    examples: [
      ["host ls", ""],
      ["host rm host3", ""],
    ],
  });

  command(host, {
    usage: "ls",
    summary: "List hosts with their ids and roles",
    details:
      "CLUSTER is the Kubernetes cluster of which a host is a node. NETWORKS are those that admins grant a host. LIMIT is the most that the host's own root allows, as that host reports it. weave status shows how this host reaches the others.",
    examples: [["host ls", ""]],
  }).action(lazily(async () => (await import("../membership/host.ts")).list));

  command(host, {
    usage: "rename <host> <name>",
    summary: "Give a host another name",
    details:
      "HOST is a name, or an id from weave host ls. Run it on an admin. All hosts show the new name, and a DNS name that weave expose gave the host follows it. Policies that name the host by the label weave.host do not: apply them with the new name.",
    examples: [["host rename ubuntu-2 office", ""]],
  }).action(lazily(async () => (await import("../membership/host.ts")).rename));

  withWaitOptions(
    command(host, {
      usage: "trust <host>",
      summary: "Give a host the access that belongs to its name",
      details:
        "Any invited machine can join under a free name. So a host that gets its name after a policy has mentioned it gains nothing from that policy until you run this command on an admin. First check that the host's id in weave host ls is that of your machine.\n\nThis also counts for mesh files, like weave apply --trust HOST. It holds while the host is a member with this name.",
      examples: [["host trust office", "after you have replaced the machine office"]],
    }),
  ).action(lazily(async () => (await import("../membership/host.ts")).trust));

  withWaitOptions(
    command(host, {
      usage: "confine <host> <networks...>",
      summary: "Set the networks that a host may use",
      details:
        "Run it on an admin. NETWORKS replace those that the host had; the default network is named weave. The command waits until the other hosts enforce the change, also for open connections. After weave route approve --use a confined host can use a route too.\n\nIf its invitation named networks, the host uses further networks only after its own root has run weave network accept.",
      examples: [
        ["host confine vps weave", "only the default network"],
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
      "Run it on an admin. If its invitation named networks, the host uses the other networks only after root on that host has run weave network accept --all.",
    examples: [["host unconfine vps", ""]],
  }).action(checkingConfinement(lazily(async () => (await import("../membership/host.ts")).unconfine)));

  withWaitOptions(
    command(host, {
      usage: "rm <hosts...>",
      summary: "Remove hosts from the mesh",
      details:
        "HOSTS are names, or ids from weave host ls. Run it on an admin: all members then refuse the host, and the token with which it joined is cancelled. To remove an admin, you need the recovery phrase.\n\nWith --password-file or --open, run it on any host. It cannot lock a host out there: the host can join again with a new identity.",
      examples: [
        ["host rm host3", "its addresses return to the mesh after a day"],
        ["host rm --now host3", "if it will never return, and all other hosts are connected"],
        ["host rm --keep-token host3", "other hosts still need the token with which it joined"],
      ],
    }),
  )
    .option(
      "--now",
      "return the addresses to the mesh now. If the host is alive, two containers may get the same address",
    )
    .option("--keep-token", "keep a token for several hosts valid. Anyone who has it can join, also the removed host")
    .option("--phrase-file <FILE>", "read the recovery phrase from FILE")
    .action(lazily(async () => (await import("../membership/host.ts")).remove));

  command(host, {
    usage: "readmit <hosts...>",
    summary: "Let removed hosts back into the mesh",
    details:
      "This undoes weave host rm. Run it within a day, on the admin that removed the hosts. HOSTS are names, or ids from weave host ls.",
    examples: [["host readmit host3", ""]],
  }).action(lazily(async () => (await import("../membership/host.ts")).readmit));
}
