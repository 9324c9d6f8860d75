/** A host whose disk was restored to an earlier copy does not give out the same addresses again. */
import { describe, expect, it } from "vitest";
import { type Cidr, parseCidr } from "../base/address.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import type { IpamStatus } from "./ipam-types.ts";
import { addressIn, allocated, divided, ownedBy, range, small, started, takeOver } from "./testing/started-world.ts";
import { World } from "./testing/world.ts";

function statusOf(world: World, index: number): IpamStatus {
  return world.node(index).ipam?.status() as IpamStatus;
}

/** Crashes a host and starts it with the disk that it had at the beginning of `meanwhile`. */
function restore(world: World, index: number, meanwhile: () => void): void {
  const node = world.node(index);
  const copy = new Map(node.disk.values);
  meanwhile();
  world.crash(node);
  node.disk.values = copy;
  world.start(node);
}

it.each([
  ["keeps running", false],
  ["restarts", true],
])("a host that %s while its admission is void does not take its store for an old copy", (_, restarts) => {
  const world = divided(3, small);
  const node = world.node(2);
  const changeAdmission = (change: "add" | "delete") => {
    world.roles.admitted[change](world.keyOf(2));
    for (const each of world.nodes) world.step(each, { kind: "members-changed" });
    world.runFor(20_000);
  };
  for (const container of ["stays", "ends"]) allocated(world, 2, container);
  changeAdmission("delete");
  if (restarts) restore(world, 2, () => {});
  world.runFor(20_000);
  world.release(node, "ends");
  changeAdmission("add");
  expect(world.events.filter((line) => line.includes("store-outdated"))).toEqual([]);
  expect(statusOf(world, 2)).toMatchObject({ withheld: [], allocations: [{ owner: { container: "stays" } }] });
  expect([...statusOf(world, 0).usedAddresses()]).toHaveLength(1);
});

describe("an old copy of the store", () => {
  it("gives nothing twice while one neighbour lives", () => {
    const world = divided(2, small);
    world.runFor(20_000);
    for (let i = 0; i < 5; i++) world.allocate(world.node(0), `old${i}`);
    world.runFor(5_000);
    const copy = new Map(world.node(0).disk.values);
    for (let i = 0; i < 20; i++) world.allocate(world.node(0), `new${i}`);
    world.runFor(5_000);
    world.crash(world.node(0));
    world.node(0).disk.values = copy;
    world.start(world.node(0));
    for (let i = 0; i < 40; i++) world.allocate(world.node(0), `again${i}`);
    world.runFor(20_000);
    expect(world.held.size).toBe(65);
    expect(world.violations).toEqual([]);
    expect(world.events.some((line) => line.includes("store-outdated"))).toBe(true);
    expect(world.node(0).ipam?.status()).toMatchObject({ state: "ready" });
    expect(world.node(0).ipam?.status().withheld.length).toBe(25);
  });

  it("gives neither its own addresses nor its twin's again after its fence has lifted", () => {
    const world = divided(2, small);
    world.runFor(20_000);
    const node = world.node(0);
    // The twin's record is the newer one, and calls the original's addresses free.
    restore(world, 0, () => {
      for (let i = 0; i < 10; i++) allocated(world, 0, `twin${i}`, parseCidr("10.9.0.32/27"));
      world.runFor(5_000);
      world.partition([0, 1]);
    });
    world.runFor(15_000);
    for (let i = 0; i < 3; i++) addressIn(allocated(world, 0, `original${i}`));
    world.step(node, { kind: "fenced" });
    world.partition([0, 0]);
    world.runFor(30_000);
    world.step(node, { kind: "fence-lifted" });
    world.runFor(120_000);
    for (let i = 0; i < 130; i++) world.allocate(node, `later${i}`);
    world.runFor(20_000);
    expect(world.violations).toEqual([]);
    expect(world.held.size).toBe(143);
  });

  it("quarantines an address that was freed in the forgotten time", () => {
    const world = divided(2, small);
    world.runFor(20_000);
    addressIn(allocated(world, 0, "first"));
    const copy = new Map(world.node(0).disk.values);
    const forgotten = addressIn(allocated(world, 0, "forgotten"));
    world.release(world.node(0), "forgotten");
    world.runFor(5_000);
    world.crash(world.node(0));
    world.node(0).disk.values = copy;
    world.start(world.node(0));
    // The block that contains it is quarantined for a minute, because it is unknown which of its addresses were released; so do
    // the next 32.
    expect(forgotten).toBe("10.9.0.2/24");
    expect(addressIn(allocated(world, 0, "soon"))).toBe("10.9.0.96/24");
    world.runFor(60_000);
    expect(addressIn(allocated(world, 0, "later", parseCidr("10.9.0.0/26")))).toBe("10.9.0.2/26");
    expect(world.violations).toEqual([]);
  });

  it("gives nothing twice that no other host knew before the crash, though it began a new block", () => {
    const world = divided(2);
    world.runFor(20_000);
    const copy = new Map(world.node(0).disk.values);
    for (let i = 0; i < 62; i++) world.allocate(world.node(0), `told${i}`);
    world.runFor(5_000);
    world.partition([0, 1]);
    for (let i = 0; i < 20; i++) world.allocate(world.node(0), `untold${i}`);
    world.runFor(100);
    expect(world.held.size).toBe(82);
    world.crash(world.node(0));
    world.node(0).disk.values = copy;
    world.partition([0, 0]);
    world.start(world.node(0));
    for (let i = 0; i < 100; i++) world.allocate(world.node(0), `again${i}`);
    world.runFor(20_000);
    expect(world.held.size).toBe(182);
    expect(world.violations).toEqual([]);
  });

  it("disputes nothing that a decision gave its host and that it gave away in the forgotten time", () => {
    const world = divided(3, small);
    world.runFor(20_000);
    world.crash(world.node(2));
    world.runFor(60_000);
    takeOver(world, 0, 2);
    expect(ownedBy(world, 2, 1)).toBe(0);
    const [heir, other] = [0, 1];
    const before = ownedBy(world, heir, other);
    restore(world, heir, () => {
      for (let i = 0; i < 150; i++) world.allocate(world.node(other), `new${i}`);
      world.runFor(5_000);
      expect(ownedBy(world, heir, other)).toBeLessThan(before);
    });
    world.runFor(20_000);
    for (const index of [heir, other]) expect(statusOf(world, index)).toMatchObject({ disputed: [], state: "ready" });
    expect(world.violations).toEqual([]);
  });

  it("continues unconfirmed after 10 s without an answer", () => {
    const world = divided(2, small);
    world.runFor(20_000);
    world.crash(world.node(1));
    world.crash(world.node(0));
    world.start(world.node(0));
    expect(allocated(world, 0, "c", undefined, 9_000)).toMatchObject({ code: "NONE" });
    expect(addressIn(allocated(world, 0, "d", undefined, 2_000))).toMatch(/\/24$/);
    expect(world.node(0).ipam?.status().state).toBe("unconfirmed");
  });
});

