/** When a direct way is taken and left, with every answer's time given. */
import { expect, test } from "vitest";
import type { HostId } from "../../base/host-id.ts";
import { type RouteProbe, RouteProbes } from "./route-probes.ts";

const peer = "02:00:00:00:00:02" as HostId;
const lookMs = 200;

function world() {
  let nonces = 0;
  const probes = new RouteProbes(() => `${++nonces}`);
  let now = 0;
  probes.reconcile(now, new Map([[peer, "10.32.0.1"]]));
  const sent: RouteProbe[] = [];
  return {
    probes,
    sent,
    /** Polls until `done`, and returns how long that took; -1: not within a minute. */
    until: (done: () => boolean, answers: (probe: RouteProbe) => boolean): number => {
      for (const began = now; now - began <= 60_000; now += lookMs) {
        probes.noteUse(now);
        for (const probe of probes.due(now)) {
          sent.push(probe);
          if (answers(probe)) probes.answered(now + 1, probe);
        }
        if (done()) return now - began;
      }
      return -1;
    },
  };
}

test("a way is taken after three answers in a row, and left 1.5 s after the last one", () => {
  const { probes, until } = world();
  expect(
    until(
      () => probes.isAlive(peer),
      () => false,
    ),
  ).toBe(-1);
  expect(
    until(
      () => probes.isAlive(peer),
      () => true,
    ),
  ).toBeLessThanOrEqual(3 * 400);
  expect(
    until(
      () => !probes.isAlive(peer),
      () => false,
    ),
  ).toBeLessThanOrEqual(1_600);
});

test("a way that fails again and again is taken back ever later", () => {
  const { probes, until } = world();
  const taken = [1, 2, 3, 4].map(() => {
    const ms = until(
      () => probes.isAlive(peer),
      () => true,
    );
    until(
      () => !probes.isAlive(peer),
      () => false,
    );
    return ms;
  });
  expect(taken[1]).toBeLessThan(2_000);
  expect(taken[3]).toBeGreaterThan(2 * (taken[1] ?? 0));
});

test("one lost answer changes nothing, nor does a stall of our own; and a forged answer proves nothing", () => {
  const { probes, until, sent } = world();
  probes.answered(0, { address: "10.32.0.1", nonce: "guessed" });
  until(
    () => probes.isAlive(peer),
    () => true,
  );
  const before = sent.length;
  expect(
    until(
      () => !probes.isAlive(peer),
      () => sent.length % 2 === 0,
    ),
  ).toBe(-1);
  expect(sent.length - before).toBeGreaterThan(100);
  probes.due(20_000_000);
  expect(probes.isAlive(peer)).toBe(true);
  const last = sent.at(-1) as RouteProbe;
  probes.answered(0, last);
  expect(probes.isAlive(peer)).toBe(true);
  probes.reconcile(0, new Map());
  expect(probes.isAlive(peer)).toBe(false);
});

test.each([
  { roundTripMs: 5_000, lost: [] },
  { roundTripMs: 0, lost: [10, 20, 21, 22, 23, 24] },
])("a way stays with a round trip of $roundTripMs ms and the lost probes $lost", ({ roundTripMs, lost }) => {
  const { probes } = world();
  const arriving = new Map<number, readonly RouteProbe[]>();
  for (let now = 0; now < 60_000; now += lookMs) {
    arriving.set(now + roundTripMs, probes.due(now));
    for (const probe of arriving.get(now) ?? [])
      if (!lost.map(String).includes(probe.nonce)) probes.answered(now, probe);
    if (now > roundTripMs + 1_000) expect(probes.isAlive(peer)).toBe(true);
  }
});

test("an idle way is hardly probed, and left as fast as ever when traffic finds it dead", () => {
  const { probes } = world();
  let now = 0;
  let sentIdle = 0;
  for (; now < 3_600_000; now += lookMs)
    for (const probe of probes.due(now)) {
      probes.answered(now + 1, probe);
      if (now > 60_000) sentIdle++;
    }
  expect([sentIdle, probes.isAlive(peer)]).toEqual([1, true]);
  probes.noteUse(now);
  for (let ms = 0; ms <= 1_000; ms += lookMs) probes.due(now + ms);
  expect(probes.isAlive(peer)).toBe(false);
});

test("a thousand ways cost no more than a hundred, and one that dies is noticed all the same", () => {
  let nonces = 0;
  let now = 0;
  const counts: number[] = [];
  const dead = new Set<string>();
  const addresses = Array.from({ length: 1_000 }, (_, i) => `10.32.${i >> 8}.${i & 255}`);
  const peers = new Map(addresses.map((address) => [`name-${address}` as HostId, address]));
  const probes = new RouteProbes(() => `${++nonces}`);
  probes.reconcile(now, peers);
  const look = (ms: number, done = () => false) => {
    for (const end = now + ms; now < end && !done(); now += lookMs) {
      probes.noteUse(now);
      const due = probes.due(now);
      counts.push(due.length);
      for (const probe of due) if (!dead.has(probe.address)) probes.answered(now + 1, probe);
    }
  };
  const alive = () => [...peers.keys()].filter((id) => probes.isAlive(id)).length;
  look(10_000, () => alive() === 1_000);
  expect(alive()).toBe(1_000);
  counts.length = 0;
  look(60_000);
  expect(counts.reduce((sum, count) => sum + count, 0) / 60).toBeLessThanOrEqual(250);

  for (const address of addresses.slice(0, 20)) {
    dead.add(address);
    const diedAt = now;
    look(20_000, () => !probes.isAlive(`name-${address}` as HostId));
    expect(now - diedAt).toBeLessThanOrEqual(4_000 + 1_600);
    look(1_000);
  }
  for (const address of addresses.slice(0, 500)) dead.add(address);
  look(10_000);
  expect(alive()).toBe(500);
  expect(Math.max(...counts)).toBeLessThanOrEqual(100);
});
