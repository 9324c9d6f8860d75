/**
 * An idle mesh is quiet, notices a dead host in time, and does not take a slow link for a dead one
 * (mesh/README.md#pings-and-roll-calls).
 */

import { describe, expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import type { Millis } from "../../base/time.ts";
import { checkHostsEveryMs } from "../../features/services/feature.ts";
import { alike, worldOf } from "./by-hand.ts";
import type { Host } from "./host.ts";
import type { Affliction } from "./link.ts";

const restMs: Millis = 130_000;

/** `star`: hosts connect only to h1. */
function meshOf(hosts: number, shape: "full" | "star") {
  const world = worldOf(alike(hosts, { restartWindowMs: 60_000, discovery: shape === "full" }), 5);
  const run = (forMs: Millis) => world.run(forMs);
  return { world, run, hosts: world.hosts as readonly [Host, Host, Host, Host] };
}

/** Without datapaths: the simulated ones probe each second, also when they are idle. */
function idleMesh(hosts: number, shape: "full" | "star") {
  const mesh = meshOf(hosts, shape);
  for (const host of mesh.hosts) mesh.world.launch(host);
  // Each host starts when it has its token.
  mesh.world.time.afterEach = () => {
    for (const { twin } of mesh.hosts) if (twin.running) twin.stop();
  };
  mesh.run(restMs);
  return mesh;
}

const reaches = (host: Host, other: Host) => host.router?.topology()?.peers.get(other.identity.key)?.reachable === true;

test("an idle connection carries less than 3 bytes a second", () => {
  const { world, run } = idleMesh(3, "full");
  const before = world.network.bytesWritten;
  run(1_200_000);
  expect((world.network.bytesWritten - before) / 3 / 1_200).toBeLessThan(3);
});

describe("a dead host is noticed", () => {
  test("in 90 s if no host needs it", () => {
    const { run, hosts } = idleMesh(3, "full");
    hosts[2].powerCut(false);
    run(90_000);
    expect(hosts.map((other) => reaches(hosts[0], other))).toEqual([true, true, false]);
  });

  const needs: Record<string, (host: Host, dead: Host) => void> = {
    "a check": (host, dead) => host.feed({ kind: "check", hosts: [dead.identity.key] }),
    "weave status": (host) => host.feed({ kind: "look", once: true }),
  };
  describe.each(["full", "star"] as const)("in 10 s in a %s mesh, with another that died too", (shape) => {
    test.each(Object.entries(needs))("after %s", (_, need) => {
      const { run, hosts } = idleMesh(4, shape);
      for (const dead of hosts.slice(2)) dead.powerCut(false);
      need(hosts[1], hosts[2]);
      run(10_000);
      expect(hosts.map((other) => reaches(hosts[1], other))).toEqual([true, true, false, false]);
    });
  });

  // A broadcast is not checked, but the next round of anti-entropy is.
  test.each(["full", "star"] as const)("in 16 s after a broadcast in a %s mesh", (shape) => {
    const { world, hosts } = idleMesh(4, shape);
    hosts[2].powerCut(false);
    hosts[1].request({ kind: "share", name: `${hosts[1].identity.key}/news`, value: utf8Encode("1") }, () => {});
    expect(world.runUntil(() => !reaches(hosts[1], hosts[2]), 16_000)).toBe(true);
  });

  test.each([false, true])("in 10 s after its path died; a host joins meanwhile: %s", (joins) => {
    const { world, run, hosts } = meshOf(4, "full");
    for (const host of hosts.slice(0, 3)) world.launch(host);
    run(restMs);
    hosts[2].powerCut(false);
    if (joins) world.launch(hosts[3]);
    run(10_000);
    expect(hosts.map((other) => reaches(hosts[1], other))).toEqual([true, true, false, joins]);
  });

  // TCP holds a ping during an outage, so that its answer looks like that of a link with a round trip of seconds.
  test("in 10 s although an outage delayed the first ping of its connection", () => {
    const { world, run, hosts } = idleMesh(3, "star");
    const [founder, , late] = hosts;
    const count = (name: string) => world.eventCounts.get(`connection-${name}`) ?? 0;
    late.powerCut(false);
    run(restMs);
    const downs = count("down");
    // The founder pings when its end is up. Cutting the return path at that moment holds back the first pong.
    const connected = new Set<Host>();
    world.eventListeners.push((host, { name }) => name === "connection-up" && connected.add(host));
    late.start();
    for (let ms = 0; ms < 30_000 && !connected.has(founder); ms++) run(1);
    const check = () => founder.feed({ kind: "check", hosts: [late.identity.key] });
    world.cut(late.index, founder.index);
    check();
    run(5_000);
    world.repair(late.index, founder.index);
    run(2_500);
    expect([reaches(founder, late), count("down")]).toEqual([true, downs]);
    late.powerCut(false);
    check();
    run(10_000);
    expect(reaches(founder, late)).toBe(false);
  });
});

test("false alarms soon stop disturbing other hosts, and a dead host is still noticed in 15 s", () => {
  const { world, run, hosts } = idleMesh(4, "full");
  const calls = () => hosts[3].router?.status().mesh.counters["roll-call"];
  const check = (forMs: Millis) => {
    hosts[0].feed({ kind: "check", hosts: [hosts[1].identity.key] });
    run(forMs);
  };
  const queue = { delayMs: 3_000 };
  for (let alarm = 0; alarm < 40; alarm++) {
    world.network.link(0, 1).afflict(queue);
    check(4_000);
    world.network.link(0, 1).relieve(queue);
    // The estimate of the round trip falls again.
    for (let answer = 0; answer < 12; answer++) check(2_500);
  }
  expect(calls()).toBeGreaterThanOrEqual(20);
  expect(calls()).toBeLessThanOrEqual(25);
  // A host with clients of a service checks at this interval. The worst time for the power cut is just after an answer.
  for (let round = 0; round < 5; round++) check(checkHostsEveryMs);
  const answeredAfterMs = 300;
  check(answeredAfterMs);
  hosts[1].powerCut(false);
  let elapsedMs = checkHostsEveryMs - answeredAfterMs;
  run(elapsedMs);
  for (; elapsedMs < 15_000; elapsedMs += checkHostsEveryMs) check(Math.min(checkHostsEveryMs, 15_000 - elapsedMs));
  expect(reaches(hosts[0], hosts[1])).toBe(false);
});

test.each<[string, Affliction]>([
  ["a round trip of 1.5 s", { delayMs: 750 }],
  // The simulated listener accepts one round trip earlier than a kernel. test/lab/connectivity/odd-links.nightly.test.ts has 5 s.
  ["a round trip of 4.8 s", { delayMs: 2_400 }],
  ["queues of up to 3 s", { jitterMs: 3_000 }],
  ["15 % loss", { loss: 0.15 }],
])("with %s hosts join a mesh, a later one gets an address, and no connection ends", (_, affliction) => {
  const { world, run, hosts } = meshOf(4, "star");
  for (const { index } of hosts.slice(1)) {
    world.network.link(0, index).afflict(affliction);
    world.network.link(index, 0).afflict(affliction);
  }
  const replies: unknown[] = [];
  for (const group of [hosts.slice(0, 3), hosts.slice(3)]) {
    for (const host of group) world.launch(host);
    run(60_000);
    const owner = { container: "web", interface: "ethwe" };
    group.at(-1)?.request({ kind: "allocate", owner, subnet: undefined }, (reply) => replies.push(reply));
    run(60_000);
  }
  expect(replies).toMatchObject([{ ok: true }, { ok: true }]);
  for (let second = 0; second < 120; second++) {
    hosts[1].feed({ kind: "check", hosts: hosts.map(({ identity }) => identity.key) });
    run(1_000);
  }
  expect(world.eventCounts.get("connection-up")).toBe(6);
  expect(world.eventCounts.get("connection-down")).toBeUndefined();
});
