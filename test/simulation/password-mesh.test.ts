/** Hosts that admit themselves with one password: they found one mesh, and any number of them can come and go. */

import { describe, expect, it } from "vitest";
import { toHex } from "../../base/bytes.ts";
import { randomBelow, seededRandom } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { IpamReply } from "../../ipam-crdt/ipam-types.ts";
import { passwordKeyOf } from "../../mesh/members/password.ts";
import type { RouterRequest } from "../../router/core/core-types.ts";
import { worldOf as anyWorldOf } from "./by-hand.ts";
import type { Host } from "./host.ts";
import type { World } from "./world.ts";

const isFull = process.env["WEAVE_TEST_FULL"] !== undefined;
const membership = { password: passwordKeyOf(standInCrypto, new Uint8Array(32).fill(7)) };
const allocate = { kind: "allocate", owner: { container: "c", interface: "eth0" }, subnet: undefined } as const;
const faultsEndMs: Millis = 5_000;

/** `targets`: those of each host. No host runs yet. */
function worldOf(seed: number, targets: readonly (readonly string[])[]): World {
  const hosts = targets.map((own) => ({ membership, targets: own }));
  const world = anyWorldOf(hosts, seed);
  // The world's operator has chosen the first host as the founder of a mesh with invitations.
  world.host(0).launch = { ...world.host(0).launch, membership };
  return world;
}

function meshesOf(world: World): ReadonlySet<string> {
  return new Set(world.runningHosts.map(({ ipam }) => (ipam?.meshId ? toHex(ipam.meshId) : "none")));
}

function hasOneMesh(world: World): boolean {
  return meshesOf(world).size === 1 && !meshesOf(world).has("none");
}

function ask(world: World, host: Host, request: RouterRequest): IpamReply | undefined {
  let reply: IpamReply | undefined;
  host.request(request, (answer) => {
    reply = answer;
  });
  world.runUntil(() => reply !== undefined, 60_000);
  return reply;
}

function adminsOf(host: Host): readonly string[] {
  return host.members.filter(({ state }) => state === "admin").map(({ name }) => name);
}

/** Launches all hosts under partitions and crashes, while containers wait for addresses. Returns the meshes that any host ever had. */
function launchWithFaults(world: World): ReadonlySet<string> {
  const { time, hosts } = world;
  const random = world.random("faults");
  const someHost = () => world.host(randomBelow(random, hosts.length));
  const start = (host: Host) => {
    host.start();
    // A host without targets may rightly found a mesh of its own for a container.
    if (host.launch.targets.length > 0) host.request(allocate, () => undefined);
  };
  const crash = (host: Host) => {
    if (!host.running) return;
    if (randomBelow(random, 2) === 0) host.kill();
    else host.powerCut(true);
    world.afterUnlessHealed(randomBelow(random, 2_000), () => start(host));
  };
  const partition = () => {
    const sides = hosts.map(() => randomBelow(random, 2));
    const pairs = hosts.flatMap((a) =>
      hosts.filter((b) => sides[a.index] !== sides[b.index]).map((b) => [a, b] as const),
    );
    for (const [a, b] of pairs) world.cut(a.index, b.index);
    world.afterUnlessHealed(randomBelow(random, 3_000), () => {
      for (const [a, b] of pairs) world.repair(a.index, b.index);
    });
  };
  for (const host of hosts) time.schedule(randomBelow(random, 300), () => start(host));
  for (let left = 1 + randomBelow(random, 2); left > 0; left--) time.schedule(randomBelow(random, 2_000), partition);
  for (let left = 1 + randomBelow(random, 4); left > 0; left--)
    time.schedule(randomBelow(random, 3_000), () => crash(someHost()));
  time.schedule(faultsEndMs, () => world.heal());

  // The worst moment for a crash is the founding itself.
  const meshes = new Set<string>();
  const report = world.onEvent.bind(world);
  world.onEvent = (host, event) => {
    report(host, event);
    if (event.name !== "ring-known" || !host.ipam?.meshId) return;
    if (meshes.size === 0 && randomBelow(random, 3) === 0) {
      time.after(randomBelow(random, 10), () => host.running && host.powerCut(true));
      time.after(1_000, () => host.start());
    }
    meshes.add(toHex(host.ipam.meshId));
  };
  world.runUntil(() => time.now > 3_000 && world.runningHosts.length === hosts.length && hasOneMesh(world), 60_000);
  return meshes;
}

