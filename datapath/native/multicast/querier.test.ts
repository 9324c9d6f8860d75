/** When the querier (querier.h) ends a membership after a leave. */
import { expect, test } from "vitest";
import { loadHooks } from "../../testing/hooks.ts";

const addon = loadHooks() as { followGroup(reports: readonly number[]): number[] };

const leave = (atMs: number) => [atMs, 1];
const report = (atMs: number) => [atMs, 0];
const endMs = (...reports: readonly number[][]) => addon.followGroup(reports.flat())[0];

test("a membership ends 2.5 s after the last listener left", () => {
  expect(endMs(leave(5_000))).toBe(7_500);
  expect(endMs(leave(5_000), report(5_500), leave(9_000))).toBe(11_500);
});

test("an answer to either query after a leave keeps the membership", () => {
  expect(endMs(leave(5_000), report(5_500))).toBeUndefined();
  expect(endMs(leave(5_000), report(6_500))).toBeUndefined();
});
