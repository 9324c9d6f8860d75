/** Records that a member signs to stop routers or to take addresses. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { networkOf, parseAddressWithPrefix } from "../base/address.ts";
import { concatBytes } from "../base/bytes.ts";
import { keyBytes, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import type { DurableState } from "../base/machine.ts";
import { randomBelow, seededRandom } from "../base/random.ts";
import { deriveIdentity, type Identity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { RecordSet } from "../gossip/record-set.ts";
import { encodeRecords, signRecord } from "../gossip/signed-record.ts";
import { decodeGenesis, type Genesis, newGenesis } from "./genesis.ts";
import { computeOwnership, type RangeClaim } from "./ownership.ts";
import type { RingContent, RingRecord } from "./record.ts";
import { blockSize, encodeContent, ringKind, ringKindName } from "./record.ts";
import { genesisKey } from "./replica.ts";
import { Ring } from "./ring.ts";
import { allAdmins, Roles } from "./testing/roles.ts";
import {
  addressIn,
  allocated,
  divided,
  eject,
  ownedBy,
  range,
  small,
  started,
  takeOver,
} from "./testing/started-world.ts";
import { MemoryDisk, type World, type WorldNode } from "./testing/world.ts";
import { encodeIpamMessage, encodeRingDelta } from "./wire.ts";

const member = deriveIdentity(crypto, seededRandom(77).bytes(32));
const invented = (at: number): PeerKey =>
  peerKeyOf(concatBytes(keyBytes(member.key).subarray(0, 4), Uint8Array.of(at >> 8, at), new Uint8Array(26)));
const token = (address: number, prefixLength: number, owner: PeerKey): RingContent => ({
  kind: "token",
  prefix: { address, prefixLength },
  owner,
});

function genesisOf(disk: DurableState): Genesis {
  const genesis = decodeGenesis(crypto, disk.get(genesisKey) ?? new Uint8Array(0));
  if (!genesis.ok) throw new Error(genesis.error);
  return genesis.value;
}

/** A mesh of three hosts with a ring. The attacker has stolen an admin's key. */
function mesh(): World {
  const world = divided(3);
  for (const keys of [world.roles.admitted, world.roles.appointed]) keys.add(member.key);
  world.runFor(20_000);
  return world;
}

/** Delivers records that `identity` signed to all hosts. */
function attack(
  world: World,
  identity: Identity,
  records: readonly { readonly content: RingContent; readonly epoch?: number; readonly version?: number }[],
  victims: readonly WorldNode[] = world.nodes,
): void {
  const genesis = genesisOf(world.node(0).disk);
  const ring = new Ring(genesis, { crypto, identity, durable: new MemoryDisk() }, allAdmins);
  ring.records.setTime(Number.MAX_SAFE_INTEGER);
  const signed = records.flatMap(({ content, ...order }) => ring.write(content, order).added);
  expect(signed).toHaveLength(records.length);
  for (let at = 0; at < signed.length; at += 500) {
    const payload = encodeRecords(signed.slice(at, at + 500));
    const delta = encodeRingDelta({ meshId: genesis.meshId, genesis: new Uint8Array(0), records: payload });
    for (const node of victims) world.step(node, { kind: "ring", source: member.key, payload: delta });
  }
}

test("a hundred thousand rivals inside one token are joined without an exception", () => {
  const genesis = genesisOf(mesh().node(0).disk);
  const tokenOf = (address: number, prefixLength: number, id: string) =>
    ({
      value: token(address, prefixLength, invented(address % 7)),
      epoch: 1,
      version: 1,
      author: member.key,
      id,
    }) as RingRecord;
  const narrow = Array.from({ length: 100_000 }, (_, at) => tokenOf(range.address + 2 * at, 32, "a"));
  const { claims } = computeOwnership(genesis, [...narrow, tokenOf(range.address, 14, "z")]);
  expect(claims.every((claim: RangeClaim, i) => i === 0 || claim.start >= (claims[i - 1] as RangeClaim).end)).toBe(
    true,
  );
  expect(claims.length).toBeGreaterThan(150_000);
});

