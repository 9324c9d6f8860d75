/** Shards and resumed runs, with the real runner and real vitest in a small repository. */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

/** Each test file logs its name, and then runs the code in `build/NAME`, which is not part of the tree. */
const testFile = (name: string) => `const fs = await import("node:fs");
test("${name}", async (context) => {
  fs.appendFileSync("build/ran", "${name}");
  if (fs.existsSync("build/${name}")) await eval(fs.readFileSync("build/${name}", "utf8"));
});`;

const configuration = `import { LongestFirst } from "${join(import.meta.dirname, "longest-first.ts")}";
export default { cacheDir: "build", test: { globals: true, maxWorkers: 1, sequence: { sequencer: LongestFirst } } };`;

function repository(names: string) {
  const root = mkdtempSync(join(tmpdir(), "weave-runner-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (file: string, text: string) => writeFileSync(join(root, file), text);
  mkdirSync(join(root, "build"));
  symlinkSync(join(import.meta.dirname, "../../node_modules"), join(root, "node_modules"));
  write(".gitignore", "build\nnode_modules\n");
  write("vitest.config.mjs", configuration);
  for (const name of names) write(`${name}.test.js`, testFile(name));
  execFileSync("git", ["init", "--quiet"], { cwd: root });

  /** Returns the files that ran, the runner's exit status, and the summary's last line. */
  function run(flags: readonly string[] = [], variables: object = {}, cwd = root) {
    const env = { ...process.env, VITEST_MAX_WORKERS: "", ...variables };
    const node = (program: string, ...words: readonly string[]) =>
      spawnSync(process.execPath, [join(import.meta.dirname, program), ...words], { cwd, env, encoding: "utf8" });
    writeFileSync(join(cwd, "build/ran"), "");
    const { status, stdout } = node("run-projects.ts", ...flags);
    const summary = node("summary.ts", "build/tests.json").stdout.trim().split("\n").at(-1);
    return { ran: readFileSync(join(cwd, "build/ran"), "utf8").split("").sort().join(""), status, summary, stdout };
  }
  return { root, write, run };
}

test("shards divide the files, and later runs repeat only what has not passed but count everything", () => {
  const { write, run } = repository("abc");
  write("build/c", "throw new Error('broken')");
  expect(run(["--shard=1/2"])).toMatchObject({ ran: "ac", status: 1, summary: "1 passed, 1 failed, 0 skipped" });
  expect(run(["--shard=2/2"])).toMatchObject({ ran: "b", status: 0 });
  expect(run(["--shard=4/4"])).toMatchObject({ ran: "", status: 0, summary: "0 passed, 0 failed, 0 skipped" });
  write("build/c", "");
  expect(run()).toMatchObject({
    ran: "c",
    status: 0,
    summary: "3 passed, 0 failed, 0 skipped",
    stdout: expect.stringContaining("Skipping 2 of 3 files"),
  });
});

test("a pass holds only for the same clone, contents and settings", () => {
  const { root, write, run } = repository("a");
  expect(run().ran).toBe("a");
  expect(run([], { WEAVE_TEST_SEED: "0" }).ran).toBe("a");
  const copy = mkdtempSync(join(tmpdir(), "weave-runner-"));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  cpSync(root, copy, { recursive: true });
  expect(run([], {}, copy).ran).toBe("a");
  write("a.test.js", testFile("b"));
  expect(run().ran).toBe("b");
  write("a.test.js", testFile("a"));
  expect(run()).toMatchObject({ ran: "", status: 0, summary: "1 passed, 0 failed, 0 skipped" });
});

test("a failure under --fresh replaces the earlier pass", () => {
  const { write, run } = repository("a");
  run();
  write("build/a", "throw new Error('broken')");
  expect(run(["--fresh"])).toMatchObject({ ran: "a", status: 1 });
  expect(run()).toMatchObject({ ran: "a", status: 1 });
});

test("an unhandled error, a skip without a reason and an edit during the run leave no pass", () => {
  const { write, run } = repository("abcd");
  write("build/b", "Promise.reject(new Error('unhandled')); new Promise((done) => setTimeout(done, 10))");
  write("build/c", "context.skip()");
  write("build/d", "fs.writeFileSync('.gitignore', fs.readFileSync('.gitignore'))");
  expect(run()).toMatchObject({ ran: "abcd", status: 1, summary: "3 passed, 2 failed, 0 skipped" });
  expect(run().ran).toBe("bcd");
});

test("a run that is killed keeps its passes", () => {
  const { write, run } = repository("ab");
  write("build/b", "process.kill(process.ppid, 'SIGKILL')");
  expect(run().status).toBe(null);
  write("build/b", "");
  expect(run()).toMatchObject({ ran: "b", status: 0, summary: "2 passed, 0 failed, 0 skipped" });
});
