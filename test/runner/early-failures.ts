/** Prints why a test or a hook failed at once. vitest does that only at the end of a run, which may take hours. */
import type { Reporter, TestCase, TestModule, TestSuite } from "vitest/node";

// biome-ignore lint/style/noDefaultExport: vitest loads a reporter by its default export
export default class EarlyFailures implements Reporter {
  onTestCaseResult(test: TestCase): void {
    if (test.result().state === "failed") print(test.module, test.fullName, test.result().errors ?? []);
  }

  onTestSuiteResult(suite: TestSuite): void {
    print(suite.module, suite.fullName, suite.errors());
  }

  onTestModuleEnd(file: TestModule): void {
    print(file, "outside the tests", file.errors());
  }
}

function print(file: TestModule, name: string, errors: readonly { message: string; stack?: string }[]): void {
  for (const { message, stack } of errors) {
    process.stdout.write(`\nFAILED ${file.relativeModuleId} > ${name}\n${stack ?? message}\n\n`);
  }
}
