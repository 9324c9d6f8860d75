/** `weave apply`, `weave diff` and `weave export`. */

import type { Command } from "commander";
import { allowOutdatedOption, checkingConfinement, command, lazily, repeated } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

const load = () => import("../mesh-file/commands.ts");

function withOptions(made: Command): Command {
  return made
    .option(
      "--prune",
      "also remove what the file lacks, except on hosts that it does not name, and networks of a runtime",
    )
    .option("--trust <HOST>", "on an admin: give the member with this name or key its grants; repeatable", repeated)
    .addOption(allowOutdatedOption());
}

export function addCommands(program: Command): void {
  program.commandsGroup("The mesh in a file:");
  withOptions(
    withWaitOptions(
      command(program, {
        usage: "apply <file>",
        summary: "Apply this host's part of a mesh file",
        details:
          "Run it on each host, with the same FILE; - is standard input. A host applies its own exposure, routes, names and published ports. An admin also applies networks, policies, confinements and approvals. An invalid file changes nothing. Preview the changes with weave diff FILE, and get a first file from weave export.\n\nThe exit status is 0 even if something waits for weave apply on another host. On an admin, it is 1 if a reachable host does not enforce the policies, confinements and revocations, and 5 if a grant or a policy names a host whose key is neither in the file nor trusted.",
        examples: [
          ["apply mesh.yaml", ""],
          ["apply mesh.yaml --trust vps", "after vps has joined with a new key"],
          ["apply mesh.yaml --prune", "also remove what the file lacks"],
        ],
      }),
    ),
  ).action(checkingConfinement(lazily(async () => (await load()).apply)));

  withOptions(
    command(program, {
      usage: "diff <file>",
      summary: "Show what weave apply would change on this host",
      details:
        "Lists the changed fields, and the connections of the last week that the change would deny or allow. The exit status is 1 if weave apply would change something or a key is not trusted, and 2 if FILE is invalid. Settings that wait for another host are listed, and do not count.",
      examples: [
        ["diff mesh.yaml", ""],
        ["diff mesh.yaml --prune", "also list what the file lacks"],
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
