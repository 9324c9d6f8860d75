/** A host that is confined to the default network, against the addresses of a separate network. */
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../base/address.ts";
import { rangeOfCidr, sizeOf, within } from "./range.ts";
import { allocated, ownedBy, small, started } from "./testing/started-world.ts";
import type { World } from "./testing/world.ts";
import { encodeIpamMessage } from "./wire.ts";

const back = parseCidr("10.9.0.192/27") as Cidr;
const [admin, office, server] = [0, 1, 2];

function mesh(range = small): World {
  const world = started(3, range);
  const networks = [{ name: "weave", subnet: { address: 0, prefixLength: 0 } }];
  world.roles.terms.set(world.keyOf(server), { networks, ephemeralSeconds: undefined });
  world.runFor(5_000);
  return world;
}

function createBack(world: World): void {
  for (const node of world.nodes) world.step(node, { kind: "networks", separate: [{ subnet: back }] });
}

function drain(world: World, wanted: Cidr): void {
  const payload = encodeIpamMessage(undefined, { kind: "space-request", number: 0, ...wanted });
  for (let i = 0; i < 40; i++) world.step(world.node(admin), { kind: "unicast", source: world.keyOf(server), payload });
  world.runFor(2_000);
}

function tick(world: World, times = 3): void {
  for (let i = 0; i < times; i++) {
    world.runFor(5_000);
    for (const node of world.nodes) world.step(node, { kind: "unix-time", unixMs: world.now });
  }
}

function ownedByServer(world: World, subnet: Cidr): number {
  const parts = world.node(admin).ipam?.status().parts() ?? [];
  return sizeOf(
    within(
      parts.filter(({ owner }) => owner === world.keyOf(server)),
      rangeOfCidr(subnet),
    ),
  );
}

/** The server has all of `back` before that network is created, and uses `used` of its addresses. */
function hoarded(used = 0): World {
  const world = mesh();
  drain(world, { ...back, prefixLength: 26 });
  drain(world, small);
  for (let i = 0; i < used; i++) expect(allocated(world, server, `c${i}`, back, 100).ok).toBe(true);
  expect(ownedByServer(world, back)).toBe(32);
  createBack(world);
  return world;
}

test("it gets no address of another network, however it asks", () => {
  const world = mesh();
  createBack(world);
  for (const wanted of [back, { address: back.address + 5, prefixLength: 32 }, small]) drain(world, wanted);
  expect(ownedByServer(world, back)).toBe(0);
  expect(ownedByServer(world, small)).toBeGreaterThan(200);
});

test("it cannot drain a future subnet, which therefore works without an admin's takeback", () => {
  const world = mesh(parseCidr("10.9.0.0/16") as Cidr);
  const future = parseCidr("10.9.7.0/24") as Cidr;
  for (const prefixLength of [24, 27, 32]) drain(world, { ...future, prefixLength });
  expect(ownedByServer(world, future)).toBe(204);
  world.crash(world.node(server));
  expect(allocated(world, office, "db", future).ok).toBe(true);
});

test("it gets all of a small default subnet, and of its own separate network", () => {
  const world = mesh(parseCidr("10.9.0.0/16") as Cidr);
  const [narrow, own] = ["10.9.7.0/27", "10.9.8.0/24"].map(parseCidr) as [Cidr, Cidr];
  drain(world, narrow);
  world.roles.terms.set(world.keyOf(server), { networks: [{ name: "own", subnet: own }], ephemeralSeconds: undefined });
  drain(world, own);
  // A subnet's first address is of no use to a container, so nobody donates it.
  expect([narrow, own].map((subnet) => ownedByServer(world, subnet))).toEqual([31, 255]);
});

test("it inherits nothing from a leaving host while an unconfined one is present", () => {
  const world = mesh();
  drain(world, back);
  const before = ownedBy(world, server, office);
  world.request(world.node(admin), { kind: "leave" });
  world.runFor(6_000);
  expect([server, office].map((host) => ownedBy(world, host, office))).toEqual([before, 256 - before]);
});

test("it assigns no address of another network, even if it owns no others", () => {
  const world = mesh();
  drain(world, back);
  createBack(world);
  expect(allocated(world, server, "spy", back)).toMatchObject({ code: "NETWORK_REFUSED" });
  expect(allocated(world, server, "proxy").ok).toBe(true);
  expect([...world.held.keys()].filter((address) => address >= back.address && address < back.address + 32)).toEqual(
    [],
  );
});

test.each([
  [0, 0],
  [3, 3],
  [30, 0],
])("it cannot block a later network: with %i addresses in use it keeps %i", (used, kept) => {
  const world = hoarded(used);
  world.crash(world.node(server));
  tick(world, 1);
  expect(ownedByServer(world, back)).toBe(32);
  tick(world);
  expect(ownedByServer(world, back)).toBe(kept);
  expect(allocated(world, office, "db", back).ok).toBe(true);
});

test("its usage record counts only for addresses that it owns", () => {
  const world = hoarded(30);
  const used = (by?: "unconfined") => world.node(admin).ipam?.status().usedAddresses(by).length;
  expect([used(), used("unconfined")]).toEqual([30, 0]);
  tick(world);
  expect(used()).toBe(0);
});

test("an offline member does not protect the hoard of a reachable host", () => {
  const world = hoarded();
  world.crash(world.node(office));
  tick(world);
  expect(ownedByServer(world, back)).toBe(0);
});

test("its removal does not protect the hoard for the length of the quarantine", () => {
  const world = hoarded();
  world.crash(world.node(server));
  world.roles.ejected.add(world.keyOf(server));
  for (const node of world.nodes) world.step(node, { kind: "members-changed" });
  tick(world);
  expect(ownedByServer(world, back)).toBe(0);
  expect(allocated(world, office, "db", back).ok).toBe(true);
});

test("an admin takes nothing that the host may have donated behind a partition", () => {
  const world = hoarded();
  world.partition([0, 1, 1]);
  expect(allocated(world, office, "db", back).ok).toBe(true);
  tick(world);
  expect(ownedByServer(world, back)).toBe(32);
});

test("a donation that crosses the takeback causes no duplicate address", () => {
  const world = hoarded();
  tick(world, 1);
  world.runFor(5_000);
  // The admin's messages are lost for a moment, too briefly for anyone to notice.
  world.groups = [0, 1, 1];
  expect(allocated(world, office, "db", back, 500).ok).toBe(true);
  world.groups = [0, 0, 0];
  world.step(world.node(admin), { kind: "unix-time", unixMs: world.now });
  for (let i = 0; i < 29; i++) world.allocate(world.node(admin), `c${i}`, back);
  world.runFor(12_000);
  expect([world.violations, world.held.size, ownedByServer(world, back)]).toEqual([[], 30, 0]);
});

test("a transfer to a key that only a dismissed admin admitted is void on every host", () => {
  const world = started(4, small);
  world.runFor(5_000);
  allocated(world, office, "first");
  world.crash(world.node(admin));
  expect(allocated(world, server, "ghost").ok).toBe(true);
  world.crash(world.node(server));
  world.roles.admitted.delete(world.keyOf(server));
  world.roles.dismissed.add(world.keyOf(admin));
  world.roles.appointed.add(world.keyOf(3));
  for (const node of world.nodes) world.step(node, { kind: "members-changed" });
  world.runFor(10_000);
  expect(world.node(office).ipam?.owners().has(world.keyOf(server))).toBe(false);
  expect(world.agrees()).toBe(true);
});
