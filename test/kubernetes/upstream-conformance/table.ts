/**
 * `node table.ts REPORT`: prints the results of `./test/run --conformance` from vitest's JSON report, as a table with the reasons
 * for all that did not pass. Ends with `N passed, N failed`. A run without a passed test fails.
 */
import { existsSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import type { Recorded, Result } from "./results.ts";

interface TestFile {
  readonly name: string;
  readonly status: string;
  readonly message: string;
  readonly assertionResults: readonly {
    readonly title: string;
    readonly status: string;
    readonly failureMessages: readonly string[] | null;
    readonly meta: Recorded;
  }[];
}

const hasFocus = (process.env["WEAVE_TEST_FOCUS"] ?? "") !== "";

/** A test or file that failed without a failed result of its own is one failure. */
function resultsOf(file: TestFile): Result[] {
  const group = `${basename(file.name, ".test.ts")}: our own tests`;
  const results = file.assertionResults.flatMap(({ title: name, status, failureMessages, meta }): Result[] => {
    const recorded = Object.entries(meta.suites ?? {}).flatMap(([suite, ofSuite]) =>
      ofSuite.map((result) => ({ ...result, group: `${suite}: ${result.group}` })),
    );
    if (status === "passed" && meta.suites === undefined) return [{ group, name, outcome: "passed" }];
    // Only --focus may leave out one of our tests. `exceptions.ts` lists those of Kubernetes that do not run.
    if (status !== "passed" && status !== "failed" && file.status !== "failed" && !hasFocus)
      return [{ group, name, outcome: "failed", reason: "skipped without a reason" }];
    if (status !== "failed" || count(recorded, "failed") > 0) return recorded;
    return [...recorded, { group, name, outcome: "failed", reason: failureMessages?.[0] ?? "" }];
  });
  if (file.status !== "failed" || count(results, "failed") > 0) return results;
  return [...results, { group, name: "the cluster's start and end", outcome: "failed", reason: file.message }];
}

function count(results: readonly Result[], outcome: Result["outcome"]): number {
  return results.filter((result) => result.outcome === outcome).length;
}

const report = process.argv[2] ?? "";
const files: TestFile[] = existsSync(report) ? JSON.parse(readFileSync(report, "utf8")).testResults : [];
const results = files.flatMap(resultsOf);
if (count(results, "passed") + count(results, "failed") === 0)
  results.push({ group: "all", name: "the run", outcome: "failed", reason: "no test passed; check --focus" });

const groups = [...Map.groupBy(results, ({ group }) => group)].sort(([one], [other]) => one.localeCompare(other));
const outcomes = ["passed", "failed", "known", "skipped"] as const;
const width = Math.max(...groups.map(([group]) => group.length));
const row = (first: string, cells: readonly (string | number)[]) =>
  console.log(first.padEnd(width) + cells.map((cell) => String(cell).padStart(15)).join(""));
row("", ["passed", "failed", "known failure", "not run"]);
for (const [group, ofGroup] of [...groups, ["total", results] as const])
  row(
    group,
    outcomes.map((outcome) => count(ofGroup, outcome)),
  );

const skipped = results.filter(({ outcome }) => outcome === "skipped");
if (skipped.length > 0) console.log("\nNot run:");
for (const [reason, { length }] of Map.groupBy(skipped, (result) => result.reason))
  console.log(`${String(length).padStart(4)}  ${reason}`);
for (const [wanted, title] of Object.entries({ known: "Known failure", failed: "FAILED" }))
  for (const { group, name, reason = "" } of results.filter(({ outcome }) => outcome === wanted))
    console.log(`\n${title} in ${group}: ${name}\n  ${reason.split("\n")[0]?.slice(0, 300)}`);

console.log("\nThe logs are in build/conformance.");
console.log(`${count(results, "passed")} passed, ${count(results, "failed")} failed`);
process.exitCode = count(results, "failed") > 0 ? 1 : 0;
