/** `weave egress ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

const entries = {
  title: "Entries",
  entries: [
    ["api.example.com", "the public addresses that this name resolves to"],
    ["*.example.org", "the public addresses of every name under example.org"],
    ["private:mirror.example.com", "the name's private addresses as well, including those of the host"],
    ["host.docker.internal", "the host that the container runs on"],
    ["db", "the containers with this name"],
    ["192.168.5.0/24", "this subnet or address"],
    ["ENTRY:443", "any of the above, limited to this TCP and UDP port"],
  ],
} as const;

export function addCommands(program: Command): void {
  program.commandsGroup("Networks, DNS and access control:");
  const egress = noun(program, {
    usage: "egress",
    summary: "List, add and remove destinations that containers may reach",
    details:
      "To create an allowlist, set the weave.egress label on a container or a network. A connection is allowed only if every allowlist that applies to the container allows it. Changes take effect immediately and last until the container or network is removed.",
    examples: [
      ["egress ls", ""],
      ["egress add agent pypi.org:443", ""],
    ],
  });

  command(egress, {
    usage: "ls [container]",
    summary: "List the allowlists and their entries",
    examples: [
      ["egress ls", ""],
      ["egress ls agent", "show only the allowlists that apply to container agent"],
    ],
  }).action(lazily(async () => (await import("../containers/egress.ts")).list));

  command(egress, {
    usage: "suggest <container>",
    summary: "Suggest an allowlist from a container's recorded traffic",
    details:
      "Uses this host's connection history for the last week, so it does not require an admin host and works even after the container has been removed. CONTAINER is a name, and every container that ran under that name is included.\n\nIf the container has no allowlist, the command prints the destinations that it connected to or resolved. Otherwise it prints each allowlist on its own line, with the previously denied destinations added. No changes are made.\n\nEach added entry is explained on standard error. Review these entries before you use them, because the container controls which destinations appear in its history.",
    statuses: {
      6: "entries may be missing, or the allowlist is too long",
    },
    examples: [["egress suggest build", "print a value for the weave.egress label"]],
  }).action(lazily(async () => (await import("../containers/egress-suggest.ts")).suggest));

  const add = command(egress, {
    usage: "add [container] [entries...]",
    summary: "Add destinations to an allowlist",
    details:
      "You do not need to restart the container. To see what it has tried to reach, run weave flows --denied.\n\nWith --mesh, adding the first entry creates the allowlist, and all other destinations outside the network are denied from then on.",
    terms: entries,
    examples: [
      ["egress add agent pypi.org:443 files.pythonhosted.org:443", ""],
      ["egress add --network jobs '*.debian.org'", "for every container on the network"],
      ["egress add --network jobs --mesh pypi.org:443", "on all hosts"],
    ],
  });
  withListOptions(add).action(lazily(async () => (await import("../containers/egress.ts")).add));

  const remove = command(egress, {
    usage: "rm [container] [entries...]",
    summary: "Remove entries and close the connections they allowed",
    details: "Specify each entry exactly as weave egress ls shows it. An empty allowlist denies everything.",
    examples: [
      ["egress rm agent pypi.org:443", ""],
      ["egress rm --network jobs '*.debian.org'", ""],
    ],
  });
  withListOptions(remove).action(lazily(async () => (await import("../containers/egress.ts")).remove));

  const unrestrict = command(egress, {
    usage: "unrestrict <network>",
    summary: "Delete a network's mesh-wide allowlist",
    details: "Run this command on an admin host. Allowlists on individual containers and hosts are still enforced.",
    examples: [["egress unrestrict jobs", ""]],
  });
  withWaitOptions(unrestrict).action(lazily(async () => (await import("../containers/mesh-egress.ts")).unrestrict));
}

function withListOptions(made: Command): Command {
  made
    .option("--network <NETWORK>", "edit this network's allowlist on this host instead of a container's allowlist")
    .option(
      "--mesh",
      "with --network, edit the mesh-wide allowlist and wait until all hosts enforce it; requires an admin host",
    );
  return withWaitOptions(made);
}
