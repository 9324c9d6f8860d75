/** After a launch, addresses are quarantined only at their owner. Otherwise a host would reject the space that it asks for, and ask for more. */
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../base/address.ts";
import { sizeOf } from "./range.ts";
import { addressIn, allocated, divided, small, started } from "./testing/started-world.ts";
import type { World } from "./testing/world.ts";

/** Smaller than one block of a usage record. */
const tiny = parseCidr("10.9.0.0/27") as Cidr;

/** Two hosts with 15 usable addresses each. */
function pair(): World {
  const world = divided(2, tiny);
  world.runFor(20_000);
  return world;
}

function restart(world: World, index: number, disk = world.node(index).disk.values): void {
  const node = world.node(index);
  world.crash(node);
  node.disk.values = disk;
  world.start(node);
  world.runFor(3_000);
}

function allocateMany(world: World, index: number, count: number): readonly string[] {
  const containers = Array.from({ length: count }, (_, i) => `c${i}`);
  for (const container of containers) addressIn(allocated(world, index, container, undefined, 500));
  return containers;
}

function expectBothAllocate(world: World): void {
  for (const index of [0, 1]) expect(allocated(world, index, "next", undefined, 2_000)).toMatchObject({ ok: true });
  expect(world.violations).toEqual([]);
}

test("a restored host uses the space that it gets from the same block, and leaves the giver some", () => {
  const world = pair();
  const copy = new Map(world.node(0).disk.values);
  allocateMany(world, 0, 1);
  restart(world, 0, copy);
  expectBothAllocate(world);
});

test("a restored host that owns no addresses uses the first that it gets", () => {
  const world = started(2, small);
  world.runFor(5_000);
  const copy = new Map(world.node(1).disk.values);
  addressIn(allocated(world, 1, "gone", tiny));
  const [given] = world.node(1).ipam?.status().owned ?? [];
  world.release(world.node(1), "gone");
  for (let address = given?.start ?? 0; address < (given?.end ?? 0); address++) {
    const owner = { container: `k${address}`, interface: "eth0" };
    world.request(world.node(0), { kind: "claim", owner, address: { address, prefixLength: 24 } });
  }
  world.runFor(5_000);
  expect(sizeOf(world.node(1).ipam?.status().owned ?? [])).toBe(0);
  restart(world, 1, copy);
  addressIn(allocated(world, 1, "next"));
  const [received] = world.node(1).ipam?.status().owned ?? [];
  expect(world.held.get(received?.start ?? 0)).toBe("h2/next");
});

test("a restarted host uses addresses that it once released, gave away and gets again", () => {
  const world = pair();
  for (const container of allocateMany(world, 0, 30)) world.release(world.node(0), container);
  world.runFor(61_000);
  allocateMany(world, 1, 1);
  restart(world, 0);
  expectBothAllocate(world);
});

test("an address that a host claimed before its restart is still quarantined when it arrives late", () => {
  const world = pair();
  allocated(world, 1, "gone");
  const [released = 0] = world.held.keys();
  world.release(world.node(1), "gone");
  const owner = { container: "impatient", interface: "eth0" };
  world.request(world.node(0), { kind: "claim", owner, address: { address: released, prefixLength: 27 } });
  world.crash(world.node(0));
  world.runFor(1_000);
  world.partition([0, 1]);
  world.start(world.node(0));
  world.runFor(11_000);
  world.partition([0, 0]);
  world.runFor(5_000);
  expect(sizeOf(world.node(0).ipam?.status().owned ?? [])).toBe(17);
  allocateMany(world, 0, 20);
  expect(world.held.has(released)).toBe(false);
});

test("a restored host that crashes before it has caught up still skips the addresses that it may have assigned last", () => {
  const world = divided(3);
  world.runFor(20_000);
  const copy = new Map(world.node(0).disk.values);
  for (let i = 0; i < 62; i++) world.allocate(world.node(0), `known${i}`);
  world.runFor(5_000);
  world.partition([0, 1, 1]);
  for (let i = 0; i < 20; i++) world.allocate(world.node(0), `unknown${i}`);
  world.runFor(100);
  world.crash(world.node(0));
  world.node(0).disk.values = copy;
  world.partition([0, 0, 0]);
  world.start(world.node(0));
  while (world.node(0).ipam?.status().state !== "quarantined" && world.now < 60_000) world.runFor(1);
  expect(world.node(0).ipam?.status().state).toBe("quarantined");
  restart(world, 0);
  allocateMany(world, 0, 20);
  expect(world.violations).toEqual([]);
});
