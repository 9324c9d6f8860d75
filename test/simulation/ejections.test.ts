/** Ejections that random scenarios seldom draw. All rules of the simulator apply, without an excuse. */
import { expect, it } from "vitest";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { generate } from "./generate.ts";
import { type Outcome, play, type Step } from "./scenario.ts";

/** Five hosts, each with a container. */
function outcomeOf(steps: readonly Step[]): Outcome {
  const drawn = generate(1, { hosts: 5, connectionLimit: 0, faults: [], features: false, nats: false });
  const start = drawn.launches.flatMap((_, host): Step[] => [
    { at: 100 * host, launch: host },
    { at: 5_000, work: { kind: "attach", host, container: "c0" } },
  ]);
  const scenario = { ...drawn, steps: [...start, ...steps], healAt: 60_000, settledAt: 90_000 };
  const outcome = play(scenario, { crypto: standInCrypto });
  expect(outcome.violations).toEqual([]);
  expect(outcome.excused).toEqual({});
  return outcome;
}

/** How often an admin took the addresses of a host. */
const takeOversIn = (steps: readonly Step[]) => outcomeOf(steps).eventsByName["space-taken-over"];

it("a host that was ejected while it was down gives no address to a container that asks at its launch", () => {
  const steps: readonly Step[] = [
    { at: 9_000, fault: { kind: "partition", groups: [[0, 1, 2, 3], [4]], forMs: 2_000 } },
    { at: 9_999, work: { kind: "eject", host: 4, releaseSeconds: 86_400 } },
    { at: 10_000, fault: { kind: "kill", host: 4, forMs: 10_000 } },
    { at: 20_001, work: { kind: "attach", host: 4, container: "c1" } },
  ];
  expect(outcomeOf(steps)).toMatchObject({ answered: 5, refused: 1 });
});

it("the addresses of three lost hosts return to the two that are left", () => {
  const steps = [2, 3, 4].flatMap((host): Step[] => [
    { at: 10_000, fault: { kind: "kill", host, forMs: 50_000 } },
    { at: 9_999, work: { kind: "eject", host, releaseSeconds: 0 } },
  ]);
  expect(takeOversIn(steps)).toBe(3);
});

it("only one of two separated admins takes the addresses of an ejected host", () => {
  const steps: readonly Step[] = [
    { at: 8_000, work: { kind: "recover", host: 1, dismisses: false } },
    { at: 10_000, work: { kind: "eject", host: 4, releaseSeconds: 35 } },
    { at: 12_000, fault: { kind: "partition", groups: [[0], [1, 2, 3]], forMs: 48_000 } },
  ];
  expect(takeOversIn(steps)).toBe(1);
});
