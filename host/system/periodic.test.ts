/** Tasks must end with the router, or they would restore the state that `weave reset` removes. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Variable } from "../../base/input.ts";
import { systemClock } from "./clock.ts";
import { everyMsWhile, idleMs, startTasks } from "./periodic.ts";

const deps = { clock: systemClock, report: () => {} };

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

test("a task runs only while it has work, and a suspended task has no timer", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const hasWork = new Variable(false);
  const run = vi.fn(async () => hasWork.set(run.mock.calls.length < 3));
  startTasks([{ everyMs: everyMsWhile(1_000, hasWork), run }], deps, new AbortController().signal);
  expect(vi.getTimerCount()).toBe(0);
  hasWork.set(true);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([run.mock.calls.length, vi.getTimerCount()]).toEqual([3, 0]);
});

test("work shortens a pause that has begun, and tasks with long pauses share one timer", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const hasWork = new Variable(false);
  const starts: number[] = [];
  const run = async () => {
    starts.push(performance.now());
    hasWork.set(false);
  };
  const other = { everyMs: idleMs, run: async () => {} };
  const tasks = [{ everyMs: everyMsWhile(1_000, hasWork, Boolean, idleMs), run }, other];
  startTasks(tasks, deps, new AbortController().signal);
  await vi.advanceTimersByTimeAsync(1_000);
  hasWork.set(true);
  await vi.advanceTimersByTimeAsync(10_000);
  expect([starts, vi.getTimerCount()]).toEqual([[2_000, 5_000, 10_000], 1]);
});
