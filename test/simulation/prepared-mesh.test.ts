/** Machines that start from the data of `weave prepare`: in any order, and again with the same key and an empty disk. */

import { describe, expect, it } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import { randomBelow } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import type { IpamReply } from "../../ipam-crdt/ipam-types.ts";
import { invitationKeys } from "../../mesh/members/invitation.ts";
import { firstStartMs } from "../../mesh/members/prepared-wait.ts";
import { noTerms, type Terms } from "../../mesh/members/terms.ts";
import type { RouterRequest } from "../../router/core/core-types.ts";
import {
  firstStoreOf,
  type PreparedAdmin,
  type PreparedMesh,
  prepareMesh,
} from "../../router/joining/prepared-mesh.ts";
import { alike, worldOf } from "./by-hand.ts";
import type { Host } from "./host.ts";
import { unixStartMs } from "./host-options.ts";
import type { World } from "./world.ts";

const isFull = process.env["WEAVE_TEST_FULL"] !== undefined;
const seeds = Array.from({ length: isFull ? 100 : 4 }, (_, at) => at + 1);
/** Small, so that a host that has forgotten its addresses soon picks a used one. */
const range = parseCidr("10.60.0.0/24") as Cidr;
const dayMs = 86_400_000;
/** Longer than every wait of an admin, and than the pauses between dials. */
const longMs = firstStartMs + 75_000;

class Site {
  readonly world: World;
  readonly admins: readonly Host[];
  readonly workers: readonly Host[];
  readonly #mesh: PreparedMesh;
  /** Each address that any host has assigned. None is released. */
  readonly #addresses = new Set<number>();
  #containers = 0;

