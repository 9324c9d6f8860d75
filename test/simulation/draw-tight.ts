/**
 * A range with hardly more addresses than containers, in a part of the scenarios: space is asked of others all the time
 * and moves in small pieces, a host may get only addresses that another just freed, and now and then nothing is left.
 */
import { type Cidr, parseCidr } from "../../base/address.ts";
import { seededRandom } from "../../base/random.ts";
import { between, chance } from "./draw.ts";
import { drawWork } from "./draw-work.ts";
import type { Scenario, Step } from "./scenario.ts";

const share = 0.12;
/** So many hosts, that the range is one of a few dozen addresses. */
const hostsMax = 8;
const addressesPerHost = 7;
const containersPerHost = 9;
/** More than in other ranges. */
const worksPerHost = 16;

/** Uses its own random stream, so that other scenarios do not change. */
export function withTightRange(scenario: Scenario): Scenario {
  const hosts = scenario.launches.filter(({ spare }) => !spare).length;
  const random = seededRandom(Math.imul(scenario.seed, 0x27d4eb2f) ^ hosts);
  if (hosts > hostsMax || !chance(random, share)) return scenario;
  const range = parseCidr(`10.60.0.0/${32 - Math.ceil(Math.log2(addressesPerHost * hosts + 2))}`) as Cidr;
  const kept = scenario.steps.filter((step) => !("work" in step) || step.work.kind !== "claim");
  const works = Array.from({ length: worksPerHost * hosts }, (): Step => {
    const at = between(random, 0, (scenario.healAt + scenario.settledAt) / 2);
    return { at, work: drawWork(random, hosts, range, containersPerHost) };
  });
  return {
    ...scenario,
    launches: scenario.launches.map((launch) => ({ ...launch, range })),
    steps: [...kept, ...works],
  };
}
