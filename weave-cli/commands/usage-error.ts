/** Explains a command line that the parser has rejected, so that a wrong guess leads to the right command. Pure. */
import type { Command } from "commander";
import { maxOf } from "../../base/lists.ts";
import { similarWord } from "../similar-word.ts";
import { argumentsText, examplesText, fullName, subcommandsOf, textOf } from "./command.ts";
import { guessedCommands, guessedFlags, spellings } from "./names.ts";

/**
 * Returns the error message for a rejected command line. It lists the commands that the user may have meant or, if the
 * command exists, shows how to call it.
 * @param program the root of the complete command tree
 * @param words the command line without `weave`
 * @param reason the parser's own message
 */
export function explainUsageError(program: Command, words: readonly string[], reason: string): string {
  const { command, rest } = resolve(program, words);
  const [next = "-"] = rest;
  if (command.commands.length === 0 || next.startsWith("-")) {
    const instead = rest.flatMap((word) => guessedFlags.get(word.replace(/=.*/s, "")) ?? []);
    const commands = [...new Set(instead)].map((name) => resolve(program, name.split(" ")).command);
    return [reason, ...section("Did you mean:", commands), ...usageLines(command)].join("\n");
  }

  const typed = `${fullName(command)} ${next}`.trim();
  const meant = likelyCommands(program, words);
  const others = command === program ? [] : subcommandsOf(command).filter((one) => !meant.includes(one));
  return [
    `unknown command "${typed}"`,
    ...section("Did you mean:", meant),
    ...section(`Subcommands of weave ${fullName(command)}:`, others),
    ...(meant.length === 0 ? exampleLines(command) : []),
    "Run weave --help-all to list all commands",
  ].join("\n");
}

/** Follows `words` down the command tree as far as they name commands. */
function resolve(parent: Command, words: readonly string[]): { command: Command; rest: readonly string[] } {
  const [word = "", ...rest] = words;
  const child = parent.commands.find((one) => one.name() === word || one.aliases().includes(word));
  return child === undefined ? { command: parent, rest: words } : resolve(child, rest);
}

/** Returns the commands that the first two words of a command line suggest. Only the best kind of match counts. */
function likelyCommands(program: Command, [first = "", second = ""]: readonly string[]): readonly Command[] {
  const named = (line: string) => {
    const { command, rest } = resolve(program, line.split(" "));
    return rest.length === 0 ? [command] : [];
  };
  const guessed = (guess: string) => guessedCommands.get(guess)?.flatMap(named) ?? [];
  const similar = (parent: Command, word: string) => {
    const children = subcommandsOf(parent);
    const name = similarWord(
      word,
      children.map((one) => one.name()),
    );
    return children.filter((one) => one.name() === name);
  };
  const [noun] = named(first);
  const verb = standardVerb(noun === undefined ? first : second);
  const withVerb = subcommandsOf(program).flatMap((one) => [one, ...subcommandsOf(one)]);
  const sameVerb = withVerb.filter((one) => one.name() === verb);

  const matches =
    noun === undefined
      ? [
          named(`${singular(second)} ${verb}`), // weave get hosts
          guessed(`${singular(second)} ${verb}`), // weave describe host
          verb === "ls" ? guessed(singular(second)) : [], // weave get pods
          guessed(`${first} ${second}`),
          named(`${singular(first)} ${standardVerb(second || "ls")}`), // weave networks
          guessed(`${singular(first)} ${standardVerb(second)}`),
          guessed(singular(first)),
          sameVerb, // weave rename
          named(singular(first)),
          similar(program, first),
        ]
      : [
          guessed(`${noun.name()} ${second}`),
          guessed(`${noun.name()} ${verb}`),
          named(`${noun.name()} ${verb}`),
          similar(noun, second),
          guessed(verb),
          sameVerb.length <= 2 ? sameVerb : [],
        ];
  return matches.find((commands) => commands.length > 0) ?? [];
}

/** Translates another tool's verb into ours, including the verbs that are too ambiguous to be accepted as aliases. */
function standardVerb(word: string): string {
  const others: Readonly<Record<string, string>> = { get: "ls", new: "add", del: "rm", info: "show", status: "show" };
  return Object.entries(spellings).find(([, aliases]) => aliases.includes(word))?.[0] ?? others[word] ?? word;
}

function singular(word: string): string {
  return word.replace(/ies$/, "y").replace(/(?<=[^isu])s$/, "");
}

function usageLines(command: Command): readonly string[] {
  if (command.parent === null) return ["Run weave --help to list the commands"];
  const help = command.createHelp();
  const flags = help.visibleOptions(command).flatMap(({ long }) => (long === "--help" ? [] : (long ?? [])));
  return [
    `Usage: ${synopsis(command)}`,
    ...(flags.length === 0 ? [] : [`Options: ${flags.join(" ")}`]),
    ...exampleLines(command),
    `Run weave ${fullName(command)} --help for details`,
  ];
}

function exampleLines(command: Command): readonly string[] {
  const examples = textOf(command)?.examples;
  return examples === undefined ? [] : examplesText(examples).trim().split("\n");
}

function section(title: string, commands: readonly Command[]): readonly string[] {
  if (commands.length === 0) return [];
  const width = maxOf(commands.map((one) => synopsis(one).length));
  return [title, ...commands.map((one) => `  ${synopsis(one).padEnd(width)}  ${one.summary()}`)];
}

function synopsis(command: Command): string {
  return `weave ${fullName(command)} ${argumentsText(command)}`.trim();
}
