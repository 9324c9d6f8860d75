/**
 * docs/guides/tutorial.md as a reader follows it: each block of commands in the order of the text, in a lab of its own, and the output
 * that the text shows. Commands whose result takes a moment are repeated, as a reader would. And the script of docs/guides/lab.md.
 */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { anyStatus, run } from "../../../host/run.ts";
import { weave } from "../support/mesh-lab.ts";
import { expectStep, inThisRun, type Meanings, stepsOfGuide } from "../support/shown-output.ts";

const lab = `t${process.pid}-tutorial`;
const directory = mkdtempSync(join(tmpdir(), "weave-tutorial-"));
const meanings: Meanings = new Map();
const repeated = { timeout: 60_000, interval: 500 };

/** The reader's `weave`, for a lab with a name of its own. */
const ours = `#!/bin/sh
[ "$1" = lab ] || exec ${weave} "$@"
part=$2
shift 2
exec ${weave} lab "$part" --name ${lab} "$@"
`;
writeFileSync(join(directory, "weave"), ours, { mode: 0o755 });

/** The labs of the script for CI, which first writes a file with the lab's name. */
const scriptsLabs = () => readdirSync(directory).flatMap((name) => /^lab-(\d+)\.json$/.exec(name)?.[1] ?? []);

afterAll(async () => {
  for (const name of [lab, ...scriptsLabs().map((id) => `ci-${id}`)])
    await run(weave, ["lab", "down", "--name", name], { acceptStatus: anyStatus });
  rmSync(directory, { recursive: true, force: true });
});

async function type(commands: string) {
  const script = inThisRun(commands, meanings).replaceAll("wl-weave-", `wl-${lab}-`);
  const words = ["-c", `cd ${directory}; PATH=${directory}:$PATH; ${script}`];
  const { status, stdout, stderr } = await run("sh", words, { acceptStatus: anyStatus, timeoutMs: 60_000 });
  return { status, stderr, output: stdout.replaceAll(lab, "weave") };
}

test("every command does what the guide shows", async () => {
  const steps = stepsOfGuide("tutorial");
  expect(steps.length).toBeGreaterThan(15);
  // The hosts' shares of the range depend on the order in which they ask for addresses.
  const varying = /\b\d{5,}\b|\d+\.\d%/g;
  for (const [index, { command, output }] of steps.entries()) {
    if (output === "") await expect.poll(() => type(command), repeated).toMatchObject({ status: 0 });
    else await expectStep("tutorial", index, async () => (await type(command)).output, { meanings, varying });
    if (command.includes("weave join")) await expectNoTokenInCommandLines();
  }
});

/** All users of a host can read command lines. */
async function expectNoTokenInCommandLines(): Promise<void> {
  const show = "cd /run/weave; cat /proc/$(cat router.pid)/cmdline /proc/$(cat supervisor.pid)/cmdline";
  const { stdout } = await run(weave, ["lab", "exec", "--name", lab, "h3", "--", "sh", "-c", show]);
  expect(stdout).toContain("router/main");
  expect(stdout).not.toContain("weave-Ci");
}

test("the script for CI ends well, and leaves no lab", { timeout: 90_000 }, async () => {
  const script = stepsOfGuide("lab").find(({ output }) => output !== "");
  const words = ["-c", `cd ${directory}; PATH=${dirname(weave)}:$PATH; ${script?.command}`];
  const { stdout } = await run("sh", words, { timeoutMs: 80_000 });
  expect(stdout).toBe(script?.output);
  const { stdout: labs } = await run(weave, ["lab", "ls"]);
  expect(scriptsLabs()).toHaveLength(1);
  expect(labs).not.toContain(`ci-${scriptsLabs()[0]}`);
});
