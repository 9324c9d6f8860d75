/** The rules of the publishing host and of the published container, with real packets. Needs root. */
import { expect, test } from "vitest";
import { forwardingSetUps } from "./testing/forwarding-trials.ts";
import { returnSetUps } from "./testing/return-trials.ts";

test.each(forwardingSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});

test.each(returnSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
