/** Defines a command together with its texts for `weave --help`, `weave COMMAND --help` and the manual. */
import { type Command, Help, Option } from "commander";
import { maxOf } from "../../base/lists.ts";
import { spellings } from "./names.ts";
import { isExperimental, stableJsonPaths } from "./stable-core.ts";

export interface CommandText {
  readonly usage: string;
  /** A verb in the imperative and its object, at most 64 characters, without a period. */
  readonly summary: string;
  /** Sentences for the command's own help. */
  readonly details?: string;
  /** Each example is a command line without the leading `weave`, and a comment on it, which may be empty. */
  readonly examples: readonly (readonly [string, string])[];
  /** Words in the command's output, with their meanings. */
  readonly terms?: { readonly title: string; readonly entries: readonly (readonly [string, string])[] };
  /** The exit statuses that have a specific meaning for this command. */
  readonly statuses?: Readonly<Record<number, string>>;
}

const experimentalWarning = "This command is experimental: a later version may change or remove it.";

const texts = new WeakMap<Command, CommandText>();

/** Returns the help texts of a command, or undefined if the function `command` did not create it. */
export function textOf(made: Command): CommandText | undefined {
  return texts.get(made);
}

/** Adds a runnable command to `parent`, with its help texts, its aliases and the flag `--json`. */
export function command(parent: Command, text: CommandText): Command {
  const made = addWithHelp(parent, text);
  const stable = stableJsonPaths(fullName(made)).join(", ");
  return made.option("--json", `print JSON (experimental${stable === "" ? "" : `, except for ${stable}`})`);
}

/** Adds a command that only groups its subcommands, such as `weave route`. */
export function noun(parent: Command, text: CommandText): Command {
  return addWithHelp(parent, text).usage("COMMAND").enablePositionalOptions();
}

/** Returns the words that call a command, without `weave`: for example `route add`. */
export function fullName(made: Command): string {
  return made.parent === null ? "" : `${fullName(made.parent)} ${made.name()}`.trim();
}

/** Returns the subcommands of `parent`, without the hidden ones that only weave itself calls. */
export function subcommandsOf(parent: Command): readonly Command[] {
  return new Help().visibleCommands(parent).filter((child) => child.name() !== "help");
}

/** Returns a command's arguments as the help shows them: for example `HOST [NETWORKS...]`. */
export function argumentsText(made: Command): string {
  return made.usage().replace(/\[options\] ?/, "");
}

function addWithHelp(parent: Command, text: CommandText): Command {
  const { usage, summary, details, examples, terms, statuses } = text;
  const made = parent
    .command(usage)
    .summary(summary)
    .exitOverride()
    .helpCommand(false)
    .configureHelp({
      subcommandTerm: (child) => `${child.name()} ${argumentsText(child)}`,
      optionDescription: flagHelpText,
    })
    .addHelpText("after", (): string =>
      [
        listText(made, terms?.title, terms?.entries),
        listText(made, "Exit status", Object.entries(statuses ?? {})),
        examplesText(examples),
      ].join(""),
    );
  const warning = isExperimental(fullName(made)) ? experimentalWarning : undefined;
  made.description([`${summary}.`, details, warning].filter((paragraph) => paragraph !== undefined).join("\n\n"));
  const [, ...placeholders] = usage.toUpperCase().replace(/[<>]/g, "").split(" ");
  made.usage(["[options]", ...placeholders].join(" "));
  made.aliases(spellings[made.name()] ?? []);
  texts.set(made, text);
  return made;
}

/**
 * Returns a commander action that loads its code only when it is called, so that other commands start fast.
 * The loaded function receives the command's arguments, and then its options.
 */
export function lazily<Words extends unknown[]>(load: () => Promise<(...words: Words) => unknown>) {
  return async (...words: Words) => {
    // biome-ignore lint/plugin: These are the arguments of the call to this function.
    await (await load())(...words);
  };
}

/** Wraps the action of a command that confines hosts, or that turns on a feature which weakens confinement. */
export function checkingConfinement<Words extends unknown[]>(action: (...words: Words) => Promise<void>) {
  // biome-ignore lint/plugin: These are the arguments of the call to this function.
  return async (...words: Words) => (await import("../confinement-gaps.ts")).warnOfNewGaps(() => action(...words));
}

/** Parses an option that may be given several times, with one value each. */
export function repeated(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

/** Describes a flag, including its choices and its default. Commander's own description prints those as JSON. */
export function flagHelpText({
  description,
  argChoices,
  defaultValue,
  defaultValueDescription,
  presetArg,
  negate,
}: Option): string {
  const choices = argChoices === undefined ? "" : ` (${argChoices.slice(0, -1).join(", ")} or ${argChoices.at(-1)})`;
  const fallback = defaultValue === undefined || negate ? "" : ` (default: ${defaultValueDescription ?? defaultValue})`;
  const preset = presetArg === undefined ? "" : ` (${presetArg as string} if the value is omitted)`;
  return `${description}${choices}${fallback}${preset}`.replace(") (default: ", "; default: ");
}

/** Formats a section of terms and their meanings, wrapped like the list of flags. Returns "" if there are none. */
function listText(made: Command, title = "", entries: readonly (readonly [string, string])[] = []): string {
  if (entries.length === 0) return "";
  const help = new Help();
  help.helpWidth = made.configureOutput().getOutHelpWidth?.() ?? 80;
  const width = maxOf(entries.map(([term]) => term.length));
  return ["", `${title}:`, ...entries.map(([term, what]) => help.formatItem(term, width, what, help)), ""].join("\n");
}

export function examplesText(examples: CommandText["examples"]): string {
  const width = maxOf(examples.map(([line]) => line.length));
  const lines = examples.map(([line, what]) => `  weave ${what === "" ? line : `${line.padEnd(width)}  # ${what}`}`);
  return ["", "Examples:", ...lines].join("\n");
}

/** The option of every command whose change may need a newer release than some hosts run. */
export function allowOutdatedOption(): Option {
  return new Option(
    "--allow-outdated",
    "proceed even if some hosts are too old to support the change; those hosts will block all traffic that the change could affect",
  );
}