test("a token of the highest order is refused, or replaced a moment later", () => {
  const world = mesh();
  const unixMs = 1_800_000_000_000;
  for (const node of world.nodes) world.step(node, { kind: "unix-time", unixMs });
  const whole = token(range.address, 12, invented(1));
  attack(world, member, [{ content: whole, epoch: 2 ** 32 - 1, version: 2 ** 48 - 1 }]);
  expect(world.node(0).ipam?.status().owners.length).toBeGreaterThan(1);
  attack(world, member, [{ content: whole, epoch: (unixMs + 86_400_000) / 1_000, version: unixMs + 86_400_000 }]);
  for (const node of world.nodes) world.step(node, { kind: "unix-time", unixMs: unixMs + 10_000 });
  world.step(world.node(0), { kind: "take-over", peers: [invented(1)] });
  world.runFor(5_000);
  expect(world.node(0).ipam?.status().owners).toMatchObject([{ key: world.keyOf(0), addresses: 2 ** 20 }]);
  world.allocate(world.node(0), "after");
  world.runFor(12_000);
  expect(world.held.size).toBe(1);
});

test("a host can still be removed after addresses went to thousands of invented hosts", () => {
  const world = mesh();
  const tokens = Array.from({ length: 6_000 }, (_, i) => token(range.address + 2 * i, 32, invented(i)));
  attack(
    world,
    member,
    tokens.map((content) => ({ content, version: 99 })),
  );
  world.crash(world.node(2));
  world.runFor(1_000);
  takeOver(world, 0, 2);
  expect(world.node(1).ipam?.status().explainPeer(world.keyOf(2)).addresses).toBe(0);
});

test("a member takes nothing, through partitions, lost messages and the ejection of another host", () => {
  for (let seed = 1; seed <= 25; seed++) {
    const world = started(5, small, { admins: 2, seed });
    world.roles.admitted.add(member.key);
    const random = seededRandom(seed);
    const lie = () => {
      const prefixLength = 24 + randomBelow(random, 9);
      const address = small.address + randomBelow(random, 256);
      const prefix = { address: address - (address % 2 ** (32 - prefixLength)), prefixLength };
      const owner = randomBelow(random, 2) > 0 ? member.key : world.keyOf(randomBelow(random, 5));
      const order = { epoch: randomBelow(random, 3), version: 16 * (1 + randomBelow(random, 9)) };
      return { content: { kind: randomBelow(random, 3) > 0 ? "transfer" : "token", prefix, owner } as const, ...order };
    };
    world.loss = 0.1;
    world.duplication = 0.2;
    for (let round = 0; round < 30; round++) {
      if (round % 5 === 0) world.partition(world.nodes.map(() => (round === 20 ? 0 : randomBelow(random, 2))));
      if (round === 22) {
        world.forgetHeldAddresses(world.node(4));
        world.crash(world.node(4));
        for (const index of [0, 1]) eject(world, index, 4);
      }
      if (round === 25) world.partition(world.nodes.map(() => 0));
      for (const node of world.nodes) if (randomBelow(random, 2) > 0) world.allocate(node, `c${round}`);
      attack(world, member, [lie()], [world.node(randomBelow(random, 5))]);
      world.runFor(randomBelow(random, 3_000));
    }
    world.loss = 0;
    world.runFor(40_000);
    const status = world.node(0).ipam?.status();
    expect({ seed, violations: world.violations }).toEqual({ seed, violations: [] });
    expect(world.agrees()).toBe(true);
    expect(status?.disputed).toEqual([]);
    expect(status?.owners.map(({ key }) => key)).not.toContain(member.key);
    expect(status?.owners.map(({ key }) => key)).not.toContain(world.keyOf(4));
    expect(status?.owners.reduce((sum, { addresses }) => sum + addresses, 0)).toBe(256);
  }
});

test("the records of a member that signs thousands stay few, and harm no other", () => {
  const world = started(3, small);
  world.roles.admitted.add(member.key);
  for (const index of [1, 2]) world.allocate(world.node(index), "before");
  world.runFor(10_000);
  const transfers = Array.from({ length: 5_000 }, (_, i) => ({
    content: {
      kind: "transfer",
      prefix: { address: small.address + (i % 256), prefixLength: 32 },
      owner: member.key,
    } as const,
    version: 16 * (1 + i),
  }));
  attack(world, member, transfers);
  for (const index of [1, 2]) world.allocate(world.node(index), "after");
  world.runFor(10_000);
  expect(world.held.size).toBe(4);
  expect(world.node(0).ipam?.status().records).toBeLessThan(300);
});

