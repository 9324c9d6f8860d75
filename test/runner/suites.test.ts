/** Every suite of tests has a job in a workflow, and no run passes with a test that it skipped without a reason. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { skips } from "../skips.ts";

const root = join(import.meta.dirname, "../..");
const read = (path: string) => readFileSync(join(root, path), "utf8");

describe("the workflows", () => {
  const workflow = (name: string) => parse(read(`.github/workflows/${name}.yml`));

  /** Returns the commands with each set of shards as one command. Fails if a shard is missing. */
  function joinShards(commands: readonly string[]): readonly string[] {
    const shard = / --shard (\S+)/;
    return [...Map.groupBy(commands, (command) => command.replace(shard, ""))].map(([whole, parts]) => {
      const expected = parts.map((_, at) => `${at + 1}/${parts.length}`);
      expect(parts.map((part) => shard.exec(part)?.[1] ?? "1/1")).toEqual(expected);
      return whole;
    });
  }

  test("run each stage of .ci/run on each change", () => {
    const stages = /^stages=\((.*)\)$/m.exec(read(".ci/run"))?.[1]?.split(" ");
    expect(joinShards(workflow("changes").jobs.check.strategy.matrix.stage)).toEqual(stages);
  });

  test("run every other suite at night", () => {
    const { on, jobs } = workflow("nightly");
    const flags = [...read("test/run").matchAll(/^ {4}(--[a-z-]+)\)\s+suite=/gm)].map(([, flag]) => flag);
    // .ci/run has the tests of these two.
    const suites = flags.filter((flag) => flag !== "--quick" && flag !== "--slow").map((flag) => `./test/run ${flag}`);
    expect(suites).toContain("./test/run --conformance");
    const commands = joinShards(jobs.check.strategy.matrix.suite);
    const withoutJob = [...suites, "./test/long-run", "./test/scale/run", "./test/mutate"].filter(
      (suite) => !commands.some((job) => job.startsWith(suite)),
    );
    expect(withoutJob).toEqual([]);
    expect(on.schedule).toHaveLength(1);
  });

  test.for([
    ["changes", "check"],
    ["changes", "debian-13"],
    ["changes", "ubuntu"],
    ["nightly", "check"],
  ] as const)("upload the reports of %s/%s even if it fails", ([name, job]) => {
    expect(workflow(name).jobs[job].steps.at(-1)).toMatchObject({
      if: "always()",
      with: { path: expect.stringContaining("build/tests-*.json") },
    });
  });

  test("use the same container as the dev container, so that CI proves it", () => {
    const { container, env } = workflow("changes").jobs.check;
    const devContainer = JSON.parse(read(".devcontainer/devcontainer.json"));
    expect(container.options).toBe("--privileged --init --volume /tmp");
    expect(devContainer).toMatchObject({ image: container.image, privileged: true, init: true, containerEnv: env });
    expect(devContainer.mounts).toContain("type=volume,target=/tmp");
  });

  test("run both before a release is signed", () => {
    const { jobs } = workflow("release");
    expect(jobs.sign.needs.map((job: string) => jobs[job].uses)).toEqual(
      expect.arrayContaining(["./.github/workflows/changes.yml", "./.github/workflows/nightly.yml"]),
    );
  });
});

describe("a skipped test", () => {
  const listed = { file: "test/lab/runtimes/containerd.slow.test.ts", name: "cnitool speaks 1.1.0", full: "" };

  /** The exit status and the last line of `summary.ts` for a run with one passed and one skipped test. */
  function summaryOf({ file, name, full }: typeof listed) {
    const directory = mkdtempSync(join(tmpdir(), "weave-summary-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const assertionResults = [
      { fullName: "another test", status: "passed" },
      { fullName: name, status: "skipped" },
    ];
    const testResults = [{ name: join(root, file), status: "passed", assertionResults }];
    const report = join(directory, "report.json");
    writeFileSync(report, JSON.stringify({ testResults }));
    const env = { ...process.env, WEAVE_TEST_FULL: full };
    const { status, stdout } = spawnSync(process.execPath, ["test/runner/summary.ts", report], { cwd: root, env });
    return [status, String(stdout).trim().split("\n").at(-1)];
  }

  test("passes if the list names it", () => {
    expect(summaryOf(listed)).toEqual([0, "1 passed, 0 failed, 1 skipped"]);
  });

  test.each([
    ["with another name", { name: "cnitool is missing" }],
    ["in another file", { file: "test/lab/runtimes/cni.slow.test.ts" }],
    ["in a run for which its reason does not hold", { full: "1" }],
  ])("fails %s", (_difference, change) => {
    expect(summaryOf({ ...listed, ...change })).toEqual([1, "1 passed, 1 failed, 0 skipped"]);
  });

  test("leaves the list when it leaves its file", () => {
    const stale = skips.flatMap(({ file, names }) => names.filter((name) => !read(file).includes(name)));
    expect(stale).toEqual([]);
  });
});
