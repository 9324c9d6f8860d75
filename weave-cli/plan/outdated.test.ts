/** Plans of changes that some members are too old for. */
import { expect, test } from "vitest";
import { checkOutdated } from "../../api/feature-level.ts";
import { dryRunStatus, withOutdated } from "./effect.ts";
import { type Effect, effectLines } from "./plan-text.ts";

const hosts = [
  { name: "h1", state: "admin", featureLevel: 2 },
  { name: "h2", state: "member", featureLevel: 1 },
  { name: "h3", state: "removed", featureLevel: 1 },
];
const empty = { denied: [], allowed: [], stillDenied: [], unknown: [], unchecked: [], hosts: [], recorded: 0 };

test.each([
  ["policy/shop/db", "its containers in namespace shop"],
  ["cluster-policy/all", "its containers"],
  ["the confinement of h4", "that host"],
])("a plan for %s is refused, or says what outdated hosts will block", (what, scope) => {
  const needs = [{ what, level: 2 }];
  expect(() => checkOutdated(needs, hosts, false)).toThrow("h2 is running an older version");
  const effect = withOutdated(empty as Effect, checkOutdated(needs, hosts, true));
  for (const isDryRun of [true, false])
    expect(effectLines(effect, isDryRun).at(-1)).toContain(
      `! h2 cannot read ${what} and will block all traffic for ${scope} until upgraded`,
    );
  expect([dryRunStatus(empty as Effect), dryRunStatus(effect)]).toEqual([0, 6]);
});
