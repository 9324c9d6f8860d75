/** The ring and its admins: the founder, transfers with and without an admin, and ejected hosts. */
import { expect, test } from "vitest";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { envelopeBytes } from "../gossip/signed-record.ts";
import { sizeOf } from "./range.ts";
import { decodeContent } from "./record.ts";
import { addressIn, allocated, divided, eject, ownedBy, small, started, takeOver } from "./testing/started-world.ts";
import { World, type WorldNode } from "./testing/world.ts";
import { encodeIpamMessage } from "./wire.ts";

/** All running hosts agree, each address has one owner, and no container has the address of another. */
function checkWhole(world: World): void {
  expect(world.violations).toEqual([]);
  expect(world.agrees()).toBe(true);
  const status = world.nodes.find(({ ipam }) => ipam)?.ipam?.status();
  expect(status?.disputed).toEqual([]);
  expect(sizeOf(status?.parts().filter(({ owner }) => owner !== undefined) ?? [])).toBe(256);
}

test("hosts give addresses while no admin is there, and an admin confirms the transfers when it is back", () => {
  const world = started(4, small);
  allocated(world, 1, "c");
  world.partition([0, 1, 1, 1]);
  for (const index of [2, 3]) expect(addressIn(allocated(world, index, "c"))).toMatch(/^10/);
  const before = [1, 2, 3].map((index) => ownedBy(world, index, 1));
  expect(world.agrees()).toBe(false);
  world.partition([0, 0, 0, 0]);
  world.runFor(20_000);
  expect([1, 2, 3].map((index) => ownedBy(world, index))).toEqual(before);
  const authors = [world.keyOf(1), world.keyOf(2), world.keyOf(3)];
  for (const key of authors) expect(world.node(0).ipam?.status().explainPeer(key).records).toBe(1);
  const status = world.node(0).ipam?.status();
  const origins = authors.map((key) => status?.explainAddress(status.explainPeer(key).ranges[0]?.start ?? 0).claims[0]);
  expect(origins.map((claim) => claim?.origin.kind)).toContain("confirmed");
  checkWhole(world);
});

test("two admins that take an ejected host's addresses at the same time give none twice and lose none", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const world = started(4, small, { admins: 2, seed });
    for (const index of [1, 2, 3]) for (const name of ["a", "b"]) allocated(world, index, name, undefined, 5_000);
    const ejected = world.node(2 + (seed % 2));
    world.forgetHeldAddresses(ejected);
    world.crash(ejected);
    world.runFor(1_000);
    for (const index of [0, 1]) {
      eject(world, index, ejected.index);
      world.runFor(seed % 4);
    }
    for (let i = 0; i < 200; i++) world.at(i, () => world.allocate(world.node(i % 2), `new${i}`));
    world.runFor(30_000);
    expect(ownedBy(world, ejected.index)).toBe(0);
    checkWhole(world);
  }
});

test("the decisions of two separated admins both stay, until the next decision replaces them", () => {
  const world = divided(6, small, { admins: 2 });
  const decisionsOn = ({ disk }: WorldNode) =>
    disk.keys("ring/").filter((key) => decodeContent(disk.get(key)!.subarray(envelopeBytes))?.kind === "decision");
  const lose = (admin: number, lost: number) => {
    world.crash(world.node(lost));
    takeOver(world, admin, lost);
  };
  world.partition([0, 1, 0, 0, 0, 0]);
  for (const lost of [2, 3]) lose(0, lost);
  world.roles.ejected.clear();
  for (const lost of [4, 5]) lose(1, lost);
  world.partition([0, 0, 0, 0, 0, 0]);
  world.runFor(10_000);
  expect(decisionsOn(world.node(0)).length).toBeGreaterThan(1);
  lose(0, 1);
  expect(decisionsOn(world.node(0))).toHaveLength(1);
});

/**
 * Node 2 gives node 3 a block while the admins 0 and 1 are off. Then node 2 is lost, and both admins start while node 3 is out
 * of reach: node 0 with its ring, and node 1 as a new machine.
 */
function withUnknownTransfer(): World {
  const world = new World(1, standInCrypto, 4, () => ({ range: small }));
  world.roles.appointed.add(world.keyOf(1));
  for (const index of [0, 2, 3]) world.start(world.node(index));
  allocated(world, 2, "c");
  world.crash(world.node(0));
  expect(addressIn(allocated(world, 3, "c"))).toMatch(/^10/);
  world.forgetHeldAddresses(world.node(2));
  world.crash(world.node(2));
  world.partition([0, 0, 1, 1]);
  for (const index of [0, 1]) world.start(world.node(index));
  world.runFor(15_000);
  return world;
}

const awaitedBy = (world: World, admin: number) => world.node(admin).ipam?.status().takeoverAwaits;

test.each([
  ["was launched again", 0],
  ["has just joined", 1],
])("an admin that %s takes no addresses until every member has answered", (_, admin) => {
  const world = withUnknownTransfer();
  const given = ownedBy(world, 3, 3);
  expect(awaitedBy(world, admin)).toEqual([]);
  takeOver(world, admin, 2);
  world.runFor(60_000);
  expect(ownedBy(world, 2)).toBeGreaterThan(given);
  expect(awaitedBy(world, admin)).toEqual([world.keyOf(3)]);
  world.partition([0, 0, 0, 0]);
  world.runFor(10_000);
  expect([ownedBy(world, 2), ownedBy(world, 3), awaitedBy(world, admin)]).toEqual([0, given, []]);
  checkWhole(world);
});

