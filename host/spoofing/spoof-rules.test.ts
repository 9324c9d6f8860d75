/** The anti-spoofing rules, with real packets. Needs root. */
import { expect, test } from "vitest";
import { spoofSetUps } from "../testing/spoof-trials.ts";

test.each(spoofSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
