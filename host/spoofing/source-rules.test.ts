/** The source check, with real packets. Needs root. */
import { expect, test } from "vitest";
import { droppedFor } from "../testing/dropped.ts";
import { trials } from "../testing/packet-bench.ts";
import { sourceSetUp } from "../testing/source-trials.ts";

const setUps = [0, 1, 2].flatMap((rpFilter) => [sourceSetUp(rpFilter, true), sourceSetUp(rpFilter, false)]);

test.each(setUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});

test("a container that calls a host without an address is not counted as a forger", async () => {
  await using bench = await sourceSetUp(2, true).open();
  const call = { from: "vethweplworker", source: "10.39.0.2", target: "192.168.5.2" };
  expect(await bench.failures(trials("a call", call, "dropped"))).toEqual([]);
  expect(await droppedFor("not_exposed", bench.host.path)).toBe(1);
  expect(await droppedFor("forged_source", bench.host.path)).toBe(0);
});
