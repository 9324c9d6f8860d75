/** Random histories of a mesh break no rule (rules.ts). More seeds: `node test/members/play.ts 1 10000`. */
import { expect, test } from "vitest";
import { playSeed } from "./rules.ts";

test("after any history hosts agree, ejected ones stay out, and members stay in", () => {
  for (let seed = 1; seed <= 25; seed++) expect(playSeed(seed), `seed ${seed}`).toEqual([]);
});

test("a token for one host stays used when its issuer's disk is restored", () => {
  expect(playSeed(28_676)).toEqual([]);
});
