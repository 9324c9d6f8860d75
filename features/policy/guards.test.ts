/** The proxy guard and the group guard, with real packets. Needs root. */
import { expect, test } from "vitest";
import { guardSetUps } from "./testing/guard-trials.ts";

test.each(guardSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
