/** `weave apply`, `weave diff` and `weave export`. */

import type { Command } from "commander";
import { allowOutdatedOption, checkingConfinement, command, lazily, repeated } from "./command.ts";
import { dryRunOption, withRequiredFiles } from "./plan-options.ts";
import { withWaitOptions } from "./wait-options.ts";

const load = () => import("../mesh-file/commands.ts");

function withOptions(made: Command): Command {
  return withRequiredFiles(made)
    .option(
      "--prune",
      "with a mesh file: also remove what the file lacks, except on hosts that it does not name, and networks of a runtime",
    )
    .option(
      "--trust <HOST>",
      "with a mesh file, on an admin: give the member with this name or key its grants; repeatable",
      repeated,
    )
    .addOption(allowOutdatedOption());
}

export function addCommands(program: Command): void {
  program.commandsGroup("The mesh in a file:");
  withOptions(
    withWaitOptions(
      command(program, {
        usage: "apply",
        summary: "Apply a mesh file or policy manifests",
        details:
          "Reads either one mesh file or any number of policy manifests, and tells them apart by their content. A directory stands for the YAML and JSON files in it. If the input is invalid, nothing is changed. The command lists the changed fields, and the connections of the last week that the change denies or allows.\n\nA mesh file describes the whole mesh; weave export prints one to start from. Run the command on each host, with the same file. A host applies its own exposure, routes, names and published ports. An admin also applies networks, policies, confinements and approvals.\n\nManifests are NetworkPolicy, ClusterNetworkPolicy and Namespace objects, and apply to the whole mesh. If the mesh has admins, run the command on an admin. A policy replaces the one with the same name, and established connections are closed if the policies deny them. Policies select containers by their labels in Docker or podman, or by those of weave attach --label KEY=VALUE. They do not protect pods: use kubectl for those.\n\nThe exit status is 0 even if a setting waits for weave apply on another host. It is 1 if a reachable host does not enforce the policies, confinements and revocations, and 5 if a mesh file grants access to a host whose key is neither in the file nor trusted. With --dry-run, it is 0 if no recorded connection is affected, 1 if some are, and 6 if none is known to be but the plan is incomplete.",
        examples: [
          ["apply -f policies/", "all manifests in a directory"],
          ["apply -f shop.yaml --dry-run", "see what it would deny or allow"],
          ["apply -f -", "from standard input"],
          ["apply -f mesh.yaml", "this host's part of a mesh file"],
          ["apply -f mesh.yaml --trust vps", "after vps has joined with a new key"],
          ["apply -f mesh.yaml --prune", "also remove what the file lacks"],
        ],
      }),
    ),
  )
    .addOption(dryRunOption())
    .action(checkingConfinement(lazily(async () => (await load()).apply)));

  withOptions(
    command(program, {
      usage: "diff",
      summary: "Show what weave apply would change on this host",
      details:
        "Takes the same files as weave apply. Lists the changed fields, and the connections of the last week that the change would deny or allow. The exit status is 1 if weave apply would change something or a key is not trusted, and 2 if the input is invalid. Settings that wait for another host are listed, and do not count.",
      examples: [
        ["diff -f policies/", ""],
        ["diff -f mesh.yaml", ""],
        ["diff -f mesh.yaml --prune", "also list what the file lacks"],
      ],
      terms: {
        title: "Signs",
        entries: [
          ["+", "is added"],
          ["~", "is changed"],
          ["-", "is removed"],
          ["!", "is a gap in the plan, or a host whose key an admin must trust"],
        ],
      },
    }),
  ).action(lazily(async () => (await load()).diff));

  command(program, {
    usage: "export",
    summary: "Print the mesh's settings as a file for weave apply",
    details:
      "Run it on an admin. It asks each host for its part, and fails with the names of those that do not answer. The file has no secret, and no setting that lacks an admin's approval.",
    examples: [["export >mesh.yaml", ""]],
  }).action(lazily(async () => (await load()).exportFile));
}