test("a host that joins takes no ring that a member invented", () => {
  const world = started(2, small);
  const joiner = world.node(1);
  world.crash(joiner);
  joiner.disk = new MemoryDisk();
  world.start(joiner);
  const invented = newGenesis(crypto, small, member.key);
  const ring = new Ring(invented, { crypto, identity: member, durable: new MemoryDisk() }, allAdmins);
  world.roles.admitted.add(member.key);
  const records = encodeRecords(
    ring.write({ kind: "usage", floating: [], borrowed: [], blocks: [] }, { version: 1 }).added,
  );
  const payload = encodeRingDelta({ meshId: invented.meshId, genesis: invented.bytes, records });
  world.step(joiner, { kind: "ring", source: member.key, payload });
  expect(joiner.ipam?.status().meshId).toBeUndefined();
  world.runFor(10_000);
  expect(joiner.ipam?.status().meshId).toEqual(world.node(0).ipam?.status().meshId);
});

// The token replaces the victim's record of its donation, so after the seal the victim briefly takes the block for its own.
test("a stolen admin's void token does not make a member give away addresses that it receives later", () => {
  const world = started(4, small);
  const donate = (giver: number, receiver: number) => {
    const payload = encodeIpamMessage(undefined, { kind: "space-request", number: 0, ...small });
    world.step(world.node(giver), { kind: "unicast", source: world.keyOf(receiver), payload });
    world.runFor(10_000);
  };
  world.runFor(4_000);
  donate(0, 1);
  donate(1, 2);
  for (const keys of [world.roles.admitted, world.roles.appointed]) keys.add(member.key);
  world.partition([0, 1, 0, 0]);
  const stolen = token(small.address + 192, 26, world.keyOf(3));
  attack(world, member, [{ content: stolen, epoch: 0, version: 1_600 }], [world.node(1)]);
  expect(ownedBy(world, 3, 1)).toBe(64);
  world.roles.dismissed.add(member.key);
  for (const node of world.nodes) world.step(node, { kind: "members-changed" });
  world.partition([0, 0, 0, 0]);
  world.runFor(30_000);
  donate(2, 1);
  expect([1, 2, 3].map((node) => ownedBy(world, node))).toEqual([96, 32, 0]);
});

/** The second node succeeds the founder. */
function dismissFounder(world: World): void {
  world.roles.appointed.add(world.keyOf(1));
  world.roles.dismissed.add(world.keyOf(0));
  for (const node of world.nodes) world.step(node, { kind: "members-changed" });
}

test("a dismissed founder takes no address of another host, whatever it signs and whenever that arrives", async () => {
  const forgery = fc.record({
    kind: fc.constantFrom("token", "transfer", "decision", "seal"),
    offset: fc.nat(255),
    prefixLength: fc.integer({ min: 24, max: 32 }),
    epoch: fc.nat(2),
    version: fc.constantFrom(1, 15, 16, 17, 18, 32, 33, 48, 1_600),
    victim: fc.integer({ min: 1, max: 3 }),
    waitMs: fc.constantFrom(0, 0, 100, 3_000),
  });
  const property = fc.property(fc.array(forgery, { minLength: 1 }), (forgeries) => {
    const world = divided(4, small);
    const { identity } = world.node(0);
    const owned = () => world.nodes.slice(1).map(({ ipam }) => ipam?.status().owned);
    const before = owned();
    world.crash(world.node(0));
    dismissFounder(world);
    for (const { kind, offset, prefixLength, epoch, version, victim, waitMs } of forgeries) {
      const prefix = { address: networkOf({ address: small.address + offset, prefixLength }), prefixLength };
      const record =
        kind === "decision"
          ? { content: { kind, owners: new Map() }, epoch: epoch + 1, version: 1 }
          : kind === "seal"
            ? { content: { kind, ids: new Set(world.roles.dismissals().values()) } }
            : {
                content: { kind, prefix, owner: identity.key },
                epoch,
                version: kind === "transfer" ? 16 * version : version,
              };
      attack(world, identity, [record], [world.node(victim)]);
      world.runFor(waitMs);
      expect(owned()).toEqual(before);
    }
    world.runFor(20_000);
    expect([owned(), world.agrees()]).toEqual([before, true]);
  });
  await fc.assert(property, { numRuns: 60 });
});

