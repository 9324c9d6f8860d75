/** Meshes and scenarios that a test writes down, instead of drawing them from a seed. */
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { LaunchOptions } from "./host-deps.ts";
import { inOwnTask } from "./promises.ts";
import { type Outcome, play, type Scenario, type Step } from "./scenario.ts";
import { World } from "./world.ts";

/** For each host, its differences from a public host that dials h1. */
type Hosts = readonly Partial<LaunchOptions>[];

export const range = parseCidr("10.32.0.0/16") as Cidr;
/** 15 usable addresses for each of two hosts. */
export const tinyRange = parseCidr("10.60.0.0/27") as Cidr;

export function alike(count: number, host: Partial<LaunchOptions> = {}): Hosts {
  return Array.from({ length: count }, () => host);
}

function launchesOf(hosts: Hosts): readonly LaunchOptions[] {
  const usual = { range, restartWindowMs: 6_000, discovery: true, connectionLimit: 0 };
  return hosts.map((host, index) => ({ ...usual, targets: index === 0 ? [] : ["h1"], ...host }));
}

/** No host runs yet. */
export function worldOf(hosts: Hosts, seed = 1, crypto = standInCrypto): World {
  return new World({ seed, crypto, launches: launchesOf(hosts) });
}

/** All hosts were launched `ms` ago. */
export function runningFor(ms: Millis, hosts: Hosts, seed = 1): World {
  const world = worldOf(hosts, seed);
  for (const host of world.hosts) world.launch(host);
  world.run(ms);
  return world;
}

/** The hosts launch 100 ms apart, except for spares and those that a step launches. */
export function scenarioOf(
  { hosts, features = false, healAt }: { hosts: Hosts; features?: boolean; healAt: Millis },
  steps: readonly Step[],
): Scenario {
  const late = steps.flatMap((step) => ("launch" in step ? [step.launch] : []));
  const start = hosts.flatMap(({ spare }, launch) =>
    spare || late.includes(launch) ? [] : { at: 100 * launch, launch },
  );
  const launches = launchesOf(hosts);
  return { seed: 1, launches, features, steps: [...start, ...steps], healAt, settledAt: healAt + 30_000 };
}

/** `log` gets every event of every router as a line. */
export function played(scenario: Scenario, log?: (line: string) => void): Promise<Outcome> {
  return inOwnTask(() => play(scenario, { crypto: standInCrypto, log }));
}

/** Containers named `${prefix}0` and so on ask for addresses. */
export function attaches(at: Millis, host: number, count: number, prefix = "c"): readonly Step[] {
  return Array.from({ length: count }, (_, i) => ({ at, work: { kind: "attach", host, container: `${prefix}${i}` } }));
}
