/** Wrong guesses lead to the right command. */
import { Command } from "commander";
import { expect, test } from "vitest";
import { addLab } from "../lab-command/lab.ts";
import { guessedCommands } from "./names.ts";
import { addCommandsFor } from "./tables.ts";
import { explainUsageError } from "./usage-error.ts";

const program = new Command("weave");
await addCommandsFor("", program);
addLab(program);
const explain = (line: string) => explainUsageError(program, line.split(" "), "the parser's reason");
const firstSuggestion = (line: string) =>
  /^Did you mean:\n {2}weave ([a-z -]+?)(?= [A-Z[ -])/m.exec(explain(line))?.[1];

test("a flag before a subcommand of weave invite is rejected, not ignored", async () => {
  const root = new Command("weave").enablePositionalOptions().configureOutput({ outputError: () => {} });
  await addCommandsFor("invite", root);
  await expect(root.parseAsync(["invite", "--wait-offline", "rm", "3f2a"], { from: "user" })).rejects.toThrow(
    '--wait-offline cannot come before "rm"',
  );
});

test.for([
  ["stauts", "status"],
  ["route aprove office default", "route approve"],
  ["networks", "network ls"],
  ["policies rm db", "policy rm"],
  ["get hosts", "host ls"],
  ["delete route 192.168.5.0/24", "route rm"],
  ["rename a b", "host rename"],
  ["status-of-everything", undefined],
  ["get pods", "ps"],
  ["describe host office", "status"],
  ["create -f db.yaml", "apply"],
  ["dns get db", "dns lookup"],
  ["set --advertise-routes=10.1.0.0/16", "route add"],
  ["up", "launch"],
  ["host create", "invite"],
  ["host promote office", "admin add"],
  ["invite revoke 3f2a", "invite rm"],
  ["policy apply -f db.yaml", "apply"],
  ["policy allow agent pypi.org", "egress add"],
  ["network connect back web", "attach"],
] as const)("weave %s suggests %s", ([line, meant]) => expect(firstSuggestion(line)).toBe(meant));

test.for([...guessedCommands])("the guess %s is not a command, and leads to %s", ([guess, meant]) => {
  const text = explain(guess);
  expect(text).toContain("unknown command");
  for (const name of meant) expect(text).toContain(`\n  weave ${name} `);
});

test("a noun without a known verb lists its verbs and examples", () => {
  expect(explain("publish 8080 web:80")).toMatch(
    /weave publish add CONTAINER PORT .*Examples:\n {2}weave publish add/s,
  );
});

test("a command with wrong arguments shows the reason, its flags and its examples", () => {
  expect(explain("ps -a")).toMatch(/^the parser's reason\nUsage: weave ps .*--all-hosts.*Examples:/s);
});
