/** Prints why a test or a hook failed at once. vitest does that only at the end of a run, which may take hours. */
import type { Reporter, TestModule } from "vitest/node";

export const earlyFailures: Reporter = {
  onTestCaseResult(test) {
    if (test.result().state === "failed") print(test.module, test.fullName, test.result().errors ?? []);
  },
  onTestSuiteResult: (suite) => print(suite.module, suite.fullName, suite.errors()),
  onTestModuleEnd: (file) => print(file, "outside the tests", file.errors()),
};

function print(file: TestModule, name: string, errors: readonly { message: string; stack?: string }[]): void {
  for (const { message, stack } of errors) {
    process.stdout.write(`\nFAILED ${file.relativeModuleId} > ${name}\n${stack ?? message}\n\n`);
  }
}
