/** Draws a scenario in which a confined host makes every move of `moves.ts`, in an order that depends on the seed. */
import { seededRandom, shuffled } from "../../../base/random.ts";
import { alike, scenarioOf } from "../by-hand.ts";
import type { Scenario, Step } from "../scenario.ts";
import { controlMoves, floodMoves, gossipMoves, largeMoves, siegeMoves } from "./moves.ts";
import { attackBeginsAt } from "./stage.ts";

/** Any eight seeds in a row have all settings. */
export function drawInterference(seed: number): Scenario {
  const random = seededRandom(seed);
  const interference = { isFormerAdmin: (seed & 1) !== 0, usesDefaultNetwork: (seed & 2) === 0 };
  // Without discovery, h3 and h4 have no connection, and learn each other's address from their neighbours' records.
  const hosts =
    (seed & 4) === 0
      ? alike(4)
      : [...alike(2, { discovery: false }), ...alike(2, { discovery: false, targets: ["h1", "h2"] })];
  const steps: Step[] = [];
  let at = attackBeginsAt;
  const add = (names: Iterable<string>, pauseMs: number) => {
    for (const move of shuffled(random, [...names])) {
      steps.push({ at, move });
      at += pauseMs;
    }
  };
  // Small moves come twice, so that each can build on any other. Those that use up the attacker's budgets come last.
  add(gossipMoves.keys(), 200);
  add(gossipMoves.keys(), 200);
  // A host has only one topology record, so each lie about its links needs a turn of its own.
  add(
    Array.from({ length: 8 }, () => "mesh.TopologyDelta"),
    1_000,
  );
  // Large values need many addresses, and the attacker may have given its own away by now.
  add(
    Array.from({ length: 10 }, () => "ipam.Message spaceRequest"),
    1_000,
  );
  add(largeMoves.keys(), 1_000);
  add(controlMoves.keys(), 1_000);
  add(
    shuffled(random, [...floodMoves.keys()]).filter((_, index) => index < 4),
    1_000,
  );
  add(
    [...siegeMoves.keys()].filter((_, index) => index === seed % siegeMoves.size),
    1_000,
  );
  return { ...scenarioOf({ hosts, healAt: at }, []), seed, interference, steps };
}
