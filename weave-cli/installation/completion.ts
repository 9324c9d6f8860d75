/**
 * `weave completion SHELL`: completes commands, flags, hosts and containers. The shell's script calls
 * `weave complete-words`.
 */

import type { Command } from "commander";
import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import { launchOptions } from "../../api/launch-options.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { printLines } from "../output.ts";
import { storedValue } from "../service/stored-settings.ts";

const scripts = {
  bash: `_weave() {
  local IFS=$'\\n'
  COMPREPLY=($(weave complete-words -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _weave weave`,
  zsh: `#compdef weave
_weave() {
  local -a found
  found=("\${(@f)$(weave complete-words -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  [ -n "$found" ] && compadd -- $found || _files
}
compdef _weave weave`,
  fish: `complete -c weave -a '(weave complete-words -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null)'`,
} as const;

const shells = Object.keys(scripts);

/** @throws API_REQUEST_INVALID */
export function completion(shell: string): void {
  const script = (scripts as Readonly<Record<string, string>>)[shell];
  if (script === undefined) throw invalidField("shell", `unknown shell "${shell}"; use one of ${shells.join(", ")}`);
  printLines(script);
}

/** Functions that list the completions of an argument. The key is the argument's name in the command's usage. */
const known: Readonly<Record<string, () => Promise<readonly string[]>>> = {
  peers: hosts,
  host: hosts,
  hosts,
  "address|host": hosts,
  container: containers,
  containers,
  to: hostsAndDnsNames,
  filters: hostsAndDnsNames,
  view: async () => ["peers", "connections", "targets", "multicast", "ipam", "datapath"],
  policy: async () => (await client().call("GET /v1/policy")).policies.map(policyIdOf),
  service: async () => (await client().call("GET /v1/services")).map(({ name }) => name),
  options: async () => launchOptions.map(({ name }) => name).filter((name) => storedValue(name) !== undefined),
  shell: async () => shells,
};

const client = () => new WeaveClient({ timeoutMs: 1_000 });

async function hosts(): Promise<readonly string[]> {
  return (await client().call("GET /v1/status")).peers.map(({ name }) => name);
}

async function hostsAndDnsNames(): Promise<readonly string[]> {
  return [...(await hosts()), ...(await client().call("GET /v1/names")).names.map(({ name }) => name)];
}

async function containers(): Promise<readonly string[]> {
  const all = (await client().call("GET /v1/containers")).map(({ id, name }) => name ?? id);
  // The list also has the host's own addresses, as `weave:expose`.
  return all.filter((name) => !name.startsWith("weave:"));
}

/** Lists the running containers of all hosts. The local router knows them without asking other hosts. */
async function containersOfMesh(): Promise<readonly string[]> {
  return [...new Set((await client().call("GET /v1/names")).names.flatMap(({ container }) => container ?? []))];
}

/**
 * Returns the words that start with `begun`, sorted. Leaves out words with special characters, because the shell
 * inserts completions unquoted, and a host may have a name such as `$(reboot)`.
 */
export function fittingWords(all: readonly string[], begun: string): readonly string[] {
  return all.filter((word) => word.startsWith(begun) && /^[\p{L}\p{N}_.:/@%+,=-]+$/u.test(word)).toSorted();
}

/** Candidates for the last of `words`, which may be incomplete. */
export async function candidatesFor(program: Command, words: readonly string[]): Promise<readonly string[]> {
  let command = program;
  for (const word of words.slice(0, -1))
    command = command.commands.find((child) => [child.name(), ...child.aliases()].includes(word)) ?? command;
  const begun = words.at(-1) ?? "";
  const fitting = (all: readonly string[]) => fittingWords(all, begun);
  if (begun.startsWith("-"))
    return fitting(command.options.flatMap(({ long, hidden }) => (hidden ? [] : (long ?? []))).concat("--help"));
  const shown = command.commands.length > 0 ? command.createHelp().visibleCommands(command) : [];
  if (shown.length > 0) return fitting(shown.map((child) => child.name()).filter((name) => name !== "help"));
  // The name in `weave dns add NAME TARGET` is new, so only its target can be completed.
  const isTarget = command.parent?.name() === "dns" && command.name() === "add" && words.length > 3;
  const argument = isTarget ? "container" : (command.registeredArguments[0]?.name() ?? "");
  const list = command.parent?.name() === "publish" && argument === "container" ? containersOfMesh : known[argument];
  return fitting((await list?.().catch(fallBackTo([], "completion-offers-nothing"))) ?? []);
}
