/**
 * The ring with a member that signs anything. Honest hosts give addresses to each other, exchange a
 * part of their records in any order, and an admin confirms transfers. An honest host keeps the addresses that it did not
 * give away. That includes those it got from the liar, once the admins have had their turn. For a long run set
 * `WEAVE_TEST_CASES` and pass `--testTimeout 0`.
 */

import * as fc from "fast-check";
import { expect, it } from "vitest";
import { networkOf } from "../base/address.ts";
import { toHex } from "../base/bytes.ts";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { encodeRecords } from "../gossip/signed-record.ts";
import { newGenesis } from "./genesis.ts";
import type { Authority } from "./ipam-types.ts";
import { IpamOutbox } from "./outbox.ts";
import { compareClaimAge, type RangeClaim } from "./ownership.ts";
import { alignedBlocks, contains, covers, isWithinAny, type Range, rangeOfCidr, sizeOf, within } from "./range.ts";
import { ownerId, type RingContent, type RingRecord, versionStep } from "./record.ts";
import { Replica } from "./replica.ts";
import { Ring } from "./ring.ts";
import { RingAdmin } from "./ring-admin.ts";
import { allAdmins } from "./testing/roles.ts";
import { MemoryDisk } from "./testing/world.ts";

/** The first two are admins, the last one lies. */
const identities = Array.from({ length: 5 }, (_, i) => deriveIdentity(crypto, seededRandom(i).bytes(32)));
const keys = identities.map(({ key }) => key);
const honest = identities.slice(0, -1);
const liar = honest.length;
const authority: Authority = {
  ...allAdmins,
  isAdmin: (peer) => keys.indexOf(peer) === 0 || keys.indexOf(peer) === 1,
  admins: () => [],
  dismissals: () => new Map(),
  members: () => keys.map((peer) => ({ peer })),
  wasMember: (peer) => keys.includes(peer),
};
const range = { address: 0x0a090000, prefixLength: 28 };
const size = 16;
const addresses = Array.from({ length: size }, (_, at) => range.address + at);
/** Every host owns a part: the worst case, as after the conversion of a mesh with a password. */
const genesis = newGenesis(crypto, range, keys[0]!);

/** Each host's addresses at the start. */
const shares = [0, 4, 8, 10, 12].map((at, i, all) => ({
  start: range.address + at,
  end: range.address + (all[i + 1] ?? size),
}));
const liarsShare = shares[liar] as Range;
const firstTokens = encodeRecords(
  shares.flatMap((share, i) => {
    const ring = new Ring(genesis, { crypto, identity: identities[0]!, durable: new MemoryDisk() }, authority);
    return ring.write({ kind: "token", prefix: alignedBlocks(share)[0]!, owner: keys[i]! }, { version: 1 }).added;
  }),
);

const host = fc.nat(honest.length - 1);
const prefix = fc
  .record({ prefixLength: fc.integer({ min: 28, max: 32 }), at: fc.nat(size - 1) })
  .map(({ prefixLength, at }) => ({ address: range.address + at - (at % 2 ** (32 - prefixLength)), prefixLength }));
const lie = fc
  .record({
    kind: fc.constantFrom("transfer", "transfer", "token", "decision", "usage"),
    prefix,
    owner: fc.nat(liar),
    epoch: fc.constantFrom(0, 0, 0, 1, 80_000),
    version: fc.constantFrom(1, 16, 16, 32, 48, 160, 1_600_000),
  })
  .map(({ kind, prefix: where, owner: index, ...order }): { content: RingContent; epoch: number; version: number } => {
    const owner = keys[index] as (typeof keys)[number];
    if (kind === "transfer" || kind === "token") return { content: { kind, prefix: where, owner }, ...order };
    if (kind === "usage") return { content: { kind, blocks: [], floating: [], borrowed: [] }, ...order };
    const owners = new Map([[ownerId(owner), 0]]);
    return { content: { kind: "decision", owners }, epoch: order.epoch + 1, version: 1 };
  });
