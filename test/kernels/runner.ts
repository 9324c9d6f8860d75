/**
 * Takes the place of the module `vitest` in a virtual machine, where vitest's compilers and workers would cost minutes. It runs the tests of
 * one file in order, and prints a report for summary.ts. The assertions are vitest's own.
 */
import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { format } from "node:util";
import { expect } from "vitest";

export { expect };

type Step = () => unknown;

const setup: Step[] = [];
const tests: { readonly fullName: string; readonly body: Step }[] = [];
let suite = "";

export function test(name: string, body: Step): void {
  tests.push({ fullName: suite + name, body });
}
test.runIf = (condition: boolean) => (condition ? test : () => {});

export const describe = {
  each: (cases: readonly unknown[]) => (name: string, body: (one: unknown) => void) => {
    for (const one of cases) {
      suite = `${format(name, one)} `;
      body(one);
    }
    suite = "";
  },
};

export const vi = {
  async waitFor(step: Step, timeoutMs: number): Promise<unknown> {
    for (const deadline = performance.now() + timeoutMs; ; await sleep(500)) {
      try {
        return await step();
      } catch (error) {
        if (performance.now() > deadline) throw error;
      }
    }
  },
};

export function beforeAll(step: Step): void {
  setup.push(step);
}

/** The virtual machine is discarded, so nothing needs to be removed. */
export function afterAll(): void {}

/** Ends the process. If the setup fails, it prints no report. */
export async function runTests(): Promise<never> {
  test("the kernel logs no fault", () => {
    const log = execFileSync("dmesg", { encoding: "utf8" });
    expect(log.match(/(WARNING: CPU|BUG:|Oops)(.*\n){1,25}/)?.[0]).toBeUndefined();
  });
  for (const step of setup) await step();
  const assertionResults = [];
  for (const { fullName, body } of tests) {
    const failureMessages: string[] = [];
    try {
      await body();
    } catch (error) {
      failureMessages.push(format(error));
    }
    const status = failureMessages.length === 0 ? "passed" : "failed";
    console.log([`${status}  ${fullName}`, ...failureMessages].join("\n"));
    assertionResults.push({ fullName, status, failureMessages });
  }
  const testResults = [{ name: process.env["VM"], assertionResults }];
  console.log(`report ${JSON.stringify({ testResults })}`);
  process.exit();
}
