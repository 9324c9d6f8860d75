/** `weave admin ...`. */

import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const admin = noun(program, {
    usage: "admin",
    summary: "List, add and remove admins; rotate the recovery phrase",
    details:
      "Admins are the hosts that can invite and remove hosts and set policies. With the recovery phrase, any member can become an admin, even if all admins have been lost.",
    examples: [
      ["admin add", "make this host an admin"],
      ["admin rm host1", "demote host1 and take over from it"],
      ["admin rotate", "replace a lost or stolen recovery phrase"],
    ],
  });

  command(admin, {
    usage: "ls",
    summary: "List the admin hosts",
    examples: [["admin ls", ""]],
  }).action(lazily(async () => (await import("../membership/admin.ts")).list));

  command(admin, {
    usage: "add [host]",
    summary: "Make this host an admin, using the recovery phrase",
    details:
      "Run this command on the host that you want to make an admin. If you specify HOST, it must be the local host. The command prompts for the recovery phrase.\n\nIf the phrase itself has been lost or stolen, use weave admin rotate instead.",
    examples: [["admin add", ""]],
  })
    .option("--phrase-file <FILE>", "read the recovery phrase from FILE")
    .action(lazily(async () => (await import("../membership/admin.ts")).add));

  withWaitOptions(
    command(admin, {
      usage: "rm <hosts...>",
      summary: "Demote admins to ordinary members and take over from them",
      details:
        "Run this command on any member other than the ones you are demoting. It prompts for the recovery phrase. If this host is not yet an admin, it becomes one in the same step, so you can replace an admin that has been lost or stolen. The change is atomic: either all HOSTS are demoted or none are.\n\nThis host takes over only the members that it knows about, so run the command on a host that is connected to most of the mesh. A demoted admin remains a member. To lock it out, also run weave host rm.",
      examples: [["admin rm host1", "replace host1 with this host as an admin"]],
    }),
  )
    .option("--phrase-file <FILE>", "read the recovery phrase from FILE")
    .action(lazily(async () => (await import("../membership/admin.ts")).remove));

  command(admin, {
    usage: "rotate",
    summary: "Replace the recovery phrase and become the only admin",
    details:
      "Use this command if the recovery phrase has been lost or stolen, or to switch a mesh from a password to invitations. You do not need the old phrase. All other admins are demoted and all invitations are removed, but every host remains a member.\n\nThe output includes a weave admin trust command, which you must run on every other host. Until you do, those hosts continue to trust the old phrase and the old admins.",
    examples: [["admin rotate", ""]],
  }).action(lazily(async () => (await import("../membership/admin.ts")).rotate));

  command(admin, {
    usage: "trust <fingerprint>",
    summary: "Trust the new recovery phrase from weave admin rotate",
    details:
      "After weave admin rotate, run this command on every other host with the FINGERPRINT that was printed. The host then stops trusting the old phrase and the old admins.",
    examples: [["admin trust FINGERPRINT", ""]],
  }).action(lazily(async () => (await import("../membership/admin.ts")).trust));
}
