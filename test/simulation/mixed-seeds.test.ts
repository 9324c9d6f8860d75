/** Scenarios as the seeds draw them, of any size, with or without features. `simulation.test.ts` plays selected kinds. */
import { describe, it } from "vitest";
import { expectNoViolation, inBatches, isFull, jobsOf } from "./expect-seeds.ts";

const mixedSeeds = isFull ? 2_000 : 60;

describe("a simulated mesh keeps every rule", { timeout: 6_000_000 }, () => {
  it.each(inBatches(jobsOf(mixedSeeds)))("in mixed scenarios, from seed $firstSeed", async ({ jobs }) => {
    console.log((await expectNoViolation(jobs)).text());
  });

  it("with 9 to 20 hosts, which few seeds draw", async () => {
    const sizes = [9, 10, 12, 14, 16, 20];
    await expectNoViolation(jobsOf(sizes.length).map((job, at) => ({ ...job, hosts: sizes[at] })));
  });
});
