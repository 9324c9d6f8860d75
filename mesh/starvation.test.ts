/** A router gives its peers back the time in which it could not read their answers, within limits. */
import { expect, test } from "vitest";
import { Starvation } from "./starvation.ts";

/** Returns the time lost in one second, of which the router waited `waitedMs` for a CPU. */
function lostIn(waitedMs: number, lateMs = 0): number {
  let totalMs = 60_000;
  const starvation = new Starvation(() => totalMs);
  expect(starvation.take(100_000, 0)).toBe(0);
  totalMs += waitedMs;
  return starvation.take(101_000, lateMs);
}

test("a little contention for the CPU extends no time limit", () => {
  expect(lostIn(200, 200)).toBe(0);
});

test("the wait of a starved router counts, but time never stands still", () => {
  expect([lostIn(600), lostIn(1_000)]).toEqual([600, 800]);
});

test("a stall counts in full, although a suspended router does not wait for a CPU", () => {
  expect(lostIn(0, 5_000)).toBe(5_000);
});
