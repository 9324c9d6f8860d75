/** Two separately founded meshes whose hosts are connected: they stay apart, and both work. */

import { describe, expect, it } from "vitest";
import { type Cidr, parseCidr } from "../base/address.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { allocated } from "./testing/started-world.ts";
import { World } from "./testing/world.ts";

const ranges = ["10.8.0.0/24", "10.9.0.0/24"].map((text) => parseCidr(text) as Cidr);

/** h1 and h2 are one mesh, h3 and h4 the other; then all four are connected. */
function joinedMeshes(): World {
  const world = new World(11, standInCrypto, 4, (i) => ({
    founds: i % 2 === 0,
    range: ranges[i >> 1] as Cidr,
  }));
  world.partition([0, 0, 1, 1]);
  for (const node of world.nodes) world.start(node);
  world.runFor(8_000);
  world.partition([0, 0, 0, 0]);
  world.runFor(5_000);
  return world;
}

describe("two meshes that were joined", () => {
  it("go on giving out addresses, hand space to their own only, and take nothing of the other", () => {
    const world = joinedMeshes();
    for (let i = 0; i < 40; i++) expect(allocated(world, i % 4, `c${i}`, undefined, 2_000)).toMatchObject({ ok: true });
    expect(world.violations).toEqual([]);
    const owners = (node: number) =>
      world
        .node(node)
        .ipam?.status()
        .owners.map(({ key }) => world.nodes.find(({ identity }) => identity.key === key)?.name)
        .toSorted();
    expect([owners(0), owners(3)]).toEqual([
      ["h1", "h2"],
      ["h3", "h4"],
    ]);
    // The last host of a mesh has no other to which it could hand over.
    world.crash(world.node(1));
    world.runFor(1_000);
    world.request(world.node(0), { kind: "leave" });
    world.runFor(6_000);
    expect(world.events.filter((text) => text.includes("space-handed-over"))).toEqual([]);
    expect(world.node(2).ipam?.status().disputed).toEqual([]);
  });
});

describe("a mesh that routes", () => {
  it("is followed by hosts that shall route, and by no other, whichever host reports it", () => {
    const modes = ["routed", "routed", "routed", "bridged", undefined, "routed"] as const;
    const world = new World(12, standInCrypto, 6, (i) => ({
      range: ranges[i === 5 ? 1 : 0] as Cidr,
      mode: modes[i],
    }));
    for (const index of [0, 1]) world.start(world.node(index));
    world.runFor(8_000);
    for (const index of [2, 3, 4, 5]) world.start(world.node(index));
    world.runFor(8_000);
    const modeOf = (index: number) => world.node(index).ipam?.status().mode;
    expect(modes.map((_, index) => modeOf(index))).toEqual([
      "routed",
      "routed",
      "routed",
      undefined,
      undefined,
      undefined,
    ]);
  });
});
