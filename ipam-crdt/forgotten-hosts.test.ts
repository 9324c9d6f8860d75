/** The ring's part in forgetting departed hosts (mesh/members/README.md#forgetting-departed-hosts). */
import { expect, test } from "vitest";
import { allocated, divided, ownedBy, small, started } from "./testing/started-world.ts";

test("the ring needs a host that has left until an admin has confirmed its transfer", () => {
  const world = divided(3, small);
  const isNeeded = () => world.node(1).ipam?.neededHosts()?.has(world.keyOf(2));
  expect(isNeeded()).toBe(true);
  world.partition([0, 1, 1]);
  world.runFor(200);
  world.request(world.node(2), { kind: "leave" });
  world.runFor(5_000);
  expect([ownedBy(world, 2, 1), isNeeded()]).toEqual([0, true]);
  world.partition([0, 0, 0]);
  world.runFor(10_000);
  expect(isNeeded()).toBe(false);
});

test("a host that was cut off drops its transfer to a host that the mesh has forgotten meanwhile", () => {
  const world = started(3, small);
  world.runFor(4_000);
  allocated(world, 1, "first");
  const owned = ownedBy(world, 1);
  world.partition([0, 1, 1]);
  world.runFor(200);
  expect(allocated(world, 2, "second").ok).toBe(true);
  world.crash(world.node(2));
  world.roles.admitted.delete(world.keyOf(2));
  world.roles.forgotten.add(world.keyOf(2));
  for (const node of world.nodes) world.step(node, { kind: "members-changed" });
  world.partition([0, 0, 0]);
  world.runFor(10_000);
  expect([world.agrees(), ownedBy(world, 1, 1)]).toEqual([true, owned]);
  expect(world.node(1).ipam?.hasUsageOf(world.keyOf(2))).toBe(false);
});
