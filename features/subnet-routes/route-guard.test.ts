/** The rules of announced routes, with real packets. Needs root. */
import { expect, test } from "vitest";
import { routeSetUps } from "./testing/route-trials.ts";

test.each(routeSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
