/** Shell completion and the manual, which the command generates from its table of commands. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { run } from "../../host/run.ts";

const weave = fileURLToPath(new URL("../../weave", import.meta.url));
const complete = async (...words: readonly string[]) =>
  (await run(weave, ["complete-words", "--", ...words])).stdout.trim().split("\n");

test("commands, their commands and flags are completed, and nothing hidden", async () => {
  expect(await complete("dns")).toEqual(["dns"]);
  expect(await complete("flo")).toEqual(["flows"]);
  expect(await complete("policy", "")).toEqual(["explain", "ls", "rm", "show", "suggest"]);
  expect(await complete("attach", "--no")).toEqual(["--no-dns"]);
  expect(await complete("status", "d")).toEqual(["datapath"]);
  expect(await complete("lab", "ki")).toEqual(["kill"]);
  expect(await complete("complete")).toEqual([""]);
});

test("the help lists at most 25 commands, and --help-all the others too", async () => {
  const listed = async (flag: string) =>
    (await run(weave, [flag])).stdout.match(/(?<=^ {2})[a-z-]+(?= {2,}[A-Z])/gm) ?? [];
  const everyday = await listed("--help");
  expect(everyday).toEqual(expect.arrayContaining(["launch", "host", "flows", "lab"]));
  expect(everyday.length).toBeLessThanOrEqual(25);
  expect((await listed("--help-all")).toSorted()).toEqual(await complete(""));
});

test("other spellings and Weave Net's names lead to the command", async () => {
  const usage = async (...words: readonly string[]) => (await run(weave, [...words, "--help"])).stdout;
  expect(await usage("network", "delete")).toContain("Usage: weave network rm");
  expect(await usage("rmpeer")).toContain("Usage: weave host rm");
  await expect(run(weave, ["peers"])).rejects.toThrow(/Did you mean:\s+weave status/);
});

test("bash completes by asking the command", async () => {
  const script = `PATH="$1:$PATH"; eval "$(weave completion bash)"; COMP_WORDS=(weave dns lo); COMP_CWORD=2; _weave; echo "\${COMPREPLY[@]}"`;
  const { stdout } = await run("bash", ["-c", script, "bash", fileURLToPath(new URL("../..", import.meta.url))]);
  expect(stdout).toBe("lookup\n");
});

test("each command has a manual page, of which groff has nothing to say", async () => {
  const directory = mkdtempSync(`${tmpdir()}/weave-man-`);
  try {
    await run(weave, ["man", directory]);
    const pages = readdirSync(directory);
    expect(pages).toEqual(
      expect.arrayContaining(["weave.1", "weave-flows.1", "weave-policy-explain.1", "weave-lab-up.1"]),
    );
    const summaries = pages.map(
      (page) => /^weave.* \\- (.*)$/m.exec(readFileSync(`${directory}/${page}`, "utf8"))?.[1],
    );
    const summary = /^[A-Z][a-z]+,? (?=.{0,60}$).*[^.]$/;
    expect(summaries.filter((text) => !summary.test(text?.replaceAll("\\-", "-") ?? ""))).toEqual([]);
    const { stdout, stderr } = await run("groff", [
      "-man",
      "-Tutf8",
      "-ww",
      ...pages.map((page) => `${directory}/${page}`),
    ]);
    expect(stderr).toBe("");
    expect(stdout).toContain("dns-lookup");
  } finally {
    rmSync(directory, { recursive: true });
  }
});
