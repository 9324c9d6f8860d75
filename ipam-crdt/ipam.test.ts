/** Whole machines in the toy world: founding, allocation, donation, restart, removal, leaving. */
import { describe, expect, it } from "vitest";
import { type Cidr, formatIpv4, type Ipv4, parseCidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import type { IpamReply } from "./ipam-types.ts";
import { addressIn, allocated, divided, range, small, started, takeOver } from "./testing/started-world.ts";
import { World } from "./testing/world.ts";
import { encodeIpamMessage } from "./wire.ts";

describe("founding", () => {
  /** Hosts that wait for a ring. The first is an admin. */
  function waiting(count: number): World {
    const world = new World(3, standInCrypto, count, () => ({ range, founds: false }));
    world.roles.appointed.add(world.keyOf(0));
    for (const node of world.nodes) world.start(node);
    return world;
  }

  it("gives the founder the whole range at once, and a later host gets a part", () => {
    const world = new World(3, standInCrypto, 2, () => ({ range }));
    world.start(world.node(0));
    expect(addressIn(allocated(world, 0, "c1", undefined, 10))).toBe("10.32.0.1/12");
    world.start(world.node(1));
    expect(addressIn(allocated(world, 1, "c2", undefined, 5_000))).toBe("10.44.0.1/12");
    expect(world.agrees()).toBe(true);
    expect(world.nodes.map(({ meshOutputs }) => meshOutputs)).toEqual([1, 1]);
  });

  it("answers the requests that waited, from the range that the founder is told", () => {
    const world = waiting(2);
    world.allocate(world.node(1), "c");
    world.runFor(20_000);
    expect(world.nodes.map(({ ipam }) => ipam?.needsRing())).toEqual([false, true]);
    expect(world.node(1).ipam?.status().state).toBe("awaiting-ring");
    world.step(world.node(0), { kind: "found", range: small });
    world.runFor(5_000);
    expect([...world.held]).toEqual([[small.address + 128, "h2/c"]]);
  });

  it("is not done by a member, or by a fenced admin", () => {
    const world = waiting(2);
    world.step(world.node(0), { kind: "fenced" });
    for (const node of world.nodes) world.step(node, { kind: "found", range });
    expect(world.nodes.map(({ ipam }) => ipam?.hasRing())).toEqual([false, false]);
  });

  it("makes the same mesh again if the founder lost its store, and another one on another host", () => {
    const meshIdOf = (founder: number, seed: number) => {
      const world = new World(seed, standInCrypto, 2, (i) => ({ range, founds: i === founder }));
      world.start(world.node(founder));
      const { meshId, ipv6Prefix } = world.node(founder).ipam!.status();
      return { meshId, ipv6Prefix };
    };
    expect(meshIdOf(0, 1)).toEqual(meshIdOf(0, 2));
    expect(meshIdOf(1, 1).ipv6Prefix).not.toEqual(meshIdOf(0, 1).ipv6Prefix);
  });

  it("need not be repeated when the founder has left: a later host gets the ring and space from a member", () => {
    const world = new World(3, standInCrypto, 3, () => ({ range: small }));
    for (const index of [0, 1]) world.start(world.node(index));
    world.runFor(3_000);
    world.request(world.node(0), { kind: "leave" }, () => world.crash(world.node(0)));
    world.runFor(6_000);
    world.start(world.node(2));
    expect(addressIn(allocated(world, 2, "c"))).toBe("10.9.0.128/24");
  });
});

describe("allocation", () => {
  it("gives from the subnet asked for, never its first or last address", () => {
    const world = started(1);
    const subnet = parseCidr("10.33.1.0/30") as Cidr;
    expect(addressIn(allocated(world, 0, "c1", subnet))).toBe("10.33.1.1/30");
    expect(addressIn(allocated(world, 0, "c2", subnet))).toBe("10.33.1.2/30");
    expect(allocated(world, 0, "c3", subnet)).toMatchObject({ ok: false, code: "IPAM_NO_SPACE" });
    expect(allocated(world, 0, "c4", parseCidr("10.99.0.0/24"))).toMatchObject({ code: "IPAM_OUT_OF_RANGE" });
  });

  it("a freed address is quarantined for 60 s, then the least recently freed goes first", () => {
    const world = started(1, parseCidr("10.9.0.0/29"));
    const given = ["a", "b", "c", "d", "e", "f"].map((name) => addressIn(allocated(world, 0, name, undefined, 10)));
    world.release(world.node(0), "c");
    world.runFor(1_000);
    world.release(world.node(0), "a");
    world.runFor(1_000);
    expect(allocated(world, 0, "g", undefined, 10)).toMatchObject({ code: "IPAM_NO_SPACE" });
    world.runFor(60_000);
    expect(addressIn(allocated(world, 0, "g", undefined, 10))).toBe(given[2]);
    expect(addressIn(allocated(world, 0, "h", undefined, 10))).toBe(given[0]);
  });

  it("fills a small range from every side, to the last address and none twice", () => {
    const world = divided(4, small);
    world.runFor(5_000);
    let refused = 0;
    for (let i = 0; i < 260; i++) {
      world.allocate(world.node(i % 4), `c${i}`, undefined, (reply) => {
        if (!reply.ok) refused++;
      });
      world.runFor(200);
    }
    world.runFor(30_000);
    expect(world.violations).toEqual([]);
    expect(world.held.size).toBe(254);
    expect(refused).toBe(6);
    expect(world.agrees()).toBe(true);
  });
});

describe("claims", () => {
  it.each([true, false])(
    "quarantine an address that was quarantined where it comes from: claimed in vain %s",
    (inVain) => {
      const world = divided(2, small);
      world.runFor(20_000);
      const before = allocated(world, 1, "before");
      const [address] = before.ok && "addresses" in before ? before.addresses : [];
      if (!address) throw new Error("no address");
      world.release(world.node(1), "before");
      const given: Ipv4[] = [];
      const note = (reply: IpamReply) => {
        if (reply.ok && "addresses" in reply) for (const one of reply.addresses) given.push(one.address);
      };
      // More than there are, so that some wait when the claimed one comes.
      for (let i = 0; i < 260; i++) world.allocate(world.node(0), `c${i}`, undefined, note);
      const claims: IpamReply[] = [];
      const owner = { container: "claims", interface: "eth0" };
      world.request(world.node(0), { kind: "claim", owner, address }, (reply) => claims.push(reply));
      if (inVain) world.cancelLast(world.node(0));
      world.runFor(20_000);
      expect(world.events.join("\n")).toMatch(
        new RegExp(`space-donated.*"first":"${formatIpv4(address.address)}","size":1`),
      );
      expect(given.length).toBeGreaterThan(240);
      expect(given).not.toContain(address.address);
      expect(claims).toEqual(inVain ? [] : [{ ok: true, addresses: [address] }]);
    },
  );
});

describe("removal and leaving", () => {
  it("a removed peer that returns keeps nothing of its own and gets its containers' addresses back", () => {
    const world = divided(3, small);
    world.runFor(20_000);
    const address = addressIn(allocated(world, 2, "c"));
    world.crash(world.node(2));
    world.runFor(1_000);
    takeOver(world, 0, 2);
    world.start(world.node(2));
    world.runFor(30_000);
    expect(addressIn(allocated(world, 2, "c"))).toBe(address);
    const owner = world
      .node(0)
      .ipam?.status()
      .owners.find(({ key }) => key === world.keyOf(2));
    expect(owner?.addresses).toBe(1);
    for (let i = 0; i < 300; i++) world.allocate(world.node(i % 3), `n${i}`);
    world.runFor(60_000);
    expect(world.violations).toEqual([]);
  });

  it.each([0, 3, 40, 300])("hosts that leave %i ms apart hand everything to those that stay", (apartMs) => {
    for (const seed of [1, 2, 3, 4, 5]) {
      const world = divided(5, small, { seed });
      world.runFor(20_000);
      // Keys break ties between heirs, so these would choose each other.
      const byKey = [0, 1, 2, 3, 4].toSorted((a, b) => (world.keyOf(a) < world.keyOf(b) ? -1 : 1));
      const leavers = byKey.slice(0, 3);
      for (const index of leavers) {
        world.request(world.node(index), { kind: "leave" }, () => world.crash(world.node(index)));
        world.runFor(apartMs);
      }
      world.runFor(10_000);
      expect(leavers.every((index) => world.node(index).ipam === undefined)).toBe(true);
      const stays = byKey.slice(3).map((index) => world.keyOf(index));
      const owners = world.nodes.find(({ ipam }) => ipam)?.ipam?.status().owners ?? [];
      const staying = owners.filter(({ key }) => stays.includes(key));
      expect(staying.reduce((sum, { addresses }) => sum + addresses, 0)).toBe(256);
    }
  });
});

describe("a fenced router", () => {
  it("assigns nothing, donates nothing, and no other host gets its space", () => {
    for (const fenced of [false, true]) {
      const world = divided(2, small);
      world.runFor(5_000);
      const first = addressIn(allocated(world, 0, "c1"));
      const half = parseCidr(
        Number(first.split(".")[3]?.split("/")[0]) < 128 ? "10.9.0.0/25" : "10.9.0.128/25",
      ) as Cidr;
      if (fenced) world.step(world.node(0), { kind: "fenced" });
      // The other needs a donation for that.
      const answer = allocated(world, 1, "c2", half);
      expect(answer.ok).toBe(!fenced);
      expect(allocated(world, 0, "c3").ok).toBe(!fenced);
      expect(world.violations).toEqual([]);
    }
  });
});

it("a space request of a peer that is not there gets nothing", () => {
  const world = divided(2, small);
  world.runFor(20_000);
  const owner = world.node(0);
  const payload = encodeIpamMessage(owner.ipam?.status().meshId, { kind: "space-request", number: 1, ...small });
  const leftAfter = (source: PeerKey) => {
    world.step(owner, { kind: "unicast", source, payload });
    return owner.ipam?.status().owners.find(({ key }) => key === owner.identity.key)?.addresses;
  };
  expect(leftAfter("f".repeat(64) as PeerKey)).toBe(128);
  expect(leftAfter(world.keyOf(1))).toBe(64);
});
