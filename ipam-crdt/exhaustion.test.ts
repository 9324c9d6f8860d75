/**
 * The error when there is no address, and its delay: all hosts refused, owners are out of reach, or another container
 * has the address. Also which hosts are asked meanwhile.
 */
import { describe, expect, it } from "vitest";
import { type Cidr, cidrContains, cidrSize, formatIpv4, parseCidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { donatedBlock } from "./donation.ts";
import type { IpamReply, IpamRequest } from "./ipam-types.ts";
import { IpamOutbox } from "./outbox.ts";
import { alignedBlocks, isWithinAny } from "./range.ts";
import { SpaceRequests } from "./space-request.ts";
import { divide, takeOver } from "./testing/started-world.ts";
import { World } from "./testing/world.ts";

const range = parseCidr("10.9.0.0/24") as Cidr;
const eth0 = (container: string) => ({ container, interface: "eth0" });

/** A mesh of `count` hosts on 256 addresses, each with a share. */
function meshOf(count: number, defaultSubnet?: Cidr): World {
  const world = new World(1, standInCrypto, count, () => ({ range, ...(defaultSubnet && { defaultSubnet }) }));
  for (const node of world.nodes) world.start(node);
  divide(world);
  expect(world.node(0).ipam?.status().owners.length).toBe(count);
  return world;
}

/** The answer and how long it took, in virtual milliseconds. */
function ask(world: World, node: number, body: IpamRequest): { readonly reply: IpamReply; readonly ms: number } {
  const since = world.now;
  let answer: { readonly reply: IpamReply; readonly ms: number } | undefined;
  world.request(world.node(node), body, (reply) => {
    answer = { reply, ms: world.now - since };
  });
  for (let i = 0; i < 3_000 && !answer; i++) world.runFor(5);
  if (!answer) throw new Error(`no answer to ${body.kind}`);
  return answer;
}

const allocate = (world: World, node: number, container: string) =>
  ask(world, node, { kind: "allocate", owner: eth0(container), subnet: undefined });

/** Takes addresses on `node` until there are no more that it can have; the last answer. */
function fill(world: World, node: number): { readonly reply: IpamReply; readonly ms: number } {
  for (let i = 0; ; i++) {
    const answer = allocate(world, node, `fill-${node}-${i}`);
    if (!answer.reply.ok) return answer;
  }
}

const refusedWith = ({ reply }: { readonly reply: IpamReply }) => (reply.ok ? "ok" : `${reply.code} ${reply.message}`);

describe("subnets to avoid", () => {
  const takeAll = (world: World, ...avoid: readonly (readonly Cidr[])[]) => {
    const taken: number[] = [];
    for (;;) {
      const { reply } = ask(world, 0, { kind: "allocate", owner: eth0(`c${taken.length}`), subnet: undefined, avoid });
      if (!("addresses" in reply)) return { taken, code: refusedWith({ reply }) };
      taken.push((reply.addresses[0] as Cidr).address);
    }
  };

  it("are used last, also by a host that owns nothing else", { timeout: 60_000 }, () => {
    const world = meshOf(2);
    const own = { address: world.node(0).ipam!.status().owned[0]!.start, prefixLength: 25 };
    const { taken, code } = takeAll(world, [own]);
    // The last few addresses of another host are not worth a search.
    expect(taken.findIndex((address) => cidrContains(own, address))).toBeGreaterThan(120);
    expect([taken.length, code]).toEqual([254, expect.stringMatching(/^IPAM_NO_SPACE/)]);
  });

  it("take no address away, even if they cover the range", { timeout: 60_000 }, () => {
    const halves = ["10.9.0.0/25", "10.9.0.128/25"].map((text) => parseCidr(text) as Cidr);
    const world = meshOf(2);
    const last = { address: world.node(0).ipam!.status().owned[0]!.start, prefixLength: 27 };
    const { taken } = takeAll(world, halves, [last]);
    expect(taken).toHaveLength(254);
    expect(taken.findIndex((address) => cidrContains(last, address))).toBeGreaterThan(90);
  });

  it("are used if the owner of the other addresses gives none", { timeout: 60_000 }, () => {
    const world = meshOf(3);
    const ownedBy = (node: number) => world.node(node).ipam!.status().owned.flatMap(alignedBlocks);
    const own = ownedBy(0).reduce((sum, { prefixLength }) => sum + cidrSize(prefixLength), 0);
    const avoid = [...ownedBy(0), ...ownedBy(1)];
    // Its addresses are quarantined, so its records call them free and it refuses them.
    const others = world.node(2).ipam!.status().owned;
    for (const { start, end } of others)
      for (let address = start; address < end; address++) {
        ask(world, 2, { kind: "claim", owner: eth0("c"), address: { address, prefixLength: 24 } });
        ask(world, 2, { kind: "release", owner: eth0("c"), address });
      }
    world.runFor(5_000);
    const { taken } = takeAll(world, avoid);
    expect(taken.length).toBeGreaterThan(own);
    expect(taken.filter((address) => isWithinAny(others, address))).toEqual([]);
  });
});

describe("no address is left", () => {
  it("is reported within a second when all present hosts refused, also while all released addresses are quarantined", {
    timeout: 60_000,
  }, () => {
    const world = meshOf(6);
    const full = fill(world, 0);
    expect(refusedWith(full)).toMatch(/^IPAM_NO_SPACE no free addresses are left in 10\.9\.0\.0\/24; release some/);
    expect(full.ms).toBeLessThan(1_000);
    expect(world.node(0).ipam?.status().allocations.length).toBe(254);
    // No record shows that they are quarantined, so all hosts have to be asked.
    for (let i = 0; i < 254; i++) world.release(world.node(0), `fill-0-${i}`);
    world.runFor(500);
    const asked = allocate(world, 1, "one");
    expect(refusedWith(asked)).toMatch(/^IPAM_NO_SPACE/);
    expect(asked.ms).toBeLessThan(1_000);
  });

  it("is known within a second where a thousand have to be asked, and by few where the first one gives", () => {
    const donors = Array.from({ length: 1_000 }, (_, i) => ({
      key: i.toString(16).padStart(64, "0") as PeerKey,
      free: 10,
      present: true,
    }));
    const outbox = new IpamOutbox();
    const spaceRequests = new SpaceRequests(outbox);
    const meshId = new Uint8Array(16);
    const no = { gave: false, inUse: false, busy: false, holder: "" };
    let asked = 0;
    let now = 0;
    let most = 0;
    for (; spaceRequests.search(now, range, donors, meshId).kind === "searching"; now += 20) {
      const queries = outbox.flush(undefined).flatMap((output) => (output.kind === "unicast" ? [output.to] : []));
      if (asked === 0) expect(queries.length).toBe(1);
      most = Math.max(most, queries.length);
      for (const to of queries) expect(spaceRequests.answered(to, ++asked, no)).toBe(true);
    }
    expect(asked).toBe(1_000);
    expect(most).toBe(32);
    expect(now).toBeLessThan(1_000);
  });

  it("is not delayed by a host that does not answer", () => {
    const [silent, other] = ["a", "b"].map((digit) => digit.repeat(64) as PeerKey);
    const donors = [silent, other].map((key, i) => ({ key: key as PeerKey, free: 9 - i, present: true }));
    const outbox = new IpamOutbox();
    const spaceRequests = new SpaceRequests(outbox);
    const move = (now: number) => {
      spaceRequests.search(now, range, donors, new Uint8Array(16));
      spaceRequests.forgetIdle(now);
      return outbox.flush(undefined).flatMap((output) => (output.kind === "unicast" ? [output.to] : []));
    };
    expect(move(0)).toEqual([silent]);
    expect(spaceRequests.wakeAt()).toBeLessThan(500);
    expect(move(spaceRequests.wakeAt())).toEqual([other]);
    expect(spaceRequests.wakeAt()).toBeGreaterThan(250);
  });

  it("names the owners that are out of reach, within a second", () => {
    const world = meshOf(4);
    world.partition([0, 0, 1, 1]);
    world.runFor(200);
    const full = fill(world, 0);
    expect(refusedWith(full)).toMatch(
      /^IPAM_UNREACHABLE_OWNERS .* on hosts that are not reachable \(h[34], h[34]\b.*weave host rm/,
    );
    expect(full.ms).toBeLessThan(1_000);
    // Both of this side gave all that they had.
    expect(world.held.size).toBe(0);
    const held = [0, 1].flatMap((i) => world.node(i).ipam?.status().allocations ?? []);
    expect(held.length).toBeGreaterThan(120);
  });

  it("waits for an owner that was away for a moment", () => {
    const world = meshOf(2);
    world.crash(world.node(1));
    world.runFor(200);
    for (let i = 0; i < 127; i++) expect(allocate(world, 0, `c${i}`).reply.ok).toBe(true);
    let reply: IpamReply | undefined;
    world.request(world.node(0), { kind: "allocate", owner: eth0("late"), subnet: undefined }, (answer) => {
      reply = answer;
    });
    world.runFor(100);
    expect(reply).toBeUndefined();
    world.start(world.node(1));
    world.runFor(4_000);
    expect(reply).toMatchObject({ ok: true });
  });
});

describe("an exact address", () => {
  const claim = (world: World, node: number, container: string, text: string) =>
    ask(world, node, {
      kind: "claim",
      owner: eth0(container),
      address: { address: (parseCidr(`${text}/32`) as Cidr).address, prefixLength: 24 },
    });

  it("that is taken is refused with the name of its holder, here and elsewhere", () => {
    const world = meshOf(2);
    expect(claim(world, 0, "web", "10.9.0.200").reply.ok).toBe(true);
    expect(refusedWith(claim(world, 0, "db", "10.9.0.200"))).toMatch(
      /^IPAM_ADDRESS_IN_USE 10\.9\.0\.200 is in use by container web \(eth0\) on this host/,
    );
    expect(refusedWith(claim(world, 1, "db", "10.9.0.200"))).toMatch(
      /^IPAM_ADDRESS_IN_USE 10\.9\.0\.200 is in use by container web \(eth0\) on h1/,
    );
  });

  it("of an owner out of reach is refused with the owner's name, and had when it comes back", () => {
    const world = meshOf(2);
    world.partition([0, 1]);
    world.runFor(200);
    const other = formatIpv4((world.node(1).ipam?.status().owned[0]?.start ?? 0) + 7);
    expect(refusedWith(claim(world, 0, "web", other))).toMatch(/^IPAM_UNREACHABLE_OWNERS 10\.\S+ belongs to h2,/);
    world.partition([0, 0]);
    world.runFor(500);
    expect(claim(world, 0, "web", other).reply.ok).toBe(true);
  });

  it("waits for the founder, and is the container's as soon as there is a ring", () => {
    const world = new World(3, standInCrypto, 2, (i) => ({ range, founds: i === 1 }));
    world.start(world.node(0));
    const replies: IpamReply[] = [];
    const wanted = { address: (parseCidr("10.9.0.77/32") as Cidr).address, prefixLength: 24 };
    const outside = { address: (parseCidr("192.168.7.1/32") as Cidr).address, prefixLength: 24 };
    for (const address of [wanted, outside])
      world.request(world.node(0), { kind: "claim", owner: eth0("web"), address }, (reply) => replies.push(reply));
    world.runFor(5_000);
    expect(replies).toEqual([{ ok: true, addresses: [outside] }]);
    world.start(world.node(1));
    world.runFor(10_000);
    expect(replies[1]).toEqual({ ok: true, addresses: [wanted] });
    expect(allocate(world, 0, "web").reply).toMatchObject({ ok: true, addresses: [wanted] });
  });
});

describe("addresses that end in .0 or .255", () => {
  const wide = parseCidr("10.9.0.0/23") as Cidr;
  const [last, first] = [wide.address + 255, wide.address + 256];
  const wideMesh = () => {
    const world = new World(1, standInCrypto, 2, () => ({ range: wide }));
    for (const node of world.nodes) world.start(node);
    divide(world);
    return world;
  };
  const claim = (world: World, node: number, address: number) =>
    ask(world, node, { kind: "claim", owner: eth0(`at-${address}`), address: { address, prefixLength: 23 } }).reply;

  it("are given on request and never chosen, also after a release", { timeout: 60_000 }, () => {
    const world = wideMesh();
    expect([claim(world, 0, last).ok, claim(world, 0, first).ok]).toEqual([true, true]);
    world.release(world.node(0), `at-${first}`);
    world.runFor(61_000);
    expect(refusedWith(fill(world, 0))).toMatch(/^IPAM_NO_SPACE/);
    const { allocations } = world.node(0).ipam!.status();
    const held = allocations.flatMap(({ addresses }) => addresses.map(({ address }) => formatIpv4(address)));
    expect(held).toHaveLength(2 * 254 + 1);
    expect(held.filter((text) => /\.(0|255)$/.test(text))).toEqual(["10.9.0.255"]);
  });

  it("are no reason to wait for an absent owner", { timeout: 60_000 }, () => {
    const world = wideMesh();
    fill(world, 0);
    expect(claim(world, 1, first).ok).toBe(true);
    world.release(world.node(1), `at-${first}`);
    world.runFor(5_000);
    world.partition([0, 1]);
    world.runFor(200);
    expect(refusedWith(allocate(world, 0, "more"))).toMatch(/^IPAM_NO_SPACE/);
  });

  it("are not donated alone, unless one of them is asked for", () => {
    expect(donatedBlock([{ start: last, end: first + 1 }], [], wide)).toBeUndefined();
    expect(donatedBlock([{ start: last - 1, end: first }], [], wide)).toEqual({ start: last - 1, end: first });
    const one = donatedBlock([{ start: last, end: first + 1 }], [], { address: last, prefixLength: 32 });
    expect(one).toEqual({ start: last, end: first });
  });
});

describe("a request without a subnet", () => {
  it("is one for the default subnet, and no other", () => {
    const world = meshOf(2, parseCidr("10.9.0.64/30"));
    const given = [0, 1].map((node) => allocate(world, node, "c").reply);
    expect(given.map((reply) => reply.ok && "addresses" in reply && reply.addresses[0]?.prefixLength)).toEqual([
      30, 30,
    ]);
    expect(refusedWith(allocate(world, 0, "third"))).toMatch(/^IPAM_NO_SPACE .*10\.9\.0\.64\/30/);
    const whole = ask(world, 0, { kind: "allocate", owner: eth0("third"), subnet: range });
    expect(whole.reply).toMatchObject({ ok: true });
  });
});

describe("what a removed peer had given out", () => {
  it("is quarantined at its heir, so that a container that outlived its router's state gets its address back", () => {
    const world = meshOf(3);
    const lost = Array.from({ length: 5 }, (_, i) => allocate(world, 2, `old-${i}`).reply);
    const addresses = new Set(
      lost.map((reply) => (reply.ok && "addresses" in reply ? reply.addresses[0]?.address : 0)),
    );
    world.runFor(3_000);
    world.crash(world.node(2));
    world.forgetHeldAddresses(world.node(2));
    world.runFor(500);
    takeOver(world, 0, 2);
    const given: number[] = [];
    for (let i = 0; i < 150; i++) {
      const { reply } = allocate(world, 0, `new-${i}`);
      if (reply.ok && "addresses" in reply) given.push(...reply.addresses.map(({ address }) => address));
    }
    expect(given.length).toBeGreaterThan(100);
    expect(given.filter((address) => addresses.has(address))).toEqual([]);
    // The host came back under a new name, here as the other one of the two, and its container still has the address.
    const [borne = 0] = addresses;
    const adopted = ask(world, 1, {
      kind: "claim",
      owner: eth0("old-0"),
      address: { address: borne, prefixLength: 24 },
    });
    expect(adopted.reply).toMatchObject({ ok: true });
    world.runFor(60_000);
    const later = Array.from({ length: 4 }, (_, i) => allocate(world, 0, `later-${i}`).reply);
    expect(later.every(({ ok }) => ok)).toBe(true);
  });
});
