/**
 * Whole machines that crash at every persist boundary, before and after it is durable. Checked from outside: no address is held
 * twice, and once all run again their rings are equal, nothing is disputed and no address of the range is lost.
 */
import { describe, expect, it } from "vitest";
import { type Cidr, cidrSize, parseCidr } from "../base/address.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { divide } from "./testing/started-world.ts";
import { World } from "./testing/world.ts";

const range = parseCidr("10.9.0.0/26") as Cidr;

function worldOf(seed: number, count: number): World {
  return new World(seed, standInCrypto, count, () => ({ range }));
}

/** Checks the invariants of a world that has been whole and quiet for a while. */
function violationsIn(world: World): string[] {
  const found = [...world.violations];
  if (!world.agrees()) found.push("rings differ");
  for (const node of world.nodes) {
    if (!node.ipam) continue;
    const { disputed, owners, state } = node.ipam.status();
    if (state !== "ready") found.push(`${node.name} is ${state}`);
    if (disputed.length > 0) found.push(`${node.name} sees disputes`);
    const owned = owners.reduce((sum, { addresses }) => sum + addresses, 0);
    if (owned !== cidrSize(range.prefixLength)) found.push(`${node.name} sees ${owned} owned addresses`);
  }
  return found;
}

describe("a crash at a persist boundary", { timeout: 120_000 }, () => {
  /** Founding, allocations, donations, releases, a claim and a restart: everything that persists. */
  function story(world: World): void {
    world.onFailure = (node) => world.at(1_000, () => world.start(node));
    for (const node of world.nodes) world.start(node);
    divide(world);
    for (let i = 0; i < 30; i++) {
      world.allocate(world.node(0), `a${i}`);
      if (i % 10 === 0) world.allocate(world.node(1), `b${i}`);
      if (i % 10 === 9) world.release(world.node(0), `a${i - 2}`);
      if (i >= 16) world.runFor(150);
    }
    const owner = { container: "x", interface: "eth0" };
    const address = { address: range.address + 60, prefixLength: 26 };
    world.request(world.node(1), { kind: "claim", owner, address });
    world.runFor(8_000);
    for (let i = 0; i < 30; i++) world.allocate(world.node(0), `a${i}`);
    world.runFor(15_000);
  }

  it("gives nothing twice and loses nothing, whichever it is", () => {
    const whole = worldOf(11, 3);
    story(whole);
    expect(violationsIn(whole)).toEqual([]);
    expect(whole.persists).toBeGreaterThan(60);
    for (let persist = 0; persist < whole.persists; persist++) {
      for (const durable of [false, true]) {
        const world = worldOf(11, 3);
        world.crashAt = { persist, durable };
        story(world);
        expect(violationsIn(world), `persist ${persist}, ${durable ? "durable" : "lost"}`).toEqual([]);
      }
    }
  });
});

describe("a crash while space is donated", { timeout: 120_000 }, () => {
  /**
   * Right after the crash both sides are cut off, so that no host can send the crashed one its lost records. Returns the number of
   * persists up to the end of the donations.
   */
  function story(world: World): number {
    world.onFailure = (node) => {
      world.at(100, () => world.partition([0, 1]));
      world.at(1_000, () => world.start(node));
    };
    for (let i = 0; i < 54; i++) {
      if (i >= 31) world.runFor(100);
      world.allocate(world.node(0), `a${i}`);
    }
    world.runFor(15_000);
    const { persists } = world;
    for (let i = 0; i < 62; i++) for (const node of world.nodes) world.allocate(node, `last${i}`);
    world.runFor(20_000);
    return persists;
  }

  function booted(): World {
    const world = worldOf(5, 2);
    for (const node of world.nodes) world.start(node);
    return divide(world);
  }

  it("gives nothing twice, even when no host remembers what was forgotten", () => {
    const whole = booted();
    const first = whole.persists;
    const end = story(whole);
    expect(whole.violations).toEqual([]);
    expect(whole.events.filter((line) => line.includes("space-donated")).length).toBeGreaterThan(1);
    for (let persist = first; persist < end; persist++) {
      for (const durable of [false, true]) {
        const world = booted();
        world.crashAt = { persist, durable };
        story(world);
        expect(world.violations, `persist ${persist}, ${durable ? "durable" : "lost"}`).toEqual([]);
      }
    }
  });
});
