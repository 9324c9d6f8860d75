/** Checks the whole command tree against "The command grammar" in CONTRIBUTING.md. */
import { readFileSync } from "node:fs";
import { Command, type Option } from "commander";
import { expect, test } from "vitest";
import { addLab } from "../lab-command/lab.ts";
import { argumentsText, fullName, subcommandsOf, textOf } from "./command.ts";
import { spellings } from "./names.ts";
import { addCommandsFor } from "./tables.ts";

const program = new Command("weave");
await addCommandsFor("", program);
addLab(program);
const commands = subcommandsOf(program).flatMap((one) => [one, ...subcommandsOf(one)]);
const names = new Set(commands.map(fullName));
const options = commands.flatMap((command) =>
  command.options.filter(({ hidden }) => !hidden).map((option) => ({ command, option })),
);

const grammar = /^## The command grammar\n(.*?)^## /ms.exec(readFileSync("CONTRIBUTING.md", "utf8"))?.[1] ?? "";
/** The rows of the grammar's table of verbs, each with the code spans of its first two columns. */
const verbRows = [...grammar.matchAll(/^\| (`.*?) \| (.*?) ?\|/gm)].map(([, verbs = "", opposite = ""]) => ({
  verbs: Array.from(verbs.matchAll(/\w+/g), ([verb]) => verb),
  opposite: /`(\w+)`/.exec(opposite)?.[1],
}));

const commandsWhere = (isWrong: (command: Command) => boolean) => commands.filter(isWrong).map(fullName);
const optionsWhere = (isWrong: (option: Option, command: Command) => boolean) =>
  options
    .filter(({ option, command }) => isWrong(option, command))
    .map(({ option, command }) => `${fullName(command)} ${option.flags}`);
const placeholder = (option: Option) => /[<[](.*?)(\.\.\.)?[>\]]$/.exec(option.flags)?.[1];
const argumentNames = (command: Command) => command.registeredArguments.map((one) => one.name());
/** The lab's subcommands name faults, such as `cut` and `delay`, and not operations on things. */
const hasVerb = ({ parent }: Command) => parent !== program && parent?.name() !== "lab";

test("the tree is two levels deep", () => {
  expect(commands.length).toBeGreaterThan(100);
  expect(commandsWhere((one) => one.parent !== program && one.commands.length > 0)).toEqual([]);
});

test("the grammar lists exactly the verbs that are in use", () => {
  const listed = verbRows.flatMap(({ verbs, opposite }) => [...verbs, ...(opposite === undefined ? [] : [opposite])]);
  expect(new Set(commands.filter(hasVerb).map((one) => one.name()))).toEqual(new Set(listed));
});

test("a verb that has an opposite can be undone", () => {
  const lacksOpposite = (one: Command) => {
    const opposite = verbRows.find(({ verbs }) => verbs.includes(one.name()))?.opposite;
    return hasVerb(one) && opposite !== undefined && !names.has(`${one.parent?.name()} ${opposite}`);
  };
  // A host takes back this consent only by leaving the mesh.
  expect(commandsWhere(lacksOpposite)).toEqual(["network accept"]);
});

test("a noun that has add also has ls", () => {
  expect(commandsWhere((one) => one.name() === "add" && !names.has(`${one.parent?.name()} ls`))).toEqual([]);
});

test("the only aliases are other tools' spellings", () => {
  expect(commandsWhere((one) => one.aliases().join() !== (spellings[one.name()] ?? []).join())).toEqual([]);
});

test("no flag undoes its command", () => {
  const undoing = /^--(undo|remove|rm|delete|cancel|revoke|dismiss|default|unset|uninstall|reset|disable)$/;
  expect(optionsWhere(({ long = "" }) => undoing.test(long))).toEqual([]);
});

test("the host is the first argument, and approve and revoke take one", () => {
  const hostAt = (one: Command) => argumentNames(one).findIndex((name) => /^hosts?$/.test(name));
  expect(commandsWhere((one) => hostAt(one) > 0)).toEqual([]);
  expect(commandsWhere((one) => /^(approve|revoke)$/.test(one.name()) && hostAt(one) !== 0)).toEqual([]);
});

test("rm takes several names", () => {
  expect(commandsWhere((one) => one.name() === "rm" && one.registeredArguments.at(-1)?.variadic !== true)).toEqual([]);
});

test("every duration is called DURATION, and needs a unit", () => {
  const isAboutTime = (option: Option) =>
    /timeout|wait$|since|expires|after|interval/.test(option.name()) || /SECONDS|TIME/.test(option.flags);
  expect(optionsWhere((option) => isAboutTime(option) && placeholder(option) !== "DURATION")).toEqual([]);
  const durations = options.filter(({ option }) => placeholder(option) === "DURATION");
  expect(durations.length).toBeGreaterThan(20);
  for (const { option } of durations) {
    expect(() => option.parseArg?.("10m", undefined), option.flags).not.toThrow();
    expect(() => option.parseArg?.("600", undefined), option.flags).toThrow("unit");
  }
});

test("a boolean is a switch, and is negated only with --no-", () => {
  const hasTwoValues = (option: Option) => /\b(on,? or off|true or false|yes or no)\b/.test(option.description);
  expect(optionsWhere((option) => placeholder(option) !== undefined && hasTwoValues(option))).toEqual([]);
  expect(optionsWhere(({ long = "" }) => /^--(without|disable|skip|dont|enable)-/.test(long))).toEqual([]);
});

test("every runnable command has --json", () => {
  const hasJson = (one: Command) => one.options.some(({ long }) => long === "--json");
  expect(commandsWhere((one) => one.commands.length === 0 && !hasJson(one))).toEqual([]);
});

test("short flags mean what they mean in Docker, kubectl and tcpdump", () => {
  const standard = ["-f --file", "-f --follow", "-n --tail", "-v --verbose", "-w --write"];
  expect(optionsWhere(({ short, long }) => short !== undefined && !standard.includes(`${short} ${long}`))).toEqual([]);
  expect(optionsWhere(({ short, long }) => (long === "--file" || long === "--follow") && short !== "-f")).toEqual([]);
});

test("a command that reads manifests can show its plan without applying it", () => {
  const has = (one: Command, flag: string) => one.options.some(({ long }) => long === flag);
  expect(commandsWhere((one) => has(one, "--file") && !has(one, "--dry-run"))).toEqual(["diff"]);
});

test("placeholders are in upper case, and each kind of value has one", () => {
  const wrong = /[a-z]|\b(DIR|FOLDER|ADDR|SUBNET|RANGE|SECONDS|TIME)\b/;
  expect(optionsWhere((option) => wrong.test(placeholder(option) ?? ""))).toEqual([]);
  expect(commandsWhere((one) => wrong.test(argumentsText(one).replace(/-f|\[--\]/, "")))).toEqual([]);
  expect(optionsWhere((option) => option.long === "--network" && placeholder(option) !== "NETWORK")).toEqual([]);
  expect(optionsWhere((option) => option.name().endsWith("-addr"))).toEqual([]);
});

test("a summary is a short sentence without a period, and every command has an example", () => {
  expect(commandsWhere((one) => !/^[A-Z].{5,63}[^.]$/.test(one.summary()))).toEqual([]);
  expect(commandsWhere((one) => (textOf(one)?.examples.length ?? 0) === 0)).toEqual([]);
});
