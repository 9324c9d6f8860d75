/** The product passes each story. In `--full`, each mutant of it must fail one, which shows that the rules can fail. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, test } from "vitest";
import { played } from "./by-hand.ts";
import { mutants } from "./mutants.ts";
import { stories } from "./stories.ts";

test.each(Object.entries(stories))("the mesh keeps every rule through %s", async (_, story) => {
  expect((await played(story)).violations).toEqual([]);
});

// A mutant may survive several generated attacks, each of which takes seconds.
test.runIf(process.env["WEAVE_TEST_FULL"] === "1").each(mutants)(
  "a rule notices that $name",
  { timeout: 600_000 },
  async (mutant) => {
    const worker = new Worker(new URL("mutant-worker.ts", import.meta.url), { workerData: mutant });
    const [violations] = (await once(worker, "message")) as [string[]];
    expect(violations.join("\n")).toContain(mutant.violation);
  },
);
