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
      "also remove anything that the mesh file does not list, except for networks created by a container runtime and the settings of hosts that are not in the file",
    )
    .option(
      "--trust <HOST>",
      "trust the member with this name or key, so that it receives the access that the mesh file grants it; requires an admin host; repeatable",
      repeated,
    )
    .addOption(allowOutdatedOption());
}

export function addCommands(program: Command): void {
  program.commandsGroup("Declarative configuration:");
  withOptions(
    withWaitOptions(
      command(program, {
        usage: "apply",
        summary: "Apply a mesh file or network policy manifests",
        details:
          "Reads either one mesh file or any number of policy manifests, and detects the type from the content. If PATH is a directory, the YAML and JSON files in it are read. If the input is invalid, nothing is changed. The command lists the changed fields, along with any connections from the last week that the change denies or allows.\n\nA mesh file describes the whole mesh. To generate one as a starting point, run weave export. Apply the same file on every host. Each host applies its own settings for exposure, routes, DNS names and published ports. An admin also applies networks, policies, confinements and approvals.\n\nManifests contain NetworkPolicy, ClusterNetworkPolicy and Namespace objects, and apply to the whole mesh. If the mesh has admins, apply manifests on an admin host. A policy replaces any existing policy with the same name, and established connections are closed if the policies deny them.\n\nPolicies select containers by their Docker or podman labels, or by labels set with weave attach --label KEY=VALUE. They do not protect pods; use kubectl to apply policies to pods.",
        statuses: {
          0: "success, even if some settings still have to be applied on another host; with --dry-run, no recorded connections are affected",
          1: "a reachable host is not enforcing the policies, confinements and revocations; with --dry-run, some recorded connections are affected",
          5: "the mesh file grants access to a host whose key is not listed in the file and has not been trusted",
          6: "with --dry-run, no affected connections were found, but the plan is incomplete",
        },
        examples: [
          ["apply -f policies/", "apply all manifests in a directory"],
          ["apply -f shop.yaml --dry-run", "preview what would be denied or allowed"],
          ["apply -f -", "read from standard input"],
          ["apply -f mesh.yaml", "apply this host's part of a mesh file"],
          ["apply -f mesh.yaml --trust vps", "after vps has joined with a new key"],
          ["apply -f mesh.yaml --prune", "also remove anything that is not in the file"],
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
        "Accepts the same files as weave apply. Lists the changed fields, along with any connections from the last week that the change would deny or allow. Settings that have to be applied on another host are listed, but do not affect the exit status.",
      statuses: {
        0: "there is nothing to change",
        1: "there are changes to apply, or a host's key is not trusted",
        2: "the input is invalid",
      },
      examples: [
        ["diff -f policies/", ""],
        ["diff -f mesh.yaml", ""],
        ["diff -f mesh.yaml --prune", "also list anything that is not in the file"],
      ],
      terms: {
        title: "Symbols",
        entries: [
          ["+", "will be added"],
          ["~", "will be changed"],
          ["-", "will be removed"],
          ["!", "the plan is incomplete, or an admin must trust a host's key"],
        ],
      },
    }),
  ).action(lazily(async () => (await load()).diff));

  command(program, {
    usage: "export",
    summary: "Print the current settings as a mesh file for weave apply",
    details:
      "Run this command on an admin host. It collects the settings from every host. If any hosts do not respond, the command fails and lists them. The output contains no secrets, and omits settings that an admin has not approved.",
    examples: [["export >mesh.yaml", ""]],
  }).action(lazily(async () => (await load()).exportFile));
}
