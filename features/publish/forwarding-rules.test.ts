/** The rules of the publishing host, with real packets. Needs root. */
import { expect, test } from "vitest";
import { forwardingSetUps } from "./testing/forwarding-trials.ts";

test.each(forwardingSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
