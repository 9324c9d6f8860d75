/** The page's model of a router's answer. */
import { describe, expect, test } from "vitest";
import type { MembersView } from "../../../api/members.ts";
import type { MapHostView, MapPathView, MapView } from "../../../api/mesh-map.ts";
import { byForces, inRing } from "./layout.ts";
import { isAbout, meshOf } from "./mesh.ts";

const path: MapPathView = {
  to: "",
  path: "sleeve",
  via: null,
  why: "it answers",
  rttMicros: 200,
  loss: 0,
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  encrypted: true,
};

function host(id: string, paths: readonly Partial<MapPathView>[], rest: Partial<MapHostView> = {}): MapHostView {
  return {
    id,
    name: `host-${id}`,
    state: "reachable",
    underlay: null,
    describedMs: 0,
    version: null,
    connections: [],
    containers: [],
    paths: paths.map((one) => ({ ...path, ...one })),
    warnings: [],
    address: null,
    exposed: false,
    behindNat: false,
    cutOff: [],
    morePaths: 0,
    ...rest,
  };
}

function mesh(...hosts: readonly MapHostView[]) {
  const view: MapView = { self: "a", time: 0, hosts, flows: [] };
  return meshOf({ view, members: { members: [] } as unknown as MembersView, networks: [], routes: [] });
}

describe("a pair", () => {
  test("is as well as its worse direction, and has both", () => {
    const { pairs } = mesh(host("b", [{ to: "a", loss: 0.2 }]), host("a", [{ to: "b", path: "fast" }]));
    expect(pairs.size).toBe(1);
    expect(pairs.get("a b")).toMatchObject({ tone: "lossy", there: { path: "fast" }, back: { loss: 0.2 } });
  });

  test("over a relay is no worse for the probes that are lost where it does not go", () => {
    expect(mesh(host("a", [{ to: "b", path: "relay", via: "c", loss: 1 }]), host("b", [])).pairs.get("a b")?.tone).toBe(
      "relay",
    );
  });

  test("has the traffic that either end counts, and none that neither does", () => {
    const counted = { to: "b", bytesInPerSecond: 10, bytesOutPerSecond: 5 };
    const uncounted = { to: "a", bytesInPerSecond: null, bytesOutPerSecond: null };
    expect(mesh(host("a", [counted]), host("b", [uncounted])).pairs.get("a b")?.bytesPerSecond).toBe(15);
    expect(mesh(host("a", []), host("b", [uncounted])).pairs.get("a b")?.bytesPerSecond).toBeNull();
  });

  test("of hosts that only keep a connection is there, too", () => {
    expect(mesh(host("a", [], { connections: ["b"] }), host("b", [])).pairs.get("a b")?.tone).toBe("idle");
  });

  test("with a host that is gone is none", () => {
    expect(mesh(host("a", [{ to: "z" }])).pairs.size).toBe(0);
  });
});

test("a path is called encrypted only if it is", () => {
  const toneOf = (encrypted: boolean) =>
    mesh(host("a", [{ to: "b", encrypted }]), host("b", [])).pairs.get("a b")?.tone;
  expect([toneOf(true), toneOf(false)]).toEqual(["direct", "plain"]);
});

describe("places", () => {
  test.each([1, 2, 3, 8, 12])("%i cards are inside the layout and do not touch, also on a phone", (count) => {
    const cards = Array.from({ length: count }, () => ({ width: 200, height: 200 }));
    const { boxes, width, height } = inRing(cards, { width: 390, height: 150 });
    for (const [at, { x, y }] of boxes.entries()) {
      expect(Math.min(x, y, width - x, height - y)).toBeGreaterThan(100);
      for (const other of boxes.slice(at + 1))
        expect(Math.max(Math.abs(other.x - x), Math.abs(other.y - y))).toBeGreaterThan(200);
    }
  });

  test("among hundreds of dots, those that talk are close", () => {
    const pulls = Array.from({ length: 150 }, (_, index) => [index, 299 - index] as const);
    const hosts = byForces(300, pulls).boxes;
    const distance = (one: number, other: number) =>
      Math.hypot((hosts[one]?.x ?? 0) - (hosts[other]?.x ?? 0), (hosts[one]?.y ?? 0) - (hosts[other]?.y ?? 0));
    const mean = (lengths: readonly number[]) => lengths.reduce((sum, one) => sum + one, 0) / lengths.length;
    const talking = mean(pulls.map(([source, target]) => distance(source, target)));
    const strangers = mean(pulls.map((_, index) => distance(index, (index + 40) % 300)));
    expect(talking).toBeLessThan(strangers / 2);
  });
});

test("what is searched may be the name or address of a container", () => {
  const containers = [
    { id: "f00", name: "Web", addresses: ["10.32.0.9"], networks: [], names: ["www.weave.internal"] },
  ];
  const one = host("a", [], { containers });
  expect(["web", "WWW", "0.9", "host-a", " f00 "].map((words) => isAbout(one, words))).not.toContain(false);
  expect(isAbout(one, "db")).toBe(false);
});
