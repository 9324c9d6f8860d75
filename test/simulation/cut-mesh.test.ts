/**
 * A mesh that stays cut for longer than any fault of a random scenario: each part converges by itself (peers, links,
 * routes over relays, broadcasts), and the whole one when the cut ends.
 */

import { describe, expect, it } from "vitest";
import { alike, runningFor } from "./by-hand.ts";
import { checkReach } from "./settled-checkers.ts";
import type { World } from "./world.ts";

const isFull = process.env["WEAVE_TEST_FULL"] !== undefined;
const hosts = 7;

/** Both directions between every two hosts that `isCut` names. */
function cut(world: World, isCut: (a: number, b: number) => boolean): void {
  for (const { index: a } of world.hosts) {
    for (const { index: b } of world.hosts) if (a !== b && isCut(Math.min(a, b), Math.max(a, b))) world.cut(a, b);
  }
}

const shapes: readonly (readonly [name: string, isCut: (a: number, b: number) => boolean])[] = [
  ["in two parts", (a, b) => a < 3 && b >= 3],
  ["in two parts that one host hears both of", (a, b) => a < 3 && b > 3],
  ["to a line", (a, b) => b - a > 1],
  ["to a star", (a) => a > 0],
  ["in three parts, one of them a single host", (a, b) => (a < 3 && b >= 3) || b === 6],
];

/** A full mesh, and one with fewer links a host than it has hosts. The star's centre uses all the headroom. */
const limits = [0, 4];
const cases = shapes.flatMap(([name, isCut], at) =>
  (isFull ? limits : [limits[at % 2] as number]).map((limit) => [name, limit, isCut] as const),
);

describe("a mesh that is cut", () => {
  it.each(cases)("%s, with a limit of %i, comes to rest as it is, and again when the cut ends", (_, limit, isCut) => {
    const world = runningFor(10_000, alike(hosts, { connectionLimit: limit }));
    cut(world, isCut);
    world.time.runUntil(70_000);
    checkReach(world);
    world.heal();
    world.time.runUntil(world.time.now + 40_000);
    checkReach(world);
    expect(world.violations).toEqual([]);
  });
});
