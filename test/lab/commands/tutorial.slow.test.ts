/**
 * docs/guides/tutorial.md as a reader follows it: each block of commands in the order of the text, in a lab of its own, and the output
 * that the text shows. Commands whose result takes a moment are repeated, as a reader would. And the script of docs/guides/lab.md.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { anyStatus, run } from "../../../host/run.ts";
import { blocksOf } from "../../markdown.ts";
import { until, weave } from "../support/mesh-lab.ts";
import { inThisRun, type Meanings, notPrinted } from "../support/shown-output.ts";

const lab = `t${process.pid}-tutorial`;
const folder = mkdtempSync(join(tmpdir(), "weave-tutorial-"));
const meanings: Meanings = new Map();

/** The reader's `weave`, for a lab with a name of its own. */
const ours = `#!/bin/sh
[ "$1" = lab ] || exec ${weave} "$@"
part=$2
shift 2
exec ${weave} lab "$part" --name ${lab} "$@"
`;
writeFileSync(join(folder, "weave"), ours, { mode: 0o755 });

/** The labs of the script for CI, which first writes a file with the lab's name. */
const scriptsLabs = () => readdirSync(folder).flatMap((name) => /^lab-(\d+)\.json$/.exec(name)?.[1] ?? []);

afterAll(async () => {
  for (const name of [lab, ...scriptsLabs().map((id) => `ci-${id}`)])
    await run(weave, ["lab", "down", "--name", name], { acceptStatus: anyStatus });
  rmSync(folder, { recursive: true, force: true });
});

const page = (name: string) => readFileSync(new URL(`../../../docs/guides/${name}.md`, import.meta.url), "utf8");
const text = page("tutorial").replaceAll("wl-weave-", `wl-${lab}-`).replaceAll("lab weave:", `lab ${lab}:`);
const blocks = blocksOf(text);
const steps = blocks.flatMap(({ language, text: commands }, at) => {
  const next = blocks[at + 1];
  return language === "sh" ? [{ commands, shown: next?.language === "" ? next.text : "" }] : [];
});

test("every command does what the text says", async () => {
  expect(steps.length).toBeGreaterThan(15);
  for (const { commands, shown } of steps) {
    let missing: readonly string[] = [];
    let printed = "";
    const isDone = async () => {
      const words = ["-c", `cd ${folder}; PATH=${folder}:$PATH; ${inThisRun(commands, meanings)}`];
      const result = await run("sh", words, { acceptStatus: anyStatus, timeoutMs: 60_000 });
      printed = result.stdout + result.stderr;
      missing = notPrinted(shown, result.stdout, meanings);
      return shown === "" ? result.status === 0 : missing.length === 0;
    };
    await until(isDone, { what: commands, timeoutMs: 15_000, everyMs: 500 }).catch((cause: unknown) => {
      throw new Error(`${commands}did not print\n${missing.join("\n")}\nbut\n${printed}`, { cause });
    });
    if (commands.includes("weave join")) await expectNoTokenInCommandLines();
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
  const [script, shown] = blocksOf(page("lab"));
  const words = ["-c", `cd ${folder}; PATH=${dirname(weave)}:$PATH; ${script?.text}`];
  const { stdout } = await run("sh", words, { timeoutMs: 80_000 });
  expect(stdout).toBe(shown?.text);
  const { stdout: labs } = await run(weave, ["lab", "ls"]);
  expect(scriptsLabs()).toHaveLength(1);
  expect(labs).not.toContain(`ci-${scriptsLabs()[0]}`);
});
