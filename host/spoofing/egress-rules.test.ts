/** The rules for egress interfaces and held ports, with real packets. Needs root. */
import { expect, test } from "vitest";
import { egressSetUps } from "../testing/egress-trials.ts";

test.each(egressSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
