/** The help says what is stable. test/lab/commands/repeat.slow.test.ts checks that the commands print the stable fields. */
import { Command } from "commander";
import { expect, test } from "vitest";
import { addLab } from "../lab-command/lab.ts";
import { fullName, subcommandsOf } from "./command.ts";
import { stableCommands } from "./stable-core.ts";
import { addCommandsFor } from "./tables.ts";

const program = new Command("weave");
await addCommandsFor("", program);
addLab(program);
const commands = subcommandsOf(program).flatMap((one) => [one, ...subcommandsOf(one)]);
const helpText = new Map(commands.map((one) => [fullName(one), one.helpInformation().replace(/\s+/g, " ")]));

test("the stable core names only commands that exist", () => {
  expect([...stableCommands.keys()].filter((name) => !helpText.has(name))).toEqual([]);
});

test("each runnable command is either stable or marked as experimental", () => {
  const leaves = commands.filter((one) => one.commands.length === 0).map(fullName);
  const marked = leaves.filter((name) => helpText.get(name)?.includes("This command is experimental"));
  expect(marked).toEqual(leaves.filter((name) => !stableCommands.has(name)));
  expect(marked).toEqual(expect.arrayContaining(["lab up", "policy suggest"]));
});

test("the help of --json names the stable fields", () => {
  expect(helpText.get("dns lookup")).toContain("print JSON (experimental, except for .name, .addresses)");
  expect(helpText.get("logs")).toContain("print JSON (experimental)");
});
