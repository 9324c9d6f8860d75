/**
 * Draws the faults that only a share of the scenarios has: changes of the underlay, long outages, and members with special terms or
 * intentions.
 */
import { type Random, seededRandom } from "../../base/random.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { confinedNetwork, confinedSubnet } from "./confinements.ts";
import { between, chance, pick, some } from "./draw.ts";
import { attacks, type Fault, type FaultKind } from "./faults.ts";
import type { LaunchOptions } from "./host-deps.ts";
import { outageMs } from "./outage.ts";
import { hostsOf, type Scenario, type Step } from "./scenario.ts";

/** Returns the steps to add. None: the scenario has no host for this kind. */
type Draw = (random: Random, scenario: Scenario) => readonly Step[];

/** The share of the scenarios for which each kind is drawn, among those that have a host for it. */
const kinds: readonly (readonly [kind: FaultKind, share: number, draw: Draw])[] = [
  ["symmetric-nat", 0.45, (random, scenario) => atHomes(random, scenario, "symmetric-nat")],
  ["new-ports", 0.4, (random, scenario) => atHomes(random, scenario, "new-ports")],
  ["shared-home", 0.4, drawSharedHome],
  ["new-address", 0.15, drawNewAddresses],
  ["udp-blocked", 0.15, drawBlockedUdp],
  ["confine", 0.2, drawConfinement],
  ["cluster", 0.2, drawClusters],
  ["hostile", 0.2, drawAttacks],
  ["outage", 0.12, drawOutage],
];

/** Well below and well above the day for which the addresses of an ejected host are reserved. */
const outageHours = [2, 9, 40, 24 * 30];
/** The first two hosts may be admins, which have all rights. */
const firstOrdinaryHost = 2;

/** Each kind has its own random stream, so that the rest of the scenario does not change. `wished`: these kinds only. */
export function withOccasionalFaults(scenario: Scenario, wished: readonly FaultKind[] | undefined): Scenario {
  let drawn = scenario;
  for (const [index, [kind, share, draw]] of kinds.entries()) {
    const random = seededRandom(Math.imul(scenario.seed, 0x846ca68b) ^ Math.imul(index + 1, 0x2c1b3c6d));
    if (wished ? wished.includes(kind) : chance(random, share)) drawn = withSteps(drawn, draw(random, drawn));
  }
  return drawn;
}

/** The healing waits for the end of an outage. */
function withSteps(scenario: Scenario, added: readonly Step[]): Scenario {
  const ends = added.flatMap((step) => ("fault" in step && step.fault.kind === "outage" ? step.at + outageMs : []));
  const healAt = Math.max(scenario.healAt, ...ends);
  const settledAt = scenario.settledAt + healAt - scenario.healAt;
  return { ...scenario, healAt, settledAt, steps: [...scenario.steps, ...added] };
}

/** Now and then before any host has launched. */
function timed(random: Random, { healAt }: Scenario, fault: Fault): Step {
  return { at: chance(random, 0.25) ? 0 : between(random, 1_000, healAt), fault };
}

function someOf(random: Random, hosts: readonly number[], most: number): readonly number[] {
  return some(random, hosts.length, between(random, 1, most)).map((index) => hosts[index] as number);
}

function allHosts(scenario: Scenario): readonly number[] {
  return Array.from({ length: hostsOf(scenario) }, (_, index) => index);
}

function homesOf({ launches }: Scenario): readonly number[] {
  return launches.flatMap(({ nat }, index) => (nat ? index : []));
}

function atHomes(random: Random, scenario: Scenario, kind: "symmetric-nat" | "new-ports"): readonly Step[] {
  return someOf(random, homesOf(scenario), 2).map((host) => timed(random, scenario, { kind, host }));
}

function drawSharedHome(random: Random, scenario: Scenario): readonly Step[] {
  const homes = homesOf(scenario);
  const [host, housemate] = some(random, homes.length, 2).map((index) => homes[index]);
  if (host === undefined || housemate === undefined) return [];
  return [timed(random, scenario, { kind: "shared-home", host, housemate })];
}

function drawNewAddresses(random: Random, scenario: Scenario): readonly Step[] {
  return someOf(random, allHosts(scenario), 3).map((host) => ({
    at: between(random, 2_000, scenario.healAt),
    fault: { kind: "new-address", host },
  }));
}

function drawBlockedUdp(random: Random, scenario: Scenario): readonly Step[] {
  return someOf(random, allHosts(scenario), 2).map((host) => {
    const step = timed(random, scenario, { kind: "udp-blocked", host });
    if (chance(random, 0.5)) return step;
    return { ...step, fault: { kind: "udp-blocked", host, forMs: between(random, 0, scenario.healAt - step.at) } };
  });
}

/** The rules of the features know no confined hosts, so with features a confinement ends with the faults. */
function drawConfinement(random: Random, scenario: Scenario): readonly Step[] {
  const { healAt, features, launches } = scenario;
  const subnet = confinedSubnet((launches[0] as LaunchOptions).range);
  return someOf(random, allHosts(scenario).slice(firstOrdinaryHost), 2).flatMap((host) => {
    const network = chance(random, 0.75) ? confinedNetwork : defaultNetworkName;
    const at = chance(random, 0.5) ? 0 : between(random, 4_000, healAt - 2_000);
    const end = features || chance(random, 0.25) ? { forMs: between(random, 1_000, healAt - at) } : {};
    const containers = ["r0", "r1", "r2"].map(
      (container): Step => ({ at: between(random, at, healAt), work: { kind: "attach", host, container, subnet } }),
    );
    return [{ at, fault: { kind: "confine", host, network, ...end } }, ...containers];
  });
}

/** Root on one of the nodes may also misuse the cluster's token. */
function drawClusters(random: Random, scenario: Scenario): readonly Step[] {
  const nodes = someOf(random, allHosts(scenario).slice(firstOrdinaryHost), 6);
  const joins = nodes.map((host): Step => {
    return { at: 0, fault: { kind: "cluster", host, cluster: pick(random, ["east", "east", "west"]) } };
  });
  const misuses = nodes.slice(0, 2).map((host): Step => {
    const victim = pick(random, allHosts(scenario).toSpliced(host, 1));
    const at = between(random, 6_000, scenario.healAt);
    return { at, fault: { kind: "hostile", host, victim, attack: "cluster-token" } };
  });
  return [...joins, ...misuses];
}

function drawAttacks(random: Random, scenario: Scenario): readonly Step[] {
  return someOf(random, allHosts(scenario).slice(firstOrdinaryHost), 1).flatMap((host) =>
    Array.from({ length: between(random, 3, 8) }, (): Step => {
      const victim = pick(random, allHosts(scenario).toSpliced(host, 1));
      const at = between(random, 4_000, scenario.healAt - 1_000);
      return { at, fault: { kind: "hostile", host, victim, attack: pick(random, attacks) } };
    }),
  );
}

/** Containers start on both sides meanwhile. */
function drawOutage(random: Random, scenario: Scenario): readonly Step[] {
  const all = allHosts(scenario);
  const [hosts, at] = [someOf(random, all, all.length - 1), between(random, 4_000, scenario.healAt)];
  const containers = all.map(
    (host): Step => ({ at: between(random, at, at + outageMs), work: { kind: "attach", host, container: "o0" } }),
  );
  const fault = { kind: "outage", hosts, isOff: chance(random, 0.5), hours: pick(random, outageHours) } as const;
  return [{ at, fault }, ...containers];
}
