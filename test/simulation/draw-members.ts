/**
 * Draws the operator's commands. The first host founds the mesh and the others join with tokens. Among
 * the usual faults the operator ejects hosts, takes ejections back, appoints and dismisses admins, and loses the founder.
 */
import { type Random, seededRandom } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { between, chance, pick, some } from "./draw.ts";
import { drawGroups } from "./draw-fault.ts";
import type { Scenario, Step } from "./scenario.ts";

/** Most hosts have joined by then. */
const commandsFromMs: Millis = 4_000;
/** So long that each side forgets the other, and that the addresses of an ejected host return meanwhile. */
const longPartition = { share: 0.25, ms: 25_000 };
const daySeconds = 86_400;

/** Uses its own random stream, so that the rest of the scenario does not change. */
export function withMembers(scenario: Scenario): Scenario {
  const hosts = scenario.launches.filter(({ spare }) => !spare).length;
  const random = seededRandom(Math.imul(scenario.seed, 0x165667b1) ^ hosts);
  const steps = scenario.steps.map((step) => ("launch" in step && step.launch === 0 ? { ...step, at: 0 } : step));
  steps.push(...drawCommands(random, hosts, scenario.healAt));
  const longerMs = chance(random, longPartition.share) ? longPartition.ms : 0;
  if (longerMs > 0) {
    const at = between(random, commandsFromMs, scenario.healAt);
    steps.push({ at, fault: { kind: "partition", groups: drawGroups(random, hosts), forMs: longerMs } });
  }
  return {
    ...scenario,
    healAt: scenario.healAt + longerMs,
    settledAt: scenario.settledAt + longerMs,
    steps,
  };
}

/** The second host is never ejected or lost, so one host remains on which the operator can recover the mesh. */
function drawCommands(random: Random, hosts: number, until: Millis): readonly Step[] {
  const moment = () => between(random, commandsFromMs, until);
  const steps: Step[] = [];
  // In small meshes often the majority.
  for (const index of some(random, hosts - 2, between(random, 1, 3))) {
    const [host, at] = [index + 2, moment()];
    const releaseSeconds = pick(random, [0, 18, daySeconds, daySeconds]);
    steps.push({ at, work: { kind: "eject", host, releaseSeconds } });
    if (releaseSeconds === daySeconds && chance(random, 0.6))
      steps.push({ at: at + between(random, 100, 8_000), work: { kind: "undo-eject", host } });
  }
  if (chance(random, 0.5))
    steps.push({ at: moment(), work: { kind: "recover", host: 1, dismisses: chance(random, 0.4) } });
  if (chance(random, 0.2)) {
    const afterMs = between(random, 1_000, 8_000);
    steps.push({ at: moment(), fault: { kind: "remove", host: 0, by: 1, afterMs, leaves: false } });
  }
  return steps;
}
