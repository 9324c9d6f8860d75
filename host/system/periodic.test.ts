/** Tasks must end with the router, or they would restore the state that `weave reset` removes. */
import { expect, onTestFinished, test, vi } from "vitest";
import { watchKernel } from "../kernel/watch.ts";
import { systemClock } from "./clock.ts";
import { startTasks } from "./periodic.ts";

const deps = { clock: systemClock, watchKernel, report: () => {} };

test("a task repeats until the signal aborts", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const end = new AbortController();
  const run = vi.fn(async () => {});
  startTasks([{ everyMs: 1_000, run }], deps, end.signal);
  await vi.advanceTimersByTimeAsync(2_500);
  end.abort();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(run).toHaveBeenCalledTimes(2);
});

test("tasks that take different times begin together", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const starts = new Set<number>();
  const taking = (ms: number) => ({
    everyMs: 1_000,
    run() {
      starts.add(performance.now());
      return new Promise<void>((resolve) => void setTimeout(resolve, ms));
    },
  });
  startTasks([taking(3), taking(40)], deps, new AbortController().signal);
  await vi.advanceTimersByTimeAsync(3_500);
  expect([...starts]).toEqual([1_000, 2_000, 3_000]);
});