/** A transfer that is likely to count: 2^`bits` addresses around one of the liar's share, `steps` newer than their claim. */
const aimedTransfer = fc.record({
  kind: fc.constant("aim" as const),
  to: host,
  at: fc.nat(sizeOf([liarsShare]) - 1),
  bits: fc.nat(3),
  owner: fc.oneof(host, fc.constant(liar)),
  steps: fc.constantFrom<number>(-1, 0, 0, 1, 1, 1, 5),
});
const step = fc.oneof(
  { weight: 5, arbitrary: aimedTransfer },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("settle" as const) }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant("give" as const), from: host, to: fc.nat(liar), which: fc.nat(99) }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant("send" as const), from: host, to: host, part: fc.nat(7) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("confirm" as const), from: fc.nat(1) }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("lie" as const),
      to: host,
      lies: fc.array(lie, { minLength: 1, maxLength: 3 }),
    }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

class Mesh {
  readonly replicas = honest.map((identity) => {
    const replica = new Replica({ crypto, durable: new MemoryDisk(), authority }, identity, new IpamOutbox());
    replica.adopt(genesis);
    replica.merge(genesis.founder, firstTokens);
    return replica;
  });
  readonly admins = this.replicas.slice(0, 2).map((replica) => new RingAdmin(replica, new IpamOutbox(), () => {}));
  /** The owner of each address. `liar` includes addresses that were the liar's since the last `settle`. */
  readonly owners = addresses.map((address) => shares.findIndex((share) => contains(share, address)));
  #now = 0;

  at(index: number): Replica {
    return this.replicas[index] as Replica;
  }

  claimOf(address: number, index = 0): RangeClaim {
    return this.at(index).ownership?.claims.find((one) => contains(one, address)) as RangeClaim;
  }

  /** Those that the first admin has. */
  recordsOfKind(kind: "token" | "transfer"): readonly (RingRecord & Range)[] {
    return [...(this.at(0).ring?.records.records() ?? [])].flatMap((record) =>
      record.value.kind === kind ? [{ ...record, ...rangeOfCidr(record.value.prefix) }] : [],
    );
  }

  play(one: Step): void {
    switch (one.kind) {
      case "give": {
        const giver = this.at(one.from);
        const blocks = giver.owned().flatMap(alignedBlocks).map(rangeOfCidr);
        const block = blocks[one.which % Math.max(1, blocks.length)];
        if (!block) return;
        // All of it, or a half.
        const middle = (block.start + block.end) / 2;
        const given = one.which % 3 > 0 && Number.isInteger(middle) ? { ...block, start: middle } : block;
        giver.assign([given], keys[one.to] as (typeof keys)[number]);
        for (let at = given.start - range.address; at < given.end - range.address; at++)
          if (this.owners[at] !== liar) this.owners[at] = one.to;
        return;
      }
      case "send":
        this.send(one.from, one.to, (_, i) => one.part === 0 || (i + one.part) % 3 > 0);
        return;
      case "confirm":
        this.confirm(one.from);
        return;
      case "settle":
        this.settle();
        return;
      case "aim": {
        const around = { address: liarsShare.start + one.at, prefixLength: 32 - one.bits };
        const { epoch, version: before } = this.claimOf(around.address, one.to);
        const version = versionStep * Math.max(1, Math.floor(before / versionStep) + one.steps);
        const owner = keys[one.owner] as (typeof keys)[number];
        const content = { kind: "transfer", prefix: { ...around, address: networkOf(around) }, owner } as const;
        this.play({ kind: "lie", to: one.to, lies: [{ content, epoch, version }] });
        return;
      }
      case "lie": {
        const records = one.lies.flatMap(({ content, ...order }) => {
          const identity = identities[liar] as (typeof identities)[number];
          return new Ring(genesis, { crypto, identity, durable: new MemoryDisk() }, allAdmins).write(content, order)
            .added;
        });
        this.at(one.to).merge(keys[liar] as (typeof keys)[number], encodeRecords(records));
      }
    }
  }

