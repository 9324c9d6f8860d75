/**
 * A mesh of more hosts than connections, through one event after another: how soon all hosts agree, and what that costs.
 * 12 hosts, and 50 in the full run, with all of the simulator's checkers. test/scale has larger meshes and the exact budgets.
 */

import { beforeAll, describe, expect, test } from "vitest";
import type { Millis } from "../../base/time.ts";
import { alike, worldOf } from "./by-hand.ts";
import type { Host } from "./host.ts";
import { linked, reachedFrom } from "./link-checker.ts";
import { shownOn } from "./operator.ts";
import { checkReach } from "./settled-checkers.ts";

const isFull = process.env["WEAVE_TEST_FULL"] === "1";
const [size, connectionLimit] = isFull ? [50, 10] : [12, 5];
const timeout = 1_800_000;
const world = worldOf(alike(size, { connectionLimit, restartWindowMs: 120_000 }), 3);
const newcomer = world.host(size - 1);

/** Connections join the hosts, and each of them has a route to these and no others. */
function isOneMesh(hosts = world.runningHosts): boolean {
  const reachedBy = ({ router }: Host) =>
    [...(router?.topology()?.peers.values() ?? [])].filter((peer) => peer.reachable);
  if (!hosts.every((host) => reachedBy(host).length === hosts.length)) return false;
  return reachedFrom(linked(world), (hosts[0] as Host).identity.key).size === hosts.length;
}

/** Runs for `withinMs`, in which the hosts must come to agree. Returns the bytes of control that each sent in a second. */
function agree(event: string, withinMs: Millis): number {
  const [began, before] = [world.time.now, world.network.bytesWritten];
  expect(world.runUntil(isOneMesh, withinMs), event).toBe(true);
  const tookMs = world.time.now - began;
  world.run(withinMs - tookMs);
  return Math.round((world.network.bytesWritten - before) / size / (withinMs / 1_000));
}

describe(`${size} hosts with ${connectionLimit} connections each`, { timeout }, () => {
  beforeAll(() => {
    for (const host of world.hosts.slice(0, -1)) world.time.after(60 * host.index, () => world.launch(host));
    world.run(60 * size + 40_000);
  }, timeout);

  test("are quiet", () => {
    expect(agree("idle", 50_000)).toBeLessThan(100);
  });

  test("know a new host within 5 s, without a storm", () => {
    world.launch(newcomer);
    world.runUntil(() => newcomer.running, 1_000);
    expect(agree("one host joins", 5_000)).toBeLessThan(10_000);
  });

  // A datapath holds the frame of an unknown address for so long (datapath/native/receiving/delivery.h).
  test("accept the first address of each host within a second", () => {
    for (const host of world.hosts.slice(-10)) {
      const given: number[] = [];
      const owner = { container: "first", interface: "eth0" };
      host.request({ kind: "allocate", owner, subnet: undefined }, (reply) => {
        if (reply.ok && "addresses" in reply) given.push(...reply.addresses.map(({ address }) => address));
      });
      expect(world.runUntil(() => given.length > 0, 10_000)).toBe(true);
      const accepts = ({ twin }: Host) => given.every((address) => twin.usersOf(address).includes(host.identity.key));
      expect(world.runUntil(() => world.hosts.every(accepts), 900)).toBe(true);
    }
  });

  test("stay one mesh when three in ten lose their power", () => {
    const lost = world.hosts.filter(({ index }) => index % 10 >= 7);
    for (const host of lost) host.powerCut(false);
    agree("three in ten fail", 30_000);
    for (const host of lost) host.start();
    agree("they return", 10_000);
  });

  test("are two meshes during a partition, and then one again", () => {
    const halves = [0, 1].map((half) => world.hosts.filter(({ index }) => index % 2 === half));
    for (const from of world.hosts)
      for (const to of world.hosts) if ((from.index + to.index) % 2 === 1) world.cut(from.index, to.index);
    world.run(40_000);
    expect(halves.map(isOneMesh)).toEqual([true, true]);
    world.heal();
    agree("two halves reconnect", 30_000);
  });

  test("boot at once after a power cut, and have the connections and routes that they should", () => {
    for (const host of world.hosts) host.powerCut(true);
    world.run(1_000);
    for (const host of world.hosts) host.start();
    agree("all boot at once", 30_000);
    // While their datapaths answer, two routers list the link of their last launch for a restart window (mesh/own-record.ts).
    world.run(100_000);
    checkReach(world);
    expect(world.violations).toEqual([]);
  });

  test("refuse an ejected host within 3 s", () => {
    const { key } = newcomer.identity;
    world.operator.start({ kind: "eject", host: newcomer.index, releaseSeconds: 86_400 });
    const refuses = (host: Host) =>
      shownOn(host, key)?.state === "removed" &&
      !host.router?.status().mesh.connections.some(({ peer, state }) => peer === key && state === "established");
    expect(world.runUntil(() => world.runningHosts.every(refuses), 3_000)).toBe(true);
  });
});