test("a takeover waits no longer for a member that is ejected too", () => {
  const world = withUnknownTransfer();
  takeOver(world, 0, 2);
  expect(awaitedBy(world, 0)).toEqual([world.keyOf(3)]);
  takeOver(world, 0, 3);
  expect([ownedBy(world, 2), awaitedBy(world, 0)]).toEqual([0, []]);
});

test("a host keeps its addresses if its ejection is undone while the takeover waits", () => {
  const world = withUnknownTransfer();
  takeOver(world, 0, 2);
  world.roles.ejected.clear();
  world.step(world.node(0), { kind: "members-changed" });
  world.start(world.node(2));
  world.partition([0, 0, 0, 0]);
  world.runFor(20_000);
  expect(world.node(0).ipam?.status()).toMatchObject({ isCautious: false, epoch: 0 });
  expect(ownedBy(world, 2)).toBeGreaterThan(0);
});

const subnet = { address: small.address + 64, prefixLength: 28 };
const confined = { networks: [{ name: "robots", subnet }], ephemeralSeconds: undefined };

test.each([
  ["a member", 128, () => undefined],
  ["no confined host", 0, (world: World) => world.roles.terms.set(world.keyOf(2), confined)],
  ["no ejected host", 0, (world: World) => world.roles.ejected.add(world.keyOf(2))],
])("a takeover leaves to %s the block that it has by a void token of a dismissed admin", (_, left, change) => {
  const world = started(3, small, { admins: 2 });
  world.runFor(5_000);
  world.partition([0, 1, 0]);
  allocated(world, 2, "c");
  expect([ownedBy(world, 2, 2), ownedBy(world, 2, 1)]).toEqual([128, 0]);
  world.crash(world.node(0));
  world.roles.dismissed.add(world.keyOf(0));
  world.step(world.node(1), { kind: "members-changed" });
  world.partition([0, 0, 0]);
  world.runFor(5_000);
  change(world);
  takeOver(world, 1, 0);
  expect([ownedBy(world, 1, 1), ownedBy(world, 2, 1)]).toEqual([256 - left, left]);
});

// The void token has replaced the takeover's token on its author, which gets that one back only after the seal.
test("a dismissed admin does not regain an address that it took over, and then gave away by a void token", () => {
  const world = started(4, small, { admins: 2 });
  const claim = (node: number, offset: number) => {
    const address = { address: small.address + offset, prefixLength: small.prefixLength };
    world.request(world.node(node), { kind: "claim", owner: { container: "c", interface: "eth0" }, address });
    world.runFor(5_000);
  };
  // The neighbouring address has another owner, so the takeover cannot merge the address into a larger block.
  claim(1, 8);
  claim(3, 9);
  world.crash(world.node(3));
  takeOver(world, 0, 3);
  world.partition([0, 1, 0, 2]);
  claim(2, 9);
  world.roles.dismissed.add(world.keyOf(0));
  for (const index of [0, 1, 2]) world.step(world.node(index), { kind: "members-changed" });
  world.runFor(1_000);
  // Node 2 stays away, so it cannot ask for its container's address again.
  world.partition([0, 0, 1, 2]);
  world.runFor(20_000);
  expect([ownedBy(world, 2, 0), ownedBy(world, 2, 1)]).toEqual([1, 1]);
});

test("another admin confirms what a dismissed one wrote", () => {
  const world = started(3, small, { admins: 2 });
  for (const index of [1, 2]) allocated(world, index, "c");
  const before = [1, 2].map((index) => ownedBy(world, index, 1));
  world.roles.dismissed.add(world.keyOf(0));
  world.crash(world.node(0));
  for (const node of world.nodes) world.step(node, { kind: "members-changed" });
  world.runFor(10_000);
  expect([1, 2].map((index) => ownedBy(world, index, 1))).toEqual(before);
  expect(world.node(1).ipam?.status().explainPeer(world.keyOf(0)).records).toBe(1);
});

test("a confined host gets addresses only in its subnet, even if it asks for more or another host leaves", () => {
  const world = started(3, small);
  world.roles.terms.set(world.keyOf(2), confined);
  expect(allocated(world, 2, "other")).toMatchObject({ code: "NETWORK_REFUSED" });
  expect(addressIn(allocated(world, 2, "robot", subnet))).toMatch(/^10\.9\.0\.7\d\/28$/);
  const owned = ownedBy(world, 2);
  const meshId = world.node(0).ipam?.status().meshId;
  for (const wanted of [small, { address: small.address + 9, prefixLength: 32 }]) {
    const payload = encodeIpamMessage(meshId, { kind: "space-request", number: 1, ...wanted });
    world.step(world.node(0), { kind: "unicast", source: world.keyOf(2), payload });
  }
  // It is the only other owner, which a host that leaves would prefer.
  world.request(world.node(0), { kind: "leave" }, () => {});
  world.runFor(10_000);
  // The request for the whole range got half of what was left in its subnet.
  expect([owned, ownedBy(world, 1, 1), ownedBy(world, 2, 1)]).toEqual([8, 244, 12]);
  expect(world.node(2).ipam?.status().owned).toEqual([{ start: subnet.address + 4, end: subnet.address + 16 }]);
});

test("an ephemeral host gets a small block first, and larger ones when it needs them", () => {
  const world = started(2, small);
  world.roles.terms.set(world.keyOf(1), { networks: undefined, ephemeralSeconds: 60 });
  allocated(world, 1, "first");
  expect(ownedBy(world, 1)).toBe(16);
  for (let at = 0; at < 40; at++) expect(addressIn(allocated(world, 1, `c${at}`))).toMatch(/^10/);
  expect(ownedBy(world, 1)).toBe(64);
  checkWhole(world);
});
