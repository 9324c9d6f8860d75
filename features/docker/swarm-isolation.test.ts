/** The rule that keeps Swarm's containers apart, with real packets. Needs root. */
import { expect, test } from "vitest";
import { swarmSetUp } from "./testing/swarm-trials.ts";

test("packets that differ in one field", async () => {
  await using bench = await swarmSetUp.open();
  expect(await bench.failures(swarmSetUp.trials)).toEqual([]);
});