  send(from: number, to: number, part: (record: RingRecord, index: number) => boolean = () => true): void {
    const records = [...(this.at(from).ring?.records.records() ?? [])].filter(part);
    this.at(to).merge(keys[from] as (typeof keys)[number], encodeRecords(records));
  }

  confirm(admin: number): void {
    this.#now += 60_000;
    this.admins[admin]?.advance(this.#now);
  }

  /** All exchange all, until it changes nothing. */
  meet(): void {
    const merges = () => this.replicas.reduce((sum, replica) => sum + replica.merges, 0);
    for (let round = 0, before = -1; round < 6 && merges() !== before; round++) {
      before = merges();
      for (let from = 0; from < honest.length; from++)
        for (let to = 0; to < honest.length; to++) if (from !== to) this.send(from, to);
    }
  }

  /** An admin sees all records, and all hosts see its tokens. Then the liar cannot take an honest host's addresses. */
  settle(): void {
    this.meet();
    this.confirm(0);
    this.meet();
    const transfers = this.recordsOfKind("transfer").filter(({ author }) => author !== keys[liar]);
    for (const [at, owner] of this.owners.entries()) {
      const claim = this.claimOf(range.address + at);
      // An honest transfer that the liar made void counts again if its author gets the address: `give` does not model that.
      const isPromised = transfers.some(
        (transfer) => contains(transfer, range.address + at) && compareClaimAge(transfer, claim) > 0,
      );
      if (owner === liar && claim.owners.length === 1 && !isPromised)
        this.owners[at] = keys.indexOf(claim.owners[0] as (typeof keys)[number]);
    }
  }

  /** No host claims an address of another honest host. */
  checkApart(): void {
    for (const [index, replica] of this.replicas.entries())
      for (const [at, owner] of this.owners.entries()) {
        const owns = within(replica.owned(), { start: range.address + at, end: range.address + at + 1 }).length > 0;
        if (owns && owner !== liar && owner !== index) expect.fail(`host ${index} owns address ${at} of host ${owner}`);
      }
  }

  checkWhole(): void {
    const digests = this.replicas.map(({ ring }) => toHex(ring?.records.channelState.digest() ?? new Uint8Array(0)));
    expect(new Set(digests).size).toBe(1);
    for (const { ownership } of this.replicas) {
      expect(sizeOf(ownership?.claims ?? [])).toBe(size);
      for (const [at, owner] of this.owners.entries()) {
        const claim = ownership?.claims.find((one) => contains(one, range.address + at));
        if (owner !== liar && claim?.owners.join() !== keys[owner]) expect.fail(`host ${owner} lost address ${at}`);
      }
    }
  }

  /** Only disputes still depend on transfers. Transfers go, unless the liar had their addresses or a part has a newer token. */
  checkConfirmed(): void {
    expect(this.at(0).ownership?.claims.filter(({ transfer, owners }) => transfer && owners.length === 1)).toEqual([]);
    for (const transfer of this.recordsOfKind("transfer")) {
      const isSplit = this.recordsOfKind("token").some(
        (token) => covers(transfer, token) && compareClaimAge(token, transfer) > 0,
      );
      if (transfer.author === keys[liar] || isSplit) continue;
      expect(this.owners.slice(transfer.start - range.address, transfer.end - range.address)).toContain(liar);
    }
  }
}

function check(steps: readonly Step[]): Mesh {
  const mesh = new Mesh();
  for (const one of steps) {
    mesh.play(one);
    mesh.checkApart();
  }
  mesh.meet();
  mesh.checkWhole();
  mesh.confirm(0);
  mesh.meet();
  mesh.checkWhole();
  mesh.checkConfirmed();
  return mesh;
}

it("honest hosts keep what they own, own nothing twice and agree, whatever a member signs", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
      check(steps);
    }),
    { numRuns: Number(process.env["WEAVE_TEST_CASES"] ?? 250) },
  );
});

/** Plays a step, and returns the addresses that an honest host gave away in it. */
function givenIn(mesh: Mesh, one: Step): readonly number[] {
  const claims = () => (one.kind === "give" ? addresses.map((at) => mesh.claimOf(at, one.from)) : []);
  const before = claims();
  mesh.play(one);
  const after = claims();
  return addresses.filter(
    (_, i) => one.kind === "give" && compareClaimAge(before[i] as RangeClaim, after[i] as RangeClaim) !== 0,
  );
}

