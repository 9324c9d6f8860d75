/** `weave admin ...`. */

import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const admin = noun(program, {
    usage: "admin",
    summary: "Manage the mesh's admins and its recovery phrase",
    details:
      "Admins are the hosts that can invite and remove hosts and set policies. The recovery phrase lets any member become an admin, even if all admins are lost.",
    examples: [
      ["admin add", "make this host an admin"],
      ["admin rm host1", "take over from the admin host1"],
      ["admin rotate", "replace a lost or stolen recovery phrase"],
    ],
  });

  command(admin, {
    usage: "ls",
    summary: "List the admins",
    examples: [["admin ls", ""]],
  }).action(lazily(async () => (await import("../membership/admin.ts")).list));

  command(admin, {
    usage: "add [host]",
    summary: "Make this host an admin, using the recovery phrase",
    details:
      "Run it on the host that should become an admin; HOST, if given, must be that host. The command prompts for the recovery phrase. If the phrase itself is lost or stolen, use weave admin rotate.",
    examples: [["admin add", ""]],
  })
    .option("--phrase-file <FILE>", "read the recovery phrase from FILE")
    .action(lazily(async () => (await import("../membership/admin.ts")).add));

  withWaitOptions(
    command(admin, {
      usage: "rm <hosts...>",
      summary: "Demote admins to ordinary members, and take over from them",
      details:
        "Run it on any other member. The command prompts for the recovery phrase. If this host is not an admin yet, it becomes one in the same step, so you can replace an admin that is lost or stolen. Either all HOSTS are demoted, or none.\n\nThis host takes over the members that it knows of, so choose a host that is connected to most others. A demoted admin is still a member: to lock it out, run weave host rm as well.",
      examples: [["admin rm host1", "this host replaces host1 as an admin"]],
    }),
  )
    .option("--phrase-file <FILE>", "read the recovery phrase from FILE")
    .action(lazily(async () => (await import("../membership/admin.ts")).remove));

  command(admin, {
    usage: "rotate",
    summary: "Replace the recovery phrase, and become the only admin",
    details:
      "Use it if the recovery phrase is lost or stolen, or to move a mesh from a password to invitations. It does not need the old phrase. It demotes all other admins and cancels all invitations, but removes no members.\n\nThe command prints a weave admin trust command to run on every other host. Until then, a host still trusts the old phrase and the old admins.",
    examples: [["admin rotate", ""]],
  }).action(lazily(async () => (await import("../membership/admin.ts")).rotate));

  command(admin, {
    usage: "trust <fingerprint>",
    summary: "Trust the new recovery phrase from weave admin rotate",
    details:
      "Run it on every other host after weave admin rotate, which prints FINGERPRINT. This host then stops trusting the old phrase and the old admins.",
    examples: [["admin trust FINGERPRINT", ""]],
  }).action(lazily(async () => (await import("../membership/admin.ts")).trust));
}
