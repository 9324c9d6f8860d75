/** `weave egress ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

const entries = {
  title: "Entries",
  entries: [
    ["api.example.com", "the public addresses of this name"],
    ["*.example.org", "the public addresses of all names below example.org"],
    ["private:mirror.example.com", "the private addresses of this name too, including the host's"],
    ["host.docker.internal", "the container's host"],
    ["db", "the containers with this name"],
    ["192.168.5.0/24", "this network or address"],
    ["ENTRY:443", "only this TCP and UDP port"],
  ],
} as const;

export function addCommands(program: Command): void {
  program.commandsGroup("Networks, names and rules:");
  const egress = noun(program, {
    usage: "egress",
    summary: "Show and edit the destinations that containers may reach",
    details:
      "The label weave.egress on a container or a network creates an allowlist. A connection must pass every list that applies to its container. Edits take effect at once, and last until the container or network is removed.",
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
      ["egress ls agent", "only the lists that apply to this container"],
    ],
  }).action(lazily(async () => (await import("../containers/egress.ts")).list));

  command(egress, {
    usage: "suggest <container>",
    summary: "Suggest an allowlist from a container's recorded traffic",
    details:
      "Reads this host's record of the last week, so it needs no admin, and works after the container was removed. CONTAINER is a name, and all runs with that name count. For a container without a list, prints what it has connected to or resolved. For a restricted container, prints each of its lists plus what that list has denied, one list per line. Standard error explains each added entry: check them, because the container chooses what it tries to reach. Nothing is changed. Exit status 6: entries may be missing, or the list is too long.",
    examples: [["egress suggest build", "print a value for the label weave.egress"]],
  }).action(lazily(async () => (await import("../containers/egress-suggest.ts")).suggest));

  const add = command(egress, {
    usage: "add [container] [entries...]",
    summary: "Allow more destinations",
    details:
      "The container keeps running. weave flows --denied shows what it has tried to reach. With --mesh, adding the first entry creates the list, which then denies all other destinations outside the network.",
    terms: entries,
    examples: [
      ["egress add agent pypi.org:443 files.pythonhosted.org:443", ""],
      ["egress add --network jobs '*.debian.org'", "for all containers of a network"],
      ["egress add --network jobs --mesh pypi.org:443", "on all hosts"],
    ],
  });
  withListOptions(add).action(lazily(async () => (await import("../containers/egress.ts")).add));

  const remove = command(egress, {
    usage: "rm [container] [entries...]",
    summary: "Remove entries, and end the connections that they allowed",
    details: "Write each entry as weave egress ls shows it. A list without entries allows nothing.",
    examples: [
      ["egress rm agent pypi.org:443", ""],
      ["egress rm --network jobs '*.debian.org'", ""],
    ],
  });
  withListOptions(remove).action(lazily(async () => (await import("../containers/egress.ts")).remove));

  const unrestrict = command(egress, {
    usage: "unrestrict <network>",
    summary: "Delete a network's mesh-wide allowlist",
    details: "Run it on an admin. The lists of individual containers and hosts stay in force.",
    examples: [["egress unrestrict jobs", ""]],
  });
  withWaitOptions(unrestrict).action(lazily(async () => (await import("../containers/mesh-egress.ts")).unrestrict));
}

function withListOptions(made: Command): Command {
  made
    .option("--network <NETWORK>", "edit this network's list on this host, instead of a container's")
    .option(
      "--mesh",
      "with --network, on an admin: edit the list that binds all hosts, and wait until they enforce it",
    );
  return withWaitOptions(made);
}