  constructor(seed: number, adminCount: number, workerCount: number, ageMs = 0, terms: Terms = noTerms) {
    const targets = Array.from({ length: adminCount }, (_, at) => `h${at + 1}`);
    this.world = worldOf(alike(adminCount + workerCount, { targets, range }), seed);
    this.#mesh = prepareMesh(crypto, this.world.random("preparation"), {
      admins: targets.map((name) => ({ name, address: name })),
      range,
      workers: { uses: 20, expires: (unixStartMs + 30 * dayMs) / 1_000, terms },
      unixMs: unixStartMs - ageMs,
    });
    this.admins = this.world.hosts.slice(0, adminCount);
    this.workers = this.world.hosts.slice(adminCount);
    for (const host of this.workers) host.launch = { ...host.launch, membership: { join: this.#mesh.token } };
    for (const host of this.admins) this.create(host);
  }

  get invitation() {
    return invitationKeys(crypto, this.#mesh.token.secret).key;
  }

  /** Puts a new machine with the admin's data in the place of the host. It does not run yet. */
  create(admin: Host): void {
    const data = this.#mesh.admins[admin.index] as PreparedAdmin;
    if (admin.running) admin.powerCut(true);
    admin.disk.erase();
    admin.disk.write(firstStoreOf(crypto, data) ?? []);
    admin.disk.sync();
    admin.identity = deriveIdentity(crypto, data.seed);
    admin.launch = { ...admin.launch, membership: {} };
  }

  ask(host: Host, request: RouterRequest): IpamReply | undefined {
    let reply: IpamReply | undefined;
    host.request(request, (answer) => {
      reply = answer;
    });
    this.world.runUntil(() => reply !== undefined, 61_000);
    return reply;
  }

  /** Returns whether the host has assigned `count` addresses, and fails if one was assigned before. */
  allocate(host: Host, count = 1): boolean {
    for (let left = count; left > 0; left--) {
      const owner = { container: `c${this.#containers++}`, interface: "eth0" };
      const reply = this.ask(host, { kind: "allocate", owner, subnet: undefined });
      if (!reply?.ok || !("addresses" in reply)) return false;
      const { address } = reply.addresses[0] as Cidr;
      expect(this.#addresses.has(address), `${host.name} assigns an address twice`).toBe(false);
      this.#addresses.add(address);
    }
    return true;
  }

  awaitReady(hosts: readonly Host[]): void {
    this.world.runUntil(() => hosts.every((host) => host.ipam?.state === "ready"), 2 * longMs);
    expect(hosts.map((host) => host.ipam?.state)).toEqual(hosts.map(() => "ready"));
  }

  isolate(host: Host, change: "cut" | "repair"): void {
    for (const other of this.world.hosts.filter((candidate) => candidate !== host)) {
      this.world[change](host.index, other.index);
      this.world[change](other.index, host.index);
    }
  }
}

const waitOf = (host: Host) => host.router?.status().preparedWait;
const statesOn = (host: Host) => host.members.map(({ name, state }) => `${name} ${state}`).toSorted();
const invitationsOn = (host: Host) => host.router?.status().members.invitations.map(({ invitation }) => invitation);

describe("the first start", () => {
  it.each(seeds)("machines in any order form one mesh, while any one admin is late (seed %i)", (seed) => {
    const site = new Site(seed, 2 + (seed % 2), 2);
    const { world } = site;
    const random = world.random("order");
    const late = site.admins[randomBelow(random, site.admins.length)] as Host;
    const early = world.hosts.filter((host) => host !== late);
    for (const host of early) world.time.schedule(randomBelow(random, 100_000), () => host.start());
    const crashing = early[randomBelow(random, early.length)] as Host;
    world.time.schedule(randomBelow(random, 120_000), () => {
      if (!crashing.running) return;
      crashing.powerCut(true);
      crashing.start();
    });
    world.run(120_000);
    site.awaitReady(early);
    for (const host of early) expect(site.allocate(host, 5), host.name).toBe(true);
    late.start();
    site.awaitReady([late]);
    expect(site.allocate(late, 5)).toBe(true);
    expect(new Set(world.hosts.map(({ ipam }) => toHex(ipam?.meshId ?? new Uint8Array(0)))).size).toBe(1);
    for (const host of world.hosts) expect(host.members.length).toBe(world.hosts.length);
    expect(world.violations).toEqual([]);
  });

  it("data that is more than a day old begins a mesh only after `weave bootstrap` on one admin", () => {
    const site = new Site(1, 2, 1, 2 * dayMs);
    const first = site.admins[0] as Host;
    for (const host of site.world.hosts) host.start();
    site.world.run(longMs);
    expect(site.admins.map((host) => waitOf(host)?.awaits)).toEqual(["user", "user"]);
    expect(first.members.length).toBe(2);
    site.ask(first, { kind: "found" });
    site.awaitReady(site.world.hosts);
  });
});

describe("an admin that is created again", () => {
  const situations = ["none", "cut off", "only a stale worker runs", "all admins are new"] as const;

  it.each(seeds)("assigns no address twice, and loses no decision (seed %i)", (seed) => {
    const situation = situations[seed % situations.length];
    // Data that is older than a day follows stricter rules.
    const site = new Site(seed, 2, 4, Math.floor(seed / 4) % 2 === 0 ? 0 : 2 * dayMs);
    const { world, admins } = site;
    const random = world.random("story");
    const admin = admins[randomBelow(random, 2)] as Host;
    const [stale, ejected, witness, thief] = site.workers as [Host, Host, Host, Host];
    const running = [...admins, stale, ejected, witness];
    for (const host of running) host.start();
    for (const host of admins) site.ask(host, { kind: "found" });
    site.awaitReady(running);
    world.run(5_000);

    stale.powerCut(false);
    expect(site.allocate(admin, 20)).toBe(true);
    const ejection = { peer: ejected.identity.key, name: ejected.name, releaseSeconds: 86_400, keepsToken: true };
    expect(site.ask(admin, { kind: "eject", ...ejection })).toMatchObject({ ok: true });
    expect(site.ask(admin, { kind: "cancel-invitation", invitation: site.invitation })).toMatchObject({ ok: true });
    world.run(5_000);
    const states = statesOn(admin);

    const others = [...admins.filter((host) => host !== admin), witness];
    const created = situation === "all admins are new" ? admins : [admin];
    for (const host of created) site.create(host);
    if (situation === "cut off") site.isolate(admin, "cut");
    if (situation === "only a stale worker runs") for (const host of others) host.powerCut(false);
    world.run(randomBelow(random, 60_000));
    for (const host of [...created, stale, thief]) host.start();
    const invite = { kind: "invite", secret: new Uint8Array(16).fill(1), uses: 1, seconds: 3_600 } as const;
    expect(site.ask(admin, invite)).toMatchObject({ ok: false, code: "NOT_AN_ADMIN" });
    if (situation === "cut off" || situation === "only a stale worker runs") {
      world.run(longMs);
      admin.powerCut(true);
      admin.start();
      expect(site.allocate(admin)).toBe(false);
      expect(waitOf(admin)).toBeDefined();
      if (situation === "cut off") site.isolate(admin, "repair");
      for (const host of others) host.start();
    }

    site.awaitReady(created);
    expect(site.allocate(admin, 20)).toBe(true);
    // A new list of invitations replaces the one that the earlier machine signed.
    expect(site.ask(admin, invite)).toMatchObject({ ok: true });
    world.run(65_000);
    for (const host of [...admins, stale, witness]) {
      expect(statesOn(host), host.name).toEqual(states);
      expect(invitationsOn(host), host.name).toEqual([invitationKeys(crypto, invite.secret).key]);
    }
    expect(world.violations).toEqual([]);
  });

  it("leaves its work to the other admin while it waits for an ephemeral worker that has vanished", () => {
    const site = new Site(1, 2, 3, 0, { ...noTerms, ephemeralSeconds: 300 });
    const [first, second] = site.admins as [Host, Host];
    const [vanished, stayer, newcomer] = site.workers as [Host, Host, Host];
    for (const host of [first, second, vanished, stayer]) host.start();
    site.awaitReady([first, second, vanished, stayer]);
    vanished.powerCut(false);
    site.create(first);
    first.start();
    site.world.run(30_000);
    newcomer.start();
    site.awaitReady([newcomer]);
    expect(waitOf(first)).toEqual({ awaits: "members", missing: [vanished.name] });
    site.world.run(300_000);
    site.awaitReady([first]);
    expect(statesOn(first)).toContain(`${vanished.name} removed`);
  });
});

describe("a former member shows that the mesh has run, but cannot bring its records", () => {
  const ephemeral = { ...noTerms, ephemeralSeconds: 3_600 };

  /** Two admins and an ephemeral worker that have run in the first day of their data. */
  function runningSite() {
    const site = new Site(1, 2, 1, 0, ephemeral);
    for (const host of site.world.hosts) host.start();
    site.awaitReady(site.world.hosts);
    const [first, second, worker] = site.world.hosts as [Host, Host, Host];
    expect(site.allocate(first, 5)).toBe(true);
    site.world.run(5_000);
    return { site, first, second, worker };
  }

  it("a worker that returns after a power-off is no new machine for an admin that was created again", () => {
    const { site, first, second, worker } = runningSite();
    for (const kind of ["leave", "depart"] as const) expect(site.ask(worker, { kind })).toMatchObject({ ok: true });
    site.world.run(1_000);
    for (const host of [worker, second]) host.powerCut(false);
    site.create(first);
    for (const host of [first, worker]) host.start();
    site.world.run(longMs);
    expect(waitOf(first)).toEqual({ awaits: "user", missing: [] });
    second.start();
    site.awaitReady([first, worker]);
    expect(site.allocate(first, 5)).toBe(true);
  });

  it("two admins that were created again do not end each other's wait when an ejected host dials them", () => {
    const { site, first, second, worker } = runningSite();
    site.ask(first, { kind: "eject", peer: worker.identity.key, name: worker.name, releaseSeconds: 86_400 });
    site.world.run(65_000);
    worker.powerCut(false);
    for (const admin of [first, second]) site.create(admin);
    for (const host of site.world.hosts) host.start();
    site.world.run(longMs);
    expect(statesOn(first)).toContain(`${worker.name} removed`);
    expect([first, second].map((admin) => waitOf(admin)?.awaits)).toEqual(["user", "user"]);
  });
});
