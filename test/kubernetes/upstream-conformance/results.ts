/** Results of tests that run outside of vitest. They travel in vitest's report, where `table.ts` finds them. */
import { expect, type RunnerTestCase, TestRunner } from "vitest";

export interface Result {
  readonly group: string;
  readonly name: string;
  /** "known": it failed, for a reason that is listed and is not a fault of weave. */
  readonly outcome: "passed" | "failed" | "known" | "skipped";
  /** Why it did not pass. */
  readonly reason?: string;
}

/** The `meta` of a vitest test that ran other suites: their results by suite. They count instead of that test. */
export interface Recorded {
  suites?: Record<string, readonly Result[]>;
}

/** Call it inside a test, which then fails at its end if a result is a failure. */
export function record(suite: string, results: readonly Result[]): void {
  const meta = TestRunner.getCurrentTest<RunnerTestCase>().meta as Recorded;
  meta.suites = { ...meta.suites, [suite]: [...(meta.suites?.[suite] ?? []), ...results] };
  expect.soft(results.filter(({ outcome }) => outcome === "failed")).toEqual([]);
}

/** Whether `./test/run --conformance --focus REGEX` asks for the test with this name. Without `--focus`, it does. */
export const isInFocus = (name: string): boolean => new RegExp(process.env["WEAVE_TEST_FOCUS"] ?? "").test(name);
