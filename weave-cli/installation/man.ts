/** `weave man [DIR]`: a manual page for each command, from the texts that `--help` shows. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { flagHelpText, textOf } from "../commands/command.ts";
import { exitStatuses } from "../exit-code.ts";

export function writeManual(program: Command, directory: string): void {
  mkdirSync(directory, { recursive: true });
  for (const { name, text } of pagesOf(program)) writeFileSync(join(directory, `${name}.1`), text);
}

interface Page {
  readonly name: string;
  readonly text: string;
}

/**
 * Returns man(7) pages for a command and all its subcommands, with names such as `weave` and `weave-policy-explain`.
 * @param words the words with which the user calls the command
 */
export function pagesOf(command: Command, words: readonly string[] = [command.name()]): readonly Page[] {
  const commands = command
    .createHelp()
    .visibleCommands(command)
    .filter((child) => child.name() !== "help");
  const below = commands.flatMap((child) => pagesOf(child, [...words, child.name()]));
  return [{ name: words.join("-"), text: pageOf(command, words, commands) }, ...below];
}

function pageOf(command: Command, words: readonly string[], commands: readonly Command[]): string {
  const name = escaped(words.join("-"));
  const description = command.description();
  const { examples = [], terms, statuses = {} } = textOf(command) ?? {};
  const entries = (all: readonly (readonly [string, string])[]) =>
    all.flatMap(([term, what]) => [".TP", `.B ${escaped(term)}`, what === "" ? "\\&" : escaped(what)]);
  const section = (title: string, lines: readonly string[]) => (lines.length === 0 ? [] : [`.SH ${title}`, ...lines]);
  return [
    `.TH ${words.join("-").toUpperCase()} 1`,
    ...section("NAME", [`${name} \\- ${escaped(command.summary() || description)}`]),
    ...section("SYNOPSIS", [`.B ${escaped(words.join(" "))}`, escaped(command.usage())]),
    ...section(
      "DESCRIPTION",
      description.split("\n").flatMap((line, at) => (at === 0 ? [escaped(line)] : [".br", escaped(line)])),
    ),
    ...section("COMMANDS", entries(commands.map((child) => [child.name(), child.summary()]))),
    ...section(
      "OPTIONS",
      entries(command.options.filter(({ hidden }) => !hidden).map((option) => [option.flags, flagHelpText(option)])),
    ),
    ...(terms === undefined ? [] : section(terms.title.toUpperCase(), entries(terms.entries))),
    ...section("EXAMPLES", entries(examples.map(([line, what]) => [`weave ${line}`, what]))),
    ...section(
      "EXIT STATUS",
      entries(Object.values(exitStatuses).map(({ status, meaning }) => [String(status), statuses[status] ?? meaning])),
    ),
    "",
  ].join("\n");
}

/** Escapes text for roff, where a leading dot or apostrophe starts a request, and non-ASCII characters need escapes. */
function escaped(text: string): string {
  const hex = (letter: string) => letter.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0");
  return text
    .replaceAll("\\", "\\e")
    .replaceAll("-", "\\-")
    .replace(/^(?=[.'])/, "\\&")
    .replace(/[^\x20-\x7e]/gu, (letter) => `\\[u${hex(letter)}]`);
}
