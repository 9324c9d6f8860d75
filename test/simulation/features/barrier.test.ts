/** The barrier under continuous changes. `barrier-checker.ts` judges each call, and `mutants.ts` has early returns. */
import { expect, test } from "vitest";
import { played } from "../by-hand.ts";
import { stories } from "../stories.ts";

test("the barrier returns while changes continue, and is idle when they have stopped", async () => {
  const { violations, eventsByName } = await played(stories["a policy that keeps changing"]);
  expect(violations).toEqual([]);
  expect(Object.keys(eventsByName)).toEqual(expect.arrayContaining(["barrier returned busy", "barrier returned idle"]));
});
