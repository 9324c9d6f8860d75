/** Shell completion and the manual, which the command generates from its table of commands. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { run } from "../host/run.ts";

const weave = fileURLToPath(new URL("../weave", import.meta.url));
const complete = async (...words: readonly string[]) =>
  (await run(weave, ["complete-words", "--", ...words])).stdout.trim().split("\n");

test("commands, their commands and flags are completed, and nothing hidden", async () => {
  expect(await complete("dns")).toEqual(["dns-add", "dns-approve", "dns-lookup", "dns-remove", "dns-revoke"]);
  expect(await complete("policy", "")).toEqual(["apply", "delete", "explain", "list", "show"]);
  expect(await complete("attach", "--w")).toEqual(["--without-dns"]);
  expect(await complete("status", "d")).toEqual(["datapath", "dns"]);
  expect(await complete("lab", "ki")).toEqual(["kill"]);
  expect(await complete("complete")).toEqual([""]);
});

test("bash completes by asking the command", async () => {
  const script = `PATH="$1:$PATH"; eval "$(weave completion bash)"; COMP_WORDS=(weave dns-l); COMP_CWORD=1; _weave; echo "\${COMPREPLY[@]}"`;
  const { stdout } = await run("bash", ["-c", script, "bash", fileURLToPath(new URL("..", import.meta.url))]);
  expect(stdout).toBe("dns-lookup\n");
});

test("each command has a manual page, of which groff has nothing to say", async () => {
  const folder = mkdtempSync(`${tmpdir()}/weave-man-`);
  try {
    await run(weave, ["man", folder]);
    const pages = readdirSync(folder);
    expect(pages).toEqual(
      expect.arrayContaining(["weave.1", "weave-attach.1", "weave-policy-explain.1", "weave-lab-up.1"]),
    );
    const summaries = pages.map((page) => /^weave.* \\- (.*)$/m.exec(readFileSync(`${folder}/${page}`, "utf8"))?.[1]);
    const summary = /^[A-Z][a-z]+ (?=.{0,60}$).*[^.]$/;
    expect(summaries.filter((text) => !summary.test(text?.replaceAll("\\-", "-") ?? ""))).toEqual([]);
    const { stdout, stderr } = await run("groff", [
      "-man",
      "-Tutf8",
      "-ww",
      ...pages.map((page) => `${folder}/${page}`),
    ]);
    expect(stderr).toBe("");
    expect(stdout).toContain("dns-lookup");
  } finally {
    rmSync(folder, { recursive: true });
  }
});
