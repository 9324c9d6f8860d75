/** Random histories of membership break no rule (rules.ts). More seeds: `node test/members/play.ts 1 10000`. */
import { expect, test } from "vitest";
import { playSeed } from "./rules.ts";

const seeds = process.env["WEAVE_TEST_FULL"] === "1" ? 2_000 : 25;

test(`after ${seeds} histories hosts agree, and ejections, confinements and tokens hold`, {
  timeout: 3_000_000,
}, () => {
  for (let seed = 1; seed <= seeds; seed++) expect(playSeed(seed), `node test/members/play.ts ${seed}`).toEqual([]);
});
