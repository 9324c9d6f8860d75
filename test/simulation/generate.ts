/**
 * Random scenarios: a seed decides how many hosts there are, which hosts they dial, which faults strike when, and what
 * users do. Each seed is given one pair of kinds of fault, one after another, and more kinds at random; so all pairs
 * meet, whichever seeds are played, and the rest is chance. `draw-occasional.ts` adds the kinds that only some scenarios have.
 */
import { type Cidr, parseCidr } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import { type Random, randomBelow, randomFraction, seededRandom, shuffled } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { between, chance, pick } from "./draw.ts";
import { drawFault } from "./draw-fault.ts";
import { withMembers } from "./draw-members.ts";
import { withNats } from "./draw-nats.ts";
import { withOccasionalFaults } from "./draw-occasional.ts";
import { Presence } from "./draw-presence.ts";
import { withTightRange } from "./draw-tight.ts";
import { drawOperators, drawWork, drawWorkAround, drawWorkOfClone } from "./draw-work.ts";
import { type BasicFault, basicKinds, type FaultKind } from "./faults.ts";
import { withFeatures } from "./features/draw.ts";
import type { LaunchOptions } from "./host-deps.ts";
import type { Scenario, Step } from "./scenario.ts";
import { syncedShare } from "./strike.ts";

export const hostsMin = 2;
export const hostsMax = 30;
/** A server and two homes; or two admins and a member. */
const hostsForAllKinds = 3;
const launchWithinMs: Millis = 4_000;
const faultsFromMs: Millis = 1_000;
const healAtMs: Millis = 16_000;
const settleMs: Millis = 30_000;
const worksPerHost = 8;
const ranges = ["10.32.0.0/12", "10.32.0.0/16", "10.40.4.0/22", "10.50.7.0/24"];
const restartWindowsMs: readonly Millis[] = [3_000, 6_000, 12_000];
/** Kinds beyond the seed's pair, and how often a kind strikes. */
const furtherKinds = { least: 2, most: 5 };
const strikesMax = 2;
const wishedStrikes = 3;
/** Draws of one fault until it is one that strikes. */
const strikeDraws = 12;
/** Connections of a host at most, in a share of the scenarios that have more hosts than that. */
const limits = { share: 0.7, least: 3, most: 6 };
/** The share of the scenarios with a limit in which only one host has it. */
const oneLimitShare = 0.3;
/** Sizes: so many of a thousand scenarios. Most faults need few hosts, and a seed of thirty costs as much as fifty of three. */
const sizes: readonly (readonly [share: number, from: number, to: number])[] = [
  [570, hostsMin, 3],
  [345, 4, 5],
  [70, 6, 8],
  [11, 9, 14],
  [3, 15, 26],
  [1, 27, hostsMax],
];

type BasicKind = BasicFault["kind"];

/** Every two different kinds, once. */
const pairsOfKinds = basicKinds.flatMap((kind, at) => basicKinds.slice(at + 1).map((other) => [kind, other] as const));

export interface Wished {
  readonly hosts?: number | undefined;
  readonly features?: boolean | undefined;
  /** These kinds only, up to `wishedStrikes` times each. */
  readonly faults?: readonly FaultKind[] | undefined;
}

/** Draws a scenario; the same one for the same arguments. */
export function generate(seed: number, { hosts, faults, features }: Wished = {}): Scenario {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1) ^ (hosts ?? 0));
  const size = hosts ?? Math.max(drawSize(random), (faults ?? []).every(isBasic) ? hostsMin : hostsForAllKinds);
  assert(size >= hostsMin, "a mesh has two hosts at least");
  const launches = drawLaunches(random, size, drawConnectionLimits(seed, size));
  const steps: Step[] = launches.map((_, launch) => ({ at: randomBelow(random, launchWithinMs), launch }));
  const spares: LaunchOptions[] = [];
  const presence = new Presence(
    steps.map(({ at }) => at),
    healAtMs,
  );
  const wished = faults?.filter(isBasic).flatMap((kind) => Array.from({ length: wishedStrikes }, () => kind));
  for (const kind of wished ?? drawKinds(random, seed, size)) {
    const { at, fault } = drawStrike(random, kind, size, size + spares.length, presence);
    presence.add(fault, at);
    if (kind === "clone") spares.push(spareLike(launches[0] as LaunchOptions));
    steps.push({ at, fault });
    if (fault.kind === "clone") steps.push(...drawWorkOfClone(random, fault, at));
    if (fault.kind === "kill") steps.push(...drawWorkAround(random, fault, at));
    if (fault.kind === "torn-write" || fault.kind === "lost-sync") {
      steps.push(...drawWorkAround(random, fault, at + fault.slowMs * syncedShare));
    }
  }
  const { range } = launches[0] as LaunchOptions;
  for (let i = 0; i < worksPerHost * size; i++) {
    steps.push({ at: randomBelow(random, healAtMs + settleMs / 2), work: drawWork(random, size, range) });
  }
  const named = launches.map(({ targets }) => targets);
  steps.push(...drawOperators(seededRandom(Math.imul(seed, 0xc2b2ae35) ^ size), named, healAtMs));
  const drawn = {
    seed,
    launches: [...launches, ...spares],
    steps,
    healAt: healAtMs,
    settledAt: healAtMs + settleMs,
  };
  const scenario = features === true ? drawn : withTightRange(drawn);
  return withOccasionalFaults(withFeatures(withNats(withMembers(scenario), faults), features), faults);
}

