/** Copies of a host's store at moments that random scenarios seldom draw, and which violations are excused. */
import { expect, it } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { LaunchOptions } from "./host-deps.ts";
import { type Outcome, play, type Step } from "./scenario.ts";

/** Two hosts with 15 usable addresses each, of which h2 uses one, and a spare machine. */
function outcomeOf(steps: readonly Step[]): Outcome {
  const launch: LaunchOptions = {
    range: parseCidr("10.60.0.0/27") as Cidr,
    restartWindowMs: 3_000,
    discovery: true,
    connectionLimit: 0,
    targets: ["h1", "h2"],
  };
  const launches: readonly LaunchOptions[] = [launch, launch, { ...launch, spare: true }];
  const start = [0, 1].map((host): Step => ({ at: 0, launch: host }));
  // h2 gets half of the range with its first container.
  const share: Step = { at: 1_000, work: { kind: "attach", host: 1, container: "c0" } };
  const scenario = { seed: 1, launches, steps: [...start, share, ...steps], healAt: 30_000, settledAt: 55_000 };
  return play(scenario, { crypto: standInCrypto });
}

function attaches(at: number, host: number, count: number): readonly Step[] {
  return Array.from({ length: count }, (_, i) => ({ at, work: { kind: "attach", host, container: `c${i}` } }));
}

// h1 receives the same with and without the clone, and must assign addresses without it. So no protocol can do better.
it("a host that is cloned while it checks its store owns what the clone gave away, until it is connected again", () => {
  const outcome = outcomeOf([
    { at: 5_000, fault: { kind: "partition", groups: [[0], [1, 2]], forMs: 20_000 } },
    { at: 5_000, fault: { kind: "kill", host: 0, forMs: 1_000 } },
    { at: 7_000, fault: { kind: "clone", host: 0, onto: 2, forMs: 7_000 } },
    ...attaches(12_000, 1, 16),
  ]);
  expect(outcome).toMatchObject({ violations: [], answered: 17 });
  expect(outcome.eventsByName).toMatchObject({ "space-donated": 2, "store-unconfirmed": 1, "own-space-lost": 1 });
});

it("a restored host gives no address again while the host that has it is out of reach", () => {
  const launch = {
    range: parseCidr("10.32.0.0/12") as Cidr,
    restartWindowMs: 6_000,
    discovery: true,
    connectionLimit: 0,
  };
  const steps: readonly Step[] = [
    { at: 0, launch: 0 },
    { at: 500, launch: 1 },
    ...attaches(1_000, 0, 1),
    { at: 3_000, fault: { kind: "snapshot", host: 0, containers: "found", afterMs: 4_000, forMs: 500 } },
    ...attaches(4_000, 1, 1),
    { at: 6_000, fault: { kind: "partition", groups: [[1], [0, 2]], forMs: 30_000 } },
    { at: 9_000, launch: 2 },
    ...attaches(25_000, 2, 1),
  ];
  const launches = [[], ["h1"], ["h1"]].map((targets) => ({ ...launch, targets }));
  const outcome = play({ seed: 1, launches, steps, healAt: 36_000, settledAt: 66_000 }, { crypto: standInCrypto });
  expect(outcome).toMatchObject({ violations: [], answered: 3 });
  expect(Object.keys(outcome.excused)).toEqual(["restore: two owners"]);
});

it("a host that is restored while it checks its store lets its own addresses rest, and no others", () => {
  const restored: readonly Step[] = [
    { at: 5_000, fault: { kind: "snapshot", host: 0, containers: "gone", afterMs: 3_000, forMs: 1_000 } },
    ...attaches(6_000, 0, 1),
    { at: 7_000, fault: { kind: "kill", host: 0, forMs: 999 } },
  ];
  expect(outcomeOf([...restored, ...attaches(20_000, 0, 2)])).toMatchObject({ violations: [], refused: 0 });
  expect(outcomeOf([...restored, ...attaches(20_000, 0, 15)])).toMatchObject({ violations: [], refused: 1 });
});
