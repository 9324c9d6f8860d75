/** A host takes space before its first container, where that does not make addresses scarce. */
import { expect, test } from "vitest";
import { type Cidr, cidrContains, parseCidr } from "../base/address.ts";
import type { IpamReply } from "./ipam-types.ts";
import { sizeOf } from "./range.ts";
import { allocated, range, small, started } from "./testing/started-world.ts";
import type { World } from "./testing/world.ts";

/** Returns the second host's space. */
function reserved(world: World, subnet: Cidr, avoid: readonly Cidr[] = []) {
  const replies: IpamReply[] = [];
  world.request(world.node(1), { kind: "reserve", subnet, avoid }, (reply) => replies.push(reply));
  world.runFor(12_000);
  expect(replies).toEqual([{ ok: true, done: true }]);
  return world.node(1).ipam?.status().owned ?? [];
}

test("a host with a reserve assigns addresses while the founder is off, and takes no second one", () => {
  const world = started(2);
  const first = reserved(world, range);
  expect(reserved(world, range)).toEqual(first);
  world.crash(world.node(0));
  expect(allocated(world, 1, "first")).toMatchObject({ ok: true });
  expect(world.violations).toEqual([]);
});

test("the reserve lies outside the subnets to avoid", () => {
  const taken = ["10.40.0.0/13", "10.36.0.0/14", "10.32.0.0/15"].map((text) => parseCidr(text) as Cidr);
  const owned = reserved(started(2), range, taken);
  expect(sizeOf(owned)).toBeGreaterThanOrEqual(16);
  expect(owned.filter(({ start }) => taken.some((one) => cidrContains(one, start)))).toEqual([]);
});

test("no host takes one in a small subnet, and an ephemeral host never does", () => {
  expect(reserved(started(2, small), small)).toEqual([]);
  const world = started(2);
  world.roles.terms.set(world.keyOf(1), { networks: undefined, ephemeralSeconds: 60 });
  expect(reserved(world, range)).toEqual([]);
});
