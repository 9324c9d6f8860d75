/** The product passes each story. In `--full`, each mutant of it must fail one, which shows that the rules can fail. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { expect, test } from "vitest";
import { played } from "./by-hand.ts";
import { mutants, mutated } from "./mutants.ts";
import { stories } from "./stories.ts";

test.each(Object.entries(stories))("the mesh keeps every rule through %s", async (_, story) => {
  expect((await played(story)).violations).toEqual([]);
});

test("each mutant has its line in the product", () => {
  for (const mutant of mutants) mutated(mutant, readFileSync(new URL(`../../${mutant.file}`, import.meta.url), "utf8"));
});

test.runIf(process.env["WEAVE_TEST_FULL"] === "1").each(mutants)("a rule notices that $name", async (mutant) => {
  const worker = new Worker(new URL("mutant-worker.ts", import.meta.url), { workerData: mutant });
  const [violations] = (await once(worker, "message")) as [string[]];
  expect(violations.join("\n")).toContain(mutant.violation);
});
