/** The files `build/tests-*.json`. They use the field names of vitest's JSON reporter. */

export interface TestResult {
  readonly title: string;
  /** The title, preceded by those of its `describe` blocks. */
  readonly fullName: string;
  readonly status: "passed" | "failed" | "skipped" | "pending";
  /** In milliseconds. */
  readonly duration?: number | undefined;
  readonly failureMessages: readonly string[] | null;
  readonly meta: object;
}

export interface FileResult {
  /** The absolute path of the test file. */
  readonly name: string;
  readonly status: "passed" | "failed";
  /** The error of a file that failed outside its tests, for example in a hook. */
  readonly message: string;
  /** In milliseconds, including hooks. */
  readonly duration?: number;
  /** Whether an earlier run on the same tree produced this result. */
  readonly isResumed?: boolean;
  readonly assertionResults: readonly TestResult[];
}

export interface Report {
  /** Whether the report covers one shard of a suite, which may have no test at all. */
  readonly isShard?: boolean;
  readonly testResults: readonly FileResult[];
}
