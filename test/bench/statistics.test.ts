/** Medians and ratios of rounds. */
import { expect, test } from "vitest";
import { quantileOf, ratioOf, summaryOf } from "./statistics.ts";

test("the median of an odd and of an even number of runs, and of none", () => {
  expect(summaryOf([3, 1, 100])).toEqual({ median: 3, min: 1, max: 100, runs: 3 });
  expect(summaryOf([4, 2])).toEqual({ median: 3, min: 2, max: 4, runs: 2 });
  expect(summaryOf([Number.NaN])).toBeUndefined();
});

test("a ratio is the median of the rounds' ratios, and rounds that lack one of both do not count", () => {
  expect(ratioOf([10, 20, undefined, 9], [10, 10, 10, 3])).toBe(2);
  expect(ratioOf([1], [0])).toBeUndefined();
});

test("a quantile is a value that was measured", () => {
  const values = Array.from({ length: 200 }, (_, i) => 200 - i);
  expect([0, 0.5, 0.99, 1].map((part) => quantileOf(values, part))).toEqual([1, 101, 199, 200]);
  expect(quantileOf([], 0.5)).toBeUndefined();
});