it("an address stays with its honest owner from the moment that the only active admin has a token for it", async () => {
  // The second admin signs no token: it neither confirms nor gives.
  const ofOneAdmin = step.filter((one) => !((one.kind === "confirm" || one.kind === "give") && one.from === 1));
  await fc.assert(
    fc.property(fc.array(ofOneAdmin, { maxLength: 40, size: "max" }), (steps) => {
      const mesh = new Mesh();
      const confirmed = new Map<number, string>();
      /** "KEY ADDRESS" of each honest transfer: nothing is promised to its author any more. */
      const given = new Set<string>();
      const expectKept = (viewer: number) => {
        for (const [address, owner] of confirmed)
          if (!given.has(`${owner} ${address}`)) expect(mesh.claimOf(address, viewer).owners).toEqual([owner]);
      };
      for (const one of steps) {
        for (const address of givenIn(mesh, one)) if ("from" in one) given.add(`${keys[one.from]} ${address}`);
        expectKept(0);
        for (const address of addresses) {
          const { owners, transfer } = mesh.claimOf(address);
          if (!transfer && owners.length === 1 && owners[0] !== keys[liar]) confirmed.set(address, owners.join());
        }
      }
      mesh.meet();
      for (const viewer of honest.keys()) expectKept(viewer);
    }),
    { numRuns: Number(process.env["WEAVE_TEST_CASES"] ?? 150) },
  );
});

const victim = 2;
const settle: Step = { kind: "settle" };
const gives = (owner: number, { bits = 0, steps = 1, at = 0 }): Step => ({
  kind: "aim",
  to: victim,
  at,
  bits,
  owner,
  steps,
});

it.each<[string, Step[]]>([
  ["gave more than it owned", [gives(victim, { bits: 3 }), settle, gives(liar, {})]],
  ["gave a part twice", [gives(victim, { bits: 1 }), gives(victim, { at: 1 }), settle, gives(liar, {})]],
  ["disputed another part", [gives(victim, { bits: 1 }), gives(liar, { at: 1 }), settle, gives(liar, {})]],
  ["gave to itself with the same version", [gives(liar, { bits: 1 }), gives(victim, { steps: 0 }), settle]],
  [
    "signs a wider transfer as old as the confirmed one",
    [gives(victim, {}), settle, gives(liar, { bits: 1, steps: 0 })],
  ],
])("a member gets no address back if it %s", (_, steps) => {
  expect(check(steps).claimOf(liarsShare.start).owners).toEqual([keys[victim]]);
});

it("a member gets no address back by a transfer as old as the token with which an admin passed it on", () => {
  const mesh = check([gives(0, {})]);
  const { start } = liarsShare;
  mesh.at(0).assign([{ start, end: start + 1 }], keys[victim] as (typeof keys)[number]);
  for (const one of [settle, gives(liar, { bits: 1, steps: 0 }), settle]) mesh.play(one);
  expect(mesh.claimOf(start).owners).toEqual([keys[victim]]);
});

it("a member can take back a transfer that no admin has confirmed, as docs/reference/threats.md says", () => {
  expect(check([gives(victim, {}), gives(liar, {})]).claimOf(liarsShare.start).owners).toEqual([keys[liar]]);
});

it("a member can take back a confirmed transfer through a second admin that lacks the token", () => {
  const mesh = new Mesh();
  mesh.play(gives(victim, {}));
  mesh.send(victim, 0);
  mesh.confirm(0);
  mesh.send(0, victim);
  expect(isWithinAny(mesh.at(victim).confirmed(), liarsShare.start)).toBe(true);
  mesh.play({ kind: "aim", to: 1, at: 0, bits: 0, owner: liar, steps: 5 });
  mesh.confirm(1);
  mesh.meet();
  expect(mesh.claimOf(liarsShare.start).owners).toEqual([keys[liar]]);
});
