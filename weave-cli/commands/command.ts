/** The texts of a command for `weave --help`, `weave COMMAND --help` and the manual. */
import type { Command } from "commander";

export interface CommandText {
  readonly usage: string;
  /** A verb in the imperative and its object, at most 60 characters, without a full stop. */
  readonly summary: string;
  /** Sentences for the command's own help. */
  readonly details?: string;
  /** A command line without `weave`, and a comment. */
  readonly examples: readonly (readonly [string, string])[];
  /** Words in the command's output, with their meanings. */
  readonly terms?: { readonly title: string; readonly entries: readonly (readonly [string, string])[] };
}

/** Users of Docker, kubectl and Tailscale type different verbs. */
const spellings: Readonly<Record<string, readonly string[]>> = {
  ls: ["list"],
  rm: ["remove", "delete"],
  trace: ["ping"],
};

const texts = new WeakMap<Command, CommandText>();

/** Undefined: not made by `command`. */
export function textOf(made: Command): CommandText | undefined {
  return texts.get(made);
}

export function command(parent: Command, text: CommandText): Command {
  const { usage, summary, details, examples, terms } = text;
  const made = parent
    .command(usage)
    .summary(summary)
    .description(details === undefined ? `${summary}.` : `${summary}.\n\n${details}`)
    .exitOverride()
    .helpCommand(false)
    .configureHelp({ subcommandTerm: (one) => `${one.name()} ${one.usage().replace(/\[options\] ?/, "")}` })
    .option("--json", "print JSON")
    .addHelpText("after", `${termsText(terms)}${examplesText(examples)}`);
  made.aliases(spellings[made.name()] ?? []);
  texts.set(made, text);
  return made;
}

/** An action whose code is loaded when the command is called, so that other commands start fast. It gets the arguments, then the options. */
export function lazily<Words extends unknown[]>(load: () => Promise<(...words: Words) => unknown>) {
  return async (...words: Words) => void (await (await load())(...words));
}

/** Parses an option that may be given several times, with one value each. */
export function repeated(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

function termsText(terms: CommandText["terms"]): string {
  if (terms === undefined) return "";
  const width = Math.max(...terms.entries.map(([term]) => term.length));
  const lines = terms.entries.map(([term, what]) => `  ${term.padEnd(width)}  ${what}`);
  return `${["", `${terms.title}:`, ...lines].join("\n")}\n`;
}

export function examplesText(examples: CommandText["examples"]): string {
  const width = Math.max(...examples.map(([line]) => line.length));
  const lines = examples.map(([line, what]) => `  weave ${what === "" ? line : `${line.padEnd(width)}   ${what}`}`);
  return ["", "Examples:", ...lines].join("\n");
}
