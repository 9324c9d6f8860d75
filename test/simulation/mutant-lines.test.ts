/** Each mutant quotes a piece of the product. This file is quick, so that `npm test` notices a change to such a piece. */
import { readFileSync } from "node:fs";
import { test } from "vitest";
import { mutants, mutated } from "./mutants.ts";

test("each mutant has its line in the product", () => {
  for (const mutant of mutants) mutated(mutant, readFileSync(new URL(`../../${mutant.file}`, import.meta.url), "utf8"));
});
