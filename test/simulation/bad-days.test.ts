/**
 * Many faults at once, each followed by quiet. Within 30 s all hosts are connected and reach each other, containers
 * reach each other, rings agree and nothing is left over. The faults: routers that stop together, and hosts without
 * processor time. 6 hosts, and 30 in the full run.
 *
 * A host without processor time is slow, not dead: the others must keep it in their view, and it must keep them.
 */

import { expect, test } from "vitest";
import type { Millis } from "../../base/time.ts";
import { alike, worldOf } from "./by-hand.ts";
import { checkAlways } from "./checkers.ts";
import type { Host } from "./host.ts";
import { checkSettled } from "./settled-checkers.ts";
import { Workload } from "./workload.ts";
import type { World } from "./world.ts";

const isFull = process.env["WEAVE_TEST_FULL"] === "1";
const hosts = isFull ? 30 : 6;
const bootMs: Millis = 15_000;
const convergedMsMax: Millis = 30_000;
/** The time after which bounded leftovers must be forgotten. */
const afterglowMs: Millis = 15_000;
const lookEveryMs: Millis = 100;
const seed = 7;

interface Day {
  readonly world: World;
  /** Lets time pass; `look` is called ten times a second. */
  readonly run: (ms: Millis, look?: () => void) => void;
}

/** A mesh that has settled, with containers that send. */
function dayBegins(restartWindowMs: Millis): Day {
  const world = worldOf(alike(hosts, { restartWindowMs }), seed);
  const { time } = world;
  time.afterEach = () => {
    world.ownership.check();
    if (time.ran % 1_000 === 0) checkAlways(world);
  };
  const run = (ms: Millis, look: () => void = () => {}) => {
    for (const end = time.now + ms; time.now < end; look()) time.runUntil(Math.min(end, time.now + lookEveryMs));
  };
  for (const host of world.hosts) world.launch(host);
  new Workload(world).keepSending(bootMs);
  run(bootMs);
  expect(strangersOf(world)).toEqual([]);
  return { world, run };
}

/** Faults stop. */
function quiet({ world, run }: Day): void {
  world.heal();
  world.runUntil(() => unconnected(world).length === 0, convergedMsMax);
  expect(unconnected(world)).toEqual([]);
  run(afterglowMs);
  checkSettled(world);
  expect(world.violations).toEqual([]);
}

/** For each router the hosts that are missing in its view. */
function strangersOf(world: World, wanted: readonly Host[] = world.runningHosts): readonly string[] {
  return world.runningHosts.flatMap((host) => {
    const peers = host.router?.status().topology?.peers;
    const missing = wanted.filter((other) => peers?.get(other.identity.key)?.reachable !== true);
    return missing.map((other) => `${host.name} does not see ${other.name}`);
  });
}

/** According to the host's own record, which reflects only its own view. */
function isLinked(host: Host, to: Host): boolean {
  const own = host.router?.status().topology?.peers.get(host.identity.key);
  return own?.connections.some(({ peer }) => peer === to.identity.key) === true;
}

function unconnected(world: World): readonly string[] {
  return world.runningHosts.flatMap((host) => {
    const connections = host.router?.status().mesh.connections ?? [];
    const established = connections.filter(({ state }) => state === "established").length;
    return established === world.runningHosts.length - 1 ? [] : [`${host.name} has ${established}`];
  });
}

const thirdOf = (world: World): readonly Host[] => world.hosts.filter(({ index }) => index % 3 === 1);

test("a third of the hosts has hardly any processor time for a minute: they are slow, and not dead", {
  timeout: 300_000,
}, () => {
  const day = dayBegins(12_000);
  const seen = new Set<string>();
  // Near to all of the time that a host has: with more it would fall behind without end.
  const stepMs = 500 / hosts;
  for (const host of thirdOf(day.world)) host.starve(stepMs);
  day.run(60_000, () => {
    for (const one of strangersOf(day.world)) seen.add(one);
  });
  expect([...seen]).toEqual([]);
  quiet(day);
});

test("routers that stop for 25 s are not declared dead, and declare no other dead when they continue", {
  timeout: 300_000,
}, () => {
  const day = dayBegins(60_000);
  const { world } = day;
  const still = thirdOf(world);
  // One whose router is away meanwhile is kept by its datapath's word alone.
  const away = world.host(0);
  away.kill();
  day.run(1_000);
  const seen = new Set<string>();
  const look = () => {
    for (const one of strangersOf(world, world.hosts)) seen.add(one);
  };
  for (const host of still) host.stop(false, false);
  day.run(25_000, look);
  const before = world.eventCounts.get("connection-down") ?? 0;
  for (const host of still) host.resume();
  day.run(20_000, look);
  expect([...seen]).toEqual([]);
  const kept = still.filter((host) => isLinked(host, away));
  expect(kept.map(({ name }) => name)).toEqual(still.map(({ name }) => name));
  // Other hosts closed their connections to the stalled ones. Those must not close connections among themselves for unread data.
  const givenUp = still.length * (hosts - 1 - still.length);
  const down = (world.eventCounts.get("connection-down") ?? 0) - before - givenUp;
  expect(down).toBeLessThan((still.length * (still.length - 1)) / 2);
  away.start();
  quiet(day);
});