function isBasic(kind: FaultKind): kind is BasicKind {
  return basicKinds.some((basic) => basic === kind);
}

function drawSize(random: Random): number {
  let drawn = randomBelow(random, 1_000);
  for (const [share, from, to] of sizes) {
    if (drawn < share) return between(random, from, to);
    drawn -= share;
  }
  return hostsMax;
}

/** The seed's pair, others, and some of them twice. */
function drawKinds(random: Random, seed: number, hosts: number): readonly BasicKind[] {
  const pair = pairsOfKinds[seed % pairsOfKinds.length] as readonly [BasicKind, BasicKind];
  const others = shuffled(random, basicKinds).slice(0, between(random, furtherKinds.least, furtherKinds.most));
  const kinds = [...new Set([...pair, ...others])].filter((kind) => mayStrike(kind, hosts));
  return kinds.flatMap((kind) => Array.from({ length: between(random, 1, strikesMax) }, () => kind));
}

/** One that finds its host up, if a few draws find one. */
function drawStrike(
  random: Random,
  kind: BasicKind,
  hosts: number,
  spare: number,
  presence: Presence,
): { readonly at: Millis; readonly fault: BasicFault } {
  for (let left = strikeDraws; ; left--) {
    const at = drawMoment(random, kind);
    const fault = drawFault(random, kind, hosts, spare);
    if (left === 1 || presence.hasRoom(fault, at)) return { at, fault };
  }
}

/** The first two hosts stay, because the others dial them. */
function mayStrike(kind: FaultKind, hosts: number): boolean {
  return kind !== "remove" || hosts >= 3;
}

/** Late enough that there is something to strike; a removal early enough that a new host can follow. */
function drawMoment(random: Random, kind: FaultKind): Millis {
  if (kind === "remove") return between(random, 5_000, 8_000);
  return faultsFromMs + (healAtMs - faultsFromMs - 2_000) * randomFraction(random);
}

/** Returns each host's limit. Uses its own random stream, so that the rest of the scenario does not change. */
function drawConnectionLimits(seed: number, hosts: number): readonly number[] {
  const random = seededRandom(Math.imul(seed, 0x85ebca6b) ^ hosts);
  const most = Math.min(limits.most, hosts - 2);
  const limit = most >= limits.least && chance(random, limits.share) ? between(random, limits.least, most) : 0;
  const only = chance(random, oneLimitShare) ? randomBelow(random, hosts) : undefined;
  return Array.from({ length: hosts }, (_, index) => (only === undefined || index === only ? limit : 0));
}

function drawLaunches(random: Random, hosts: number, connectionLimits: readonly number[]): readonly LaunchOptions[] {
  const range = parseCidr(pick(random, ranges)) as Cidr;
  const restartWindowMs = pick(random, restartWindowsMs);
  const shape = pick(random, ["first", "earlier", "all"] as const);
  return connectionLimits.map((connectionLimit, index) => ({
    range,
    restartWindowMs,
    discovery: true,
    connectionLimit,
    targets: drawTargets(random, shape, index, hosts),
  }));
}

/** When the host dials no other: use the first host, because otherwise the clone would never meet another host. */
function spareLike(launch: LaunchOptions): LaunchOptions {
  return { ...launch, targets: launch.targets.length > 0 ? launch.targets : ["h1"], spare: true };
}

/** Every host reaches every other over these, whatever the shape. */
function drawTargets(random: Random, shape: "first" | "earlier" | "all", index: number, hosts: number): string[] {
  const all = Array.from({ length: hosts }, (_, other) => `h${other + 1}`).filter((_, other) => other !== index);
  if (shape === "all") return all;
  if (shape === "first") return index === 0 ? ["h2"] : ["h1"];
  return index === 0 ? [] : shuffled(random, all.slice(0, index)).slice(0, 2);
}