describe("an old copy of the store, while the only host that knows better is off", () => {
  /** h1 forgets that it gave half of the range to the node `off`, which has 20 containers. The third host knows nothing of it. */
  function forgetful(seed: number, subnet?: Cidr, off = 1): World {
    const world = started(3, range, { seed });
    const isolate = (alone: number) => world.partition([0, 1, 2].map((index) => Number(index === alone)));
    world.runFor(4_000);
    isolate(3 - off);
    restore(world, 0, () => {
      addressIn(allocated(world, off, "first", undefined, 1_000));
      for (let i = 0; i < 20; i++) world.allocate(world.node(off), `known${i}`, subnet);
      world.runFor(1_000);
      isolate(off);
    });
    world.runFor(1_000);
    return world;
  }

  // The block lies in the forgotten half in some seeds. The order of the keys decides how that dispute ends.
  it.each([1, 2, 3, 4].flatMap((seed) => [1, 2].map((off) => ({ seed, off }))))(
    "gives another host a small block at once, which stays in use: %o",
    ({ seed, off }) => {
      const world = forgetful(seed, undefined, off);
      for (let i = 0; i < 20; i++) addressIn(allocated(world, 3 - off, `new${i}`, undefined, 200));
      expect(ownedBy(world, 3 - off, 0)).toBe(256);
      world.partition([0, 0, 0]);
      world.runFor(20_000);
      expect(world.violations).toEqual([]);
      for (const index of [0, 1, 2]) expect(statusOf(world, index)).toMatchObject({ disputed: [], isCautious: false });
      for (const [address, holder] of world.held)
        expect(statusOf(world, 0).ownerOf(address)).toBe(world.keyOf(holder.startsWith("h2") ? 1 : 2));
    },
  );

  it("gives its own containers other addresses than the first ones of a subnet", () => {
    const subnet = parseCidr("10.44.0.0/16") as Cidr;
    const world = forgetful(1, subnet);
    for (let i = 0; i < 100; i++) addressIn(allocated(world, 0, `own${i}`, subnet, 1));
    expect(world.violations).toEqual([]);
  });

  it("adds few tokens, however long that lasts", () => {
    const world = forgetful(1);
    for (let i = 0; i < 1_000; i++) world.allocate(world.node(2), `new${i}`);
    world.runFor(5_000);
    expect(world.held.size).toBe(1_021);
    expect(statusOf(world, 0).tokens).toBeLessThanOrEqual(9);
  });

  it("gives half of its addresses again when that host is removed", () => {
    const world = forgetful(1);
    world.roles.admitted.delete(world.keyOf(1));
    world.step(world.node(0), { kind: "members-changed" });
    addressIn(allocated(world, 2, "new"));
    expect(ownedBy(world, 2, 0)).toBe(2 ** 19);
  });
});

it("a founder that has forgotten all other members gives a small block to a new one", () => {
  const world = new World(1, standInCrypto, 3, () => ({ range }));
  const launch = (index: number) => {
    world.roles.admitted.add(world.keyOf(index));
    world.step(world.node(0), { kind: "members-changed" });
    world.start(world.node(index));
  };
  world.roles.admitted.clear();
  launch(0);
  restore(world, 0, () => {
    launch(1);
    addressIn(allocated(world, 1, "known"));
    world.crash(world.node(1));
    world.roles.admitted.delete(world.keyOf(1));
  });
  launch(2);
  addressIn(allocated(world, 2, "new"));
  expect(ownedBy(world, 2, 0)).toBe(256);
  expect(world.violations).toEqual([]);
});

it("a launched host is cautious until each of many members has answered, though they never run at the same time", () => {
  const world = started(12);
  world.runFor(4_000);
  world.crash(world.node(11));
  restore(world, 0, () => {});
  world.runFor(30_000);
  expect(statusOf(world, 0)).toMatchObject({ state: "ready", isCautious: true });
  world.crash(world.node(10));
  world.start(world.node(11));
  world.runFor(2_000);
  expect(statusOf(world, 0).isCautious).toBe(false);
});
