/**
 * Adds up reports into the closing line `N passed, N failed, N skipped`. A report that is missing or ran
 * no test counts as a failure, and so does a skipped test that `skips.ts` does not list: a green line must mean that tests ran.
 * Failed tests are named before that line, because the end of a long log may be all that is kept.
 */
import { existsSync, readFileSync } from "node:fs";
import { relative } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { reasonToSkip } from "../skips.ts";
import type { Report } from "./report.ts";

function sayFailed(what: string, message = ""): void {
  const lines = stripVTControlCharacters(message).split("\n");
  const reason = lines.filter((line) => line.trim() !== "" && !/node_modules|node:internal/.test(line)).slice(0, 16);
  console.log([`FAILED ${what}`, ...reason.map((line) => line.trim().slice(0, 1_000))].join("\n  "));
}

/** `--full` runs a few files again under sanitizers, for which it does not set WEAVE_TEST_FULL. */
const isFullRun = (reportFile: string) => process.env["WEAVE_TEST_FULL"] === "1" && !reportFile.includes("sanitized");

let passed = 0;
let failed = 0;
let resumed = 0;
const skipReasons: string[] = [];
for (const file of process.argv.slice(2)) {
  if (!existsSync(file)) {
    sayFailed(`${file} is missing`);
    failed++;
    continue;
  }
  const report = JSON.parse(readFileSync(file, "utf8")) as Report;
  const countedBefore = passed + failed;
  for (const { name, status, message, isResumed, assertionResults } of report.testResults) {
    const failures = assertionResults.filter((test) => test.status === "failed");
    for (const test of failures) sayFailed(`${relative(".", name)}: ${test.fullName}`, test.failureMessages?.[0]);
    if (status === "failed" && failures.length === 0) sayFailed(relative(".", name), message);
    failed += Math.max(failures.length, status === "failed" ? 1 : 0);
    const passes = assertionResults.filter((test) => test.status === "passed").length;
    passed += passes;
    if (isResumed === true) resumed += passes;
    // After a failed set-up vitest skips the file's tests. That failure is counted already.
    if (status === "failed") continue;
    for (const test of assertionResults.filter((test) => test.status !== "passed")) {
      const reason = reasonToSkip(relative(".", name), test.fullName, { isFull: isFullRun(file) });
      if (reason !== undefined) {
        skipReasons.push(reason);
        continue;
      }
      sayFailed(
        `${relative(".", name)}: ${test.fullName}`,
        "skipped. Make it run, or give the reason in test/skips.ts",
      );
      failed++;
    }
  }
  if (passed + failed === countedBefore && report.isShard !== true) {
    sayFailed(`${file} has no test that ran`);
    failed++;
  }
}
for (const [reason, { length }] of Map.groupBy(skipReasons, (reason) => reason))
  console.log(`skipped ${length}: ${reason}`);
if (resumed > 0) console.log(`${resumed} of the passes are from earlier runs on this tree`);
console.log(`${passed} passed, ${failed} failed, ${skipReasons.length} skipped`);
process.exitCode = failed > 0 ? 1 : 0;
