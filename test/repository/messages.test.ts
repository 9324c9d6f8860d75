/**
 * Every `weave ...` in a message or a help text is a command line that the real parser accepts. The test reads the string
 * literals of the product's sources, so it also finds messages that no other test causes.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { Command, CommanderError } from "commander";
import { expect, test } from "vitest";
import { parseAst } from "vitest/node";
import { textOf } from "../../weave-cli/commands/command.ts";
import { addCommandsFor, everydayCommands } from "../../weave-cli/commands/tables.ts";
import { addLab } from "../../weave-cli/lab-command/lab.ts";

/** The real commands, which do nothing. */
const program = new Command("weave").enablePositionalOptions().exitOverride();
await addCommandsFor("--help", program);
addLab(program);
const commands = (function below(parent: Command): readonly Command[] {
  return parent.commands.flatMap((one) => [one, ...below(one)]);
})(program);
for (const one of commands) one.action(() => {});
for (const one of [program, ...commands]) one.configureOutput({ writeOut: () => {}, writeErr: () => {} });
// `weave status` checks its argument only when it runs; its help lists the views.
const status = commands.find((one) => one.name() === "status");
status?.registeredArguments[0]?.choices(/VIEW is (.*?)\./.exec(status.description())?.[1]?.split(/, | or /) ?? []);

/** The placeholder for `${...}`. */
const value = "VALUE";

/** Words of the sentence that follow `weave` or a command with subcommands. Add yours if the test takes it for a command. */
const prose = new Set(
  "and can closed command cuts give here in is itself mesh on or recovery router runs says shows speaks supports then there to was without".split(
    " ",
  ),
);

test.for([...everydayCommands].filter((name) => name !== "lab"))("weave %s loads its own table only", async (name) => {
  const alone = new Command("weave");
  await addCommandsFor(name, alone);
  const loaded = alone.commands.map((one) => one.name());
  expect(loaded).toContain(name);
  expect(loaded).not.toContain("version");
});

test("messages name only commands, flags and values that exist", () => {
  const listed = ["ls-files", "--cached", "--others", "--exclude-standard", "*.ts", ":!test", ":!bench", ":!*.test.ts"];
  const files = execFileSync("git", listed, { encoding: "utf8" }).split("\n").filter(existsSync);
  const lines = files.flatMap((file) => {
    const source = readFileSync(file, "utf8");
    const texts = source.includes("weave ") ? stringsIn(parseAst(source, { lang: "ts" })) : [];
    return texts.flatMap(commandLinesIn).map((words) => ({ file, words }));
  });
  expect(lines.length).toBeGreaterThan(150);
  // A message may name a command without its arguments.
  const wrong = lines.flatMap(({ file, words }) =>
    errorOf(words, "commander.missingArgument").map((error) => `${file}: ${error}`),
  );
  expect(wrong).toEqual([]);
});

test("the examples in the help are complete command lines", () => {
  const examples = commands.flatMap((one) => textOf(one)?.examples ?? []);
  expect(examples.length).toBeGreaterThan(80);
  expect(examples.flatMap(([line]) => errorOf(line.split(/ [>|]/)[0]?.split(" ") ?? []))).toEqual([]);
});

/** None, or the parser's. */
function errorOf(words: readonly string[], ...accepted: readonly string[]): readonly string[] {
  try {
    program.parse(words, { from: "user" });
    return [];
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 || accepted.includes(error.code) ? [] : [`weave ${words.join(" ")}: ${error.message}`];
  }
}

/** The string and template literals below a node of the syntax tree. */
function stringsIn(node: unknown): readonly string[] {
  if (typeof node !== "object" || node === null) return [];
  const {
    type,
    value: text,
    quasis,
  } = node as { type?: string; value?: unknown; quasis?: { value: { cooked: string } }[] };
  if (type === "Literal") return typeof text === "string" ? [text] : [];
  const own = quasis?.map((part) => part.value.cooked).join(value);
  return [...(own === undefined ? [] : [own]), ...Object.values(node).flatMap(stringsIn)];
}

/** From `weave` to the next punctuation. An unknown first word counts only where a sentence introduces a command. */
function commandLinesIn(text: string): readonly (readonly string[])[] {
  return [...text.matchAll(/(?<![\w/.-]|kubectl -n )weave (?=([a-z].*?)(?:[,;`()\n]|[.:](?:\s|$)| {2}|$))/g)].flatMap(
    (found) => {
      const words = (found[1] ?? "").replace(/(?<=^lab \w+)VALUE/, "").split(" ");
      const isKnown = program.commands.some((one) => one.name() === words[0]);
      const isIntroduced = /(?:`|[;:] |\b(?:[Rr]un|[Ss]ee|then) )$/.test(text.slice(0, found.index));
      return isKnown || (isIntroduced && !prose.has(words[0] ?? "")) ? [withoutProse(words)] : [];
    },
  );
}

/** The first words, as far as they are commands, flags, their values, and arguments that are not English words. */
function withoutProse(words: readonly string[]): readonly string[] {
  let command = program;
  let isFirst = true;
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? "";
    const below = command.commands.find((one) => one.name() === word);
    const isChoice =
      isFirst && (command.commands.length > 0 || command.registeredArguments[0]?.argChoices !== undefined);
    if (below !== undefined) command = below;
    else if (word.startsWith("-"))
      at += Number(command.options.some(({ long, required }) => long === word && required));
    else if (isChoice && !prose.has(word) && !/[A-Z]/.test(word)) isFirst = false;
    else if (isChoice || /^[a-z']*$/.test(word)) return words.slice(0, at);
  }
  return words;
}
