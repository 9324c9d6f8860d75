/**
 * Vitest's runner for the mutants of one area. It runs each test once as it is, and notes which mutants would have changed a
 * value in it. It then repeats the test with each of those that no test has killed yet. All of this happens in one warm process.
 */
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import * as fc from "fast-check";
import { type RunnerTestCase, type RunnerTestSuite, TestRunner } from "vitest";
import { areas } from "./areas.ts";
import { loadMutated } from "./load-mutated.ts";
import { instrumented, type Order, type Outcome } from "./order.ts";
import { SharedSwitches } from "./shared-switches.ts";

const order = JSON.parse(process.env["WEAVE_MUTATION"] ?? "") as Order;
const { mutants, sources } = instrumented(order.area);
const outcome: Outcome = { reached: [], killed: [], timedOut: [], unrepeatable: [], cpuMs: {} };
const alive = new Set([...mutants.keys()].filter((index) => !order.skipped.includes(index)));

const sharedSwitches = areas[order.area]?.runsInChild ? new SharedSwitches(mutants.length, sources) : undefined;

/** The mutant that is switched on. */
let active: number | undefined;
/** The mutants that would have changed a value since the test began. */
const reached = new Set<number>();
/** Counts the switches that the code has passed, to end a mutant's endless loop. */
let steps = 0;
let stepsMax = Number.POSITIVE_INFINITY;

function isOn(mutant: number): boolean {
  if (++steps > stepsMax) throw new Error("the mutant does not end");
  if (active === undefined) reached.add(mutant);
  return mutant === active;
}

loadMutated(sources, isOn);

// biome-ignore lint/style/noDefaultExport: vitest loads a runner by its default export
export default class MutatingRunner extends TestRunner {
  async runTask(test: RunnerTestCase): Promise<void> {
    // A smaller counterexample is of no use here.
    fc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });
    const [startedAt, cpuBefore] = [performance.now(), process.cpuUsage()];
    reached.clear();
    steps = 0;
    sharedSwitches?.reset(undefined);
    await TestRunner.getTestFn(test)();
    for (const mutant of sharedSwitches?.reached() ?? []) reached.add(mutant);
    const limits = { ms: 10_000 + 10 * (performance.now() - startedAt), steps: 100_000 + 20 * steps };
    const candidates = [...alive.intersection(reached)];
    outcome.reached.push(...candidates);

    const results = new Map<number, Result>();
    for (const mutant of candidates) results.set(mutant, await repeat(test, mutant, limits));
    const killed = candidates.filter((mutant) => results.get(mutant) !== "passed");
    // A test that depends on what its earlier runs left behind would seem to kill every mutant.
    if (killed.length > 0 && (await repeat(test, undefined, limits)) !== "passed") outcome.unrepeatable.push(test.name);
    else
      for (const mutant of killed) {
        alive.delete(mutant);
        outcome[results.get(mutant) === "failed" ? "killed" : "timedOut"].push(mutant);
      }
    const { user, system } = process.cpuUsage(cpuBefore);
    outcome.cpuMs[`${test.file.name}: ${test.name}`] = Math.round((user + system) / 1_000);
  }

  override onAfterRunFiles(...files: Parameters<TestRunner["onAfterRunFiles"]>): void {
    super.onAfterRunFiles(...files);
    writeFileSync(order.outcomeFile, JSON.stringify(outcome));
  }
}

type Result = "passed" | "failed" | "timed out";

/** Ends the test's previous run and begins another one. Vitest itself calls the hooks before the first run and after the last. */
async function repeat(
  test: RunnerTestCase,
  mutant: number | undefined,
  limits: { readonly ms: number; readonly steps: number },
): Promise<Result> {
  const suites: RunnerTestSuite[] = [];
  for (let suite = test.suite; suite !== undefined; suite = suite.suite) suites.push(suite);
  suites.push(test.file);
  for (const suite of suites)
    for (const hook of TestRunner.getSuiteHooks(suite).afterEach) await hook(test.context, suite);
  // The callbacks of `onTestFinished`. Vitest's types leave this field out.
  const { onFinished } = test as { onFinished?: ((context: RunnerTestCase["context"]) => unknown)[] };
  for (const hook of onFinished?.splice(0).toReversed() ?? []) await hook(test.context);
  for (const suite of suites.toReversed())
    for (const hook of TestRunner.getSuiteHooks(suite).beforeEach) await hook(test.context, suite);

  const ended = new AbortController();
  [active, steps, stepsMax] = [mutant, 0, limits.steps];
  sharedSwitches?.reset(mutant);
  try {
    const run = async () => TestRunner.getTestFn(test)();
    return await Promise.race([run().then(() => "passed" as const), sleep(limits.ms, "timed out" as const, ended)]);
  } catch {
    return "failed";
  } finally {
    [active, stepsMax] = [undefined, Number.POSITIVE_INFINITY];
    ended.abort();
  }
}