function seeds(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

describe("founding", () => {
  it.each(seeds(isFull ? 1_000 : 3))("hosts with the same peers form one mesh (seed %i)", (seed) => {
    const names = seeds(isFull ? 20 : 5).map((number) => `h${number}`);
    const world = worldOf(
      seed,
      names.map(() => names),
    );
    expect(launchWithFaults(world).size).toBe(1);
    expect(world.runningHosts.length).toBe(names.length);
    expect(hasOneMesh(world)).toBe(true);
    const [lowest] = world.hosts.toSorted((a, b) => (a.identity.id < b.identity.id ? -1 : 1));
    expect(adminsOf(world.host(0))).toEqual([lowest?.name]);
    expect(world.violations).toEqual([]);
  });

  it.each(seeds(isFull ? 1_000 : 12))("hosts that name each other through others form one mesh (seed %i)", (seed) => {
    const random = seededRandom(seed);
    const world = worldOf(
      seed,
      seeds(3 + (seed % 4)).map((number) => (number === 1 ? [] : [`h${1 + randomBelow(random, number - 1)}`])),
    );
    expect(launchWithFaults(world).size).toBe(1);
    expect(hasOneMesh(world)).toBe(true);
    expect(world.violations).toEqual([]);
  });

  it("a lone host founds at its first container, and a host without one joins it", () => {
    const world = worldOf(1, [[], []]);
    for (const host of world.hosts) host.start();
    world.time.runUntil(60_000);
    expect(meshesOf(world)).toEqual(new Set(["none"]));
    expect(ask(world, world.host(0), allocate)).toMatchObject({ ok: true });
    ask(world, world.host(0), { kind: "connect", targets: ["h2"], replace: false });
    expect(ask(world, world.host(1), allocate)).toMatchObject({ ok: true });
    expect(hasOneMesh(world)).toBe(true);
  });

  it("a host that has met another one does not found alone, also after a restart", () => {
    const world = worldOf(1, [[], ["h1", "h3"], []]);
    const [first, second] = [world.host(0), world.host(1)];
    for (const host of [first, second]) host.start();
    world.time.runUntil(5_000);
    expect(first.router?.status().founding?.missing).toEqual(["h3"]);
    for (const host of [first, second]) host.powerCut(true);
    first.start();
    expect(ask(world, first, allocate)?.ok).not.toBe(true);
    expect(first.router?.status().founding).toEqual({ isAlone: false, missing: ["h2"] });
  });

  it("hosts that name each other found also if only one of them can dial", () => {
    const world = worldOf(1, [["h2:9"], ["h1"]]);
    for (const host of world.hosts) host.start();
    world.runUntil(() => hasOneMesh(world), 60_000);
    expect(hasOneMesh(world)).toBe(true);
  });

  it("a new host that names two meshes with one password joins one, and does not mix their admins", () => {
    const world = worldOf(1, [[], [], ["h1", "h2"]]);
    const founders = world.hosts.slice(0, 2);
    for (const host of founders) {
      host.start();
      ask(world, host, allocate);
    }
    world.host(2).start();
    expect(ask(world, world.host(2), allocate)).toMatchObject({ ok: true });
    world.time.runUntil(world.time.now + 20_000);
    expect(founders.map(adminsOf)).toEqual([["h1"], ["h2"]]);
  });

  it("two meshes with one password stay apart, and do not mix their members", () => {
    const world = worldOf(1, [[], []]);
    for (const host of world.hosts) host.start();
    for (const host of world.hosts) ask(world, host, allocate);
    ask(world, world.host(0), { kind: "connect", targets: ["h2"], replace: false });
    world.time.runUntil(world.time.now + 20_000);
    expect(world.hosts.map(({ members }) => members.map(({ name }) => name))).toEqual([["h1"], ["h2"]]);
  });
});

it("a host becomes an admin only when a command needs it", () => {
  const world = worldOf(1, [[], ["h1"], ["h1"]]);
  const [founder, second, third] = [world.host(0), world.host(1), world.host(2)];
  founder.start();
  ask(world, founder, allocate);
  for (const host of [second, third]) host.start();
  for (const host of [second, third]) ask(world, host, allocate);
  ask(world, second, { kind: "share", name: `${second.identity.key}/anything`, value: undefined });
  expect(adminsOf(second)).toEqual(["h1"]);
  expect(ask(world, second, { kind: "share", name: "policy/shop/db", value: undefined })).toMatchObject({ ok: true });
  world.time.runUntil(world.time.now + 1_000);
  expect(adminsOf(third).toSorted()).toEqual(["h1", "h2"]);
});

/** In the full run more than the 256 places for admins. */
const visitors = isFull ? 1_000 : 5;

it(`${visitors} hosts come and go, while the founder is gone`, { timeout: 1_800_000 }, () => {
  const world = worldOf(1, [[], ["h1"], ["h2"]]);
  const [founder, stayer, visitor] = [world.host(0), world.host(1), world.host(2)];
  const leave = (host: Host) => {
    ask(world, host, { kind: "release", owner: allocate.owner, address: undefined });
    expect(ask(world, host, { kind: "leave" })).toMatchObject({ ok: true });
    ask(world, host, { kind: "stop", leave: true });
    host.powerCut(false);
    host.replace();
    host.launch = { ...host.launch, membership };
  };
  for (const host of [founder, stayer]) {
    host.start();
    ask(world, host, allocate);
  }
  leave(founder);
  for (const number of seeds(visitors)) {
    visitor.start();
    expect(ask(world, visitor, allocate), `visitor ${number}`).toMatchObject({ ok: true });
    leave(visitor);
  }
  expect(adminsOf(stayer)).toEqual(["h1"]);
  expect(world.violations).toEqual([]);
});
