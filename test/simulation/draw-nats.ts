/**
 * Homes behind NATs, in a part of the small scenarios: the first one or two hosts are public, and all others dial only these.
 * `homes-checker.ts` switches the public hosts off in the end.
 */
import { seededRandom } from "../../base/random.ts";
import { between, chance, pick } from "./draw.ts";
import type { FaultKind } from "./faults.ts";
import type { LaunchOptions } from "./host-deps.ts";
import type { NatKind } from "./nat.ts";
import type { Scenario, Step } from "./scenario.ts";

/** The share of scenarios with NATs, among those that have one of these sizes and no connection limit. */
const share = 0.4;
const sizes = { least: 3, most: 8 };
const natKinds: readonly NatKind[] = ["cone", "restricted", "restricted", "port-restricted", "port-restricted"];
/** These strike only homes. */
const kindsOfHomes: readonly FaultKind[] = ["symmetric-nat", "new-ports", "shared-home"];

/** Uses its own random stream, so that other scenarios do not change. `wished`: the only kinds of fault to draw. */
export function withNats(scenario: Scenario, wished: readonly FaultKind[] = []): Scenario {
  const hosts = scenario.launches.filter(({ spare }) => !spare).length;
  const random = seededRandom(Math.imul(scenario.seed, 0x7feb352d) ^ hosts);
  const isLimited = scenario.launches.some(({ connectionLimit }) => connectionLimit > 0);
  const isDrawn = chance(random, share) && hosts <= sizes.most && !isLimited;
  if (hosts < sizes.least || !(isDrawn || wished.some((kind) => kindsOfHomes.includes(kind)))) return scenario;
  const all = Array.from({ length: hosts }, (_, index) => index);
  const publics = all.slice(0, hosts > sizes.least && chance(random, 0.3) ? 2 : 1);
  const homes = all.slice(publics.length);
  const launches = scenario.launches.map(
    (launch, index): LaunchOptions => ({
      ...launch,
      connectionLimit: 0,
      targets: publics.flatMap((other) => (other === index ? [] : `h${other + 1}`)),
      nat: homes.includes(index) ? pick(random, natKinds) : undefined,
    }),
  );
  // Two homes stay, so that there is a pair to check.
  const steps = scenario.steps.filter((step) => !homes.slice(0, 2).some((home) => removes(step, home)));
  if (chance(random, 0.5)) {
    const [at, forMs] = [between(random, 4_000, scenario.healAt), between(random, 2_000, 40_000)];
    steps.push({ at, fault: { kind: "partition", groups: [publics, homes], forMs } });
  }
  return { ...scenario, launches, steps };
}

function removes(step: Step, host: number): boolean {
  if ("fault" in step) return step.fault.kind === "remove" && step.fault.host === host;
  return "work" in step && step.work.kind === "eject" && step.work.host === host;
}
