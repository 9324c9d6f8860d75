/** Tests when established connections are checked, and that the barrier neither misses nor hastens a check. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Barrier } from "../../base/barrier.ts";
import { Controllers } from "../../base/controller.ts";
import { systemClock as clock } from "../../host/system/clock.ts";
import { ConnectionCheck } from "./connection-check.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

async function launch(hasSubjects = true) {
  const barrier = new Barrier(clock);
  const controllers = new Controllers({ clock, event() {}, barrier });
  const endForbidden = vi.fn(async () => {});
  const check = new ConnectionCheck({ clock, controllers, barrier, hasSubjects: () => hasSubjects, endForbidden });
  await check.controller.start();
  /** Changes the policies, and lets a second pass. */
  const change = async () => {
    check.schedule();
    await vi.advanceTimersByTimeAsync(1_000);
  };
  return { barrier, check, endForbidden, change };
}

test("connections are checked once, when the policies have stopped changing", async () => {
  const { endForbidden, change } = await launch();
  for (const _object of [1, 2, 3]) await change();
  expect(endForbidden).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(endForbidden).toHaveBeenCalledOnce();
});

test("the barrier does not hasten a check, and continuous changes starve neither", async () => {
  const { barrier, check, endForbidden, change } = await launch();
  check.schedule();
  let checksAtReturn: number | undefined;
  void barrier.settled(60_000).then(() => {
    checksAtReturn = endForbidden.mock.calls.length;
  });
  for (let second = 0; second < 9; second++) await change();
  expect([checksAtReturn, endForbidden.mock.calls]).toEqual([undefined, []]);
  for (let second = 0; second < 12; second++) await change();
  expect(checksAtReturn).toBeGreaterThan(0);
});

test("the barrier does not wait on a host whose containers no policy selects", async () => {
  const { barrier, check } = await launch(false);
  check.schedule();
  expect(barrier.isIdle()).toBe(true);
});

test("a failed check is reported until a retry succeeds", async () => {
  const { barrier, check, endForbidden } = await launch();
  endForbidden.mockRejectedValueOnce(new Error("busy"));
  await check.run();
  expect(barrier.failures()).toMatchObject([{ reason: "busy" }]);
  await vi.advanceTimersByTimeAsync(5_000);
  expect([barrier.failures(), endForbidden.mock.calls.length]).toEqual([[], 2]);
});