test("a token that the successor has not seen goes: its victim keeps its containers' addresses, and all hosts agree again", () => {
  const world = divided(4, small);
  const [{ identity }, victim] = [world.node(0), world.node(2)];
  const address = parseAddressWithPrefix(addressIn(allocated(world, 2, "db")))?.address ?? 0;
  world.crash(world.node(0));
  world.partition([0, 0, 1, 0]);
  attack(world, identity, [{ content: token(small.address, 24, identity.key), epoch: 7, version: 1 }], [victim]);
  expect(victim.ipam?.status().owned).toEqual([]);
  dismissFounder(world);
  world.partition([0, 0, 0, 0]);
  world.runFor(30_000);
  expect([world.node(1).ipam?.status().ownerOf(address), world.agrees()]).toEqual([victim.identity.key, true]);
});

test("transfers that an honest admin signed and confirmed while its successor dismissed it elsewhere stay with their receivers", () => {
  const world = started(4, small);
  world.runFor(5_000);
  world.partition([0, 1, 0, 0]);
  for (let i = 0; i < 120; i++) allocated(world, [2, 3, 0, 3][i % 4] as number, `c${i}`, undefined, 500);
  const owned = () => [0, 2, 3].map((index) => world.node(index).ipam?.status().owned);
  const before = owned();
  dismissFounder(world);
  world.partition([0, 0, 0, 0]);
  world.runFor(60_000);
  expect([owned(), world.violations, world.agrees()]).toEqual([before, [], true]);
});

test("a host that joins later gets those tokens of a dismissed admin that no other has replaced", () => {
  const world = divided(3, small);
  // An admin cannot confirm this version.
  attack(world, world.node(0).identity, [{ content: token(small.address, 28, world.keyOf(2)), version: 47 }]);
  dismissFounder(world);
  world.runFor(10_000);
  const late = world.node(2);
  world.crash(late);
  late.disk = new MemoryDisk();
  world.start(late);
  world.runFor(20_000);
  expect([late.ipam?.status().ownerOf(small.address), world.agrees()]).toEqual([late.identity.key, true]);
  expect(allocated(world, 0, "member")).toMatchObject({ ok: true });
});

test("members that fill the ring with high epochs displace no token of an admin", () => {
  const [founder, ...members] = [1, 2, 3].map((seed) => deriveIdentity(crypto, new Uint8Array(32).fill(seed)));
  const authority = new Roles();
  authority.appointed.add(founder!.key);
  for (const { key } of [founder!, ...members]) authority.admitted.add(key);
  const genesis = newGenesis(crypto, range, founder!.key);
  const kind = ringKind(genesis, authority, founder!.key);
  // A small total, because 262,144 records take too long.
  const total = { ...kind.total!, records: 10, bytes: 10_240 };
  const durable = { get: () => undefined, keys: () => [] };
  const set = new RecordSet({ ...kind, total }, { crypto, identity: founder!, durable });
  for (const [at, author] of [founder!, ...members].entries()) {
    const records = Array.from({ length: 6 }, (_, i) => {
      const prefix = { address: range.address + 10 * at + i, prefixLength: 32 };
      const content = encodeContent({ kind: author === founder ? "token" : "transfer", prefix, owner: author.key });
      const domain = { kind: ringKindName, context: new Uint8Array(0) };
      return signRecord(crypto, author, domain, { epoch: 100 * at, version: 16, content });
    });
    set.merge(encodeRecords(records));
  }
  expect(["admins", ...members.map(({ key }) => key)].map((group) => set.usage(group).records)).toEqual([6, 2, 2]);
});

test("a member that lists all addresses as used does not keep another host from assigning its own", () => {
  const world = divided(2, small);
  const full = { usedLow: 0xffff_ffff, usedHigh: 0xffff_ffff };
  const blocks = [0, 1, 2, 3].map((index) => ({ start: small.address + index * blockSize, ...full }));
  const usage = { kind: "usage", floating: [], borrowed: [], blocks } as const;
  world.crash(world.node(1));
  attack(world, world.node(1).identity, [{ content: usage, version: 100 }], [world.node(0)]);
  expect(world.node(0).ipam?.status().usedAddresses()).toHaveLength(256);
  for (const container of ["a", "b"]) expect(allocated(world, 0, container).ok).toBe(true);
});
