/**
 * `node run-projects.ts --report FILE --project NAME... [--shard I/N] [--fresh] [FILTER...]`: runs the test files of
 * vitest's projects that have not yet passed on this tree, and writes a report that includes the earlier passes.
 * Each pass is recorded at once, so a run that is killed loses only the files that were running.
 */
import { writeFileSync } from "node:fs";
import { relative } from "node:path";
import { parseArgs } from "node:util";
import {
  createVitest,
  type Reporter,
  type TestCase,
  type TestModule,
  type TestSpecification,
  type TestSuite,
} from "vitest/node";
import { reasonToSkip } from "../skips.ts";
import { earlyFailures } from "./early-failures.ts";
import { longestFirst } from "./longest-first.ts";
import { deleteOldPasses, Passes } from "./passes.ts";
import type { FileResult, Report } from "./report.ts";

const { values: flags, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: {
    report: { type: "string", default: "build/tests.json" },
    project: { type: "string", multiple: true, default: [] },
    shard: { type: "string", default: "1/1" },
    fresh: { type: "boolean", default: false },
  },
});
const [shard = 1, shards = 1] = flags.shard.split("/").map(Number);
const isFull = process.env["WEAVE_TEST_FULL"] === "1";

deleteOldPasses();
const passes = new Passes();
const results = new Map<string, FileResult>();
const recorder: Reporter = {
  onTestModuleEnd(file) {
    const result = resultOf(file);
    results.set(idOf(file), result);
    if (isPass(result)) passes.add(idOf(file), result);
    revokePassesWithErrors();
  },
};

// As vitest's own command does.
Object.assign(process.env, { TEST: "true", VITEST: "true", NODE_ENV: process.env["NODE_ENV"] ?? "test" });
const vitest = await createVitest({
  project: flags.project,
  watch: false,
  reporters: ["default", earlyFailures, recorder],
});
const all = await vitest.globTestSpecifications(filters);
if (all.length === 0) throw new Error(`no test file matches ${[...flags.project, ...filters].join(" ")}`);
// Dealing the files out in this order gives each shard its share of the long ones.
const files = longestFirst(all).filter((_, at) => at % shards === shard - 1);

for (const id of files.map(idOf)) {
  const earlier = flags.fresh ? undefined : passes.get(id);
  if (earlier !== undefined && isPass(earlier)) results.set(id, { ...earlier, isResumed: true });
  else passes.delete(id);
}
if (results.size > 0)
  console.log(`Skipping ${results.size} of ${files.length} files, which have passed on this tree. --fresh runs them.`);
const pending = files.filter((file) => !results.has(idOf(file)));
if (pending.length > 0) {
  await vitest.standalone();
  await vitest.runTestSpecifications(pending);
  revokePassesWithErrors();
}

const testResults = [
  ...files.map((file) => results.get(idOf(file)) ?? failure(file.moduleId, "the file did not finish")),
  ...unhandledErrors().map((error) => failure(error.VITEST_TEST_PATH ?? "vitest", `unhandled: ${error.message}`)),
];
writeFileSync(flags.report, JSON.stringify({ isShard: shards > 1, testResults } satisfies Report));
if (testResults.some(({ status }) => status === "failed")) process.exitCode = 1;
await vitest.exit();

function idOf({ project, moduleId }: TestSpecification | TestModule): string {
  return `${project.name}/${relative(".", moduleId)}`;
}

function failure(name: string, message: string): FileResult {
  return { name, status: "failed", message, assertionResults: [] };
}

/** A file with a skipped test has passed only for as long as the reason for skipping holds. */
function isPass({ name, status, assertionResults }: FileResult): boolean {
  const maySkip = (fullName: string) => reasonToSkip(relative(".", name), fullName, { isFull }) !== undefined;
  return status === "passed" && assertionResults.every((test) => test.status === "passed" || maySkip(test.fullName));
}

function unhandledErrors() {
  return vitest.state.getUnhandledErrors() as readonly { message?: string; VITEST_TEST_PATH?: string }[];
}

/** An unhandled error fails the run but no test, so the next run must repeat each file that may have caused it. */
function revokePassesWithErrors(): void {
  for (const error of unhandledErrors()) {
    const running = pending.find(({ moduleId }) => moduleId === error.VITEST_TEST_PATH);
    // In a shared process, the error may come from a file that has already finished.
    for (const file of running?.project.config.isolate === true ? [running] : pending) passes.delete(idOf(file));
  }
}

function resultOf(file: TestModule): FileResult {
  const errors = [file, ...file.children.allSuites()].flatMap((suite) => suite.errors());
  return {
    name: file.moduleId,
    status: file.state() === "passed" || file.state() === "skipped" ? "passed" : "failed",
    message: errors[0]?.stack ?? errors[0]?.message ?? "",
    duration: file.diagnostic().duration,
    assertionResults: [...file.children.allTests()].map((test) => ({
      title: test.name,
      fullName: titlesOf(test).join(" "),
      status: test.result().state,
      duration: test.diagnostic()?.duration,
      failureMessages: test.result().errors?.map(({ stack, message }) => stack ?? message) ?? [],
      meta: test.meta(),
    })),
  };
}

function titlesOf({ parent, name }: TestCase | TestSuite): readonly string[] {
  return parent.type === "module" ? [name] : [...titlesOf(parent), name];
}
