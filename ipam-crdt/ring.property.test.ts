/**
 * The ring as a replicated data type: records of several hosts, merged in any order, in parts and more than once, give
 * the same ring. Each address's owner is compared with a model that examines one address and all its records.
 */
import * as fc from "fast-check";
import { describe, expect, it, test } from "vitest";
import { formatIpv4 } from "../base/address.ts";
import { toHex } from "../base/bytes.ts";
import { ipv6Of } from "../base/ipv6.ts";
import { seededRandom, shuffled } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { compareAge, encodeRecords } from "../gossip/signed-record.ts";
import { newGenesis } from "./genesis.ts";
import { contains, rangeOfCidr } from "./range.ts";
import { decisionsIn, ownerId, type RingContent, type RingRecord } from "./record.ts";
import { Ring } from "./ring.ts";
import { allAdmins } from "./testing/roles.ts";
import { MemoryDisk } from "./testing/world.ts";

const identities = Array.from({ length: 4 }, (_, i) => deriveIdentity(crypto, seededRandom(i).bytes(32)));
const keys = identities.map(({ key }) => key);
const range = { address: 0x0a090000, prefixLength: 28 };
const genesis = newGenesis(crypto, range, keys[0]!);

const host = fc.nat(identities.length - 1);
const prefix = fc
  .record({ prefixLength: fc.integer({ min: 28, max: 32 }), at: fc.nat(15) })
  .map(({ prefixLength, at }) => ({ address: range.address + at - (at % 2 ** (32 - prefixLength)), prefixLength }));
const content: fc.Arbitrary<RingContent> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({ prefix, owner: host }).map(({ owner, ...token }) => ({
      ...token,
      kind: "token" as const,
      owner: keys[owner] as (typeof keys)[number],
    })),
  },
  fc.nat(255).map((usedLow) => ({
    kind: "usage" as const,
    floating: [],
    borrowed: [],
    blocks: [{ start: range.address, usedLow, usedHigh: 0 }],
  })),
  fc.array(fc.tuple(fc.constantFrom(...keys), fc.nat(5))).map((owners) => ({
    kind: "decision" as const,
    owners: new Map(owners.map(([key, since]) => [ownerId(key), since])),
  })),
);
const record = fc
  .record({ author: host, epoch: fc.nat(3), version: fc.integer({ min: 1, max: 3 }), content })
  .map(({ author, epoch, version, content: what }) => {
    const order = what.kind === "decision" ? { epoch: epoch + 1, version: 1 } : { epoch, version };
    return ringOf([], author).write(what, order).added;
  });
const records = fc.array(record, { maxLength: 14 }).map((lists) => lists.flat());
/** Few random lists have a usage record and several decisions that disagree about it. */
const withoutTokens = fc
  .array(record, { minLength: 20, maxLength: 30 })
  .map((lists) => lists.flat().filter(({ value }) => value.kind !== "token"));

function ringOf(given: readonly RingRecord[], self = 0): Ring {
  const identity = identities[self] as (typeof identities)[number];
  const ring = new Ring(genesis, { crypto, identity, durable: new MemoryDisk() }, allAdmins);
  for (const one of given) ring.merge(encodeRecords([one]));
  return ring;
}

function shown(ring: Ring): string {
  return toHex(ring.records.channelState.digest());
}

test("addresses outside the range have no owner, also within the mesh's IPv6 prefix", () => {
  const { addressOwners } = ringOf([]);
  const [outside = ""] = ipv6Of(genesis.ipv6Prefix, { address: 1, prefixLength: 32 }).split("/");
  const owns = (address: string) => keys.map((key) => addressOwners.isOwner(key, address));
  for (const address of ["10.9.0.16", "192.0.2.1", "fe80::a09:1", "fd00::a09:1", "::1", outside, "x", ""])
    expect(owns(address), address).toEqual(keys.map(() => undefined));
});

/** `owners`: by the index of each listed host, the first epoch whose usage records stay. */
function decision(author: number, epoch: number, owners: Readonly<Record<number, number>>): readonly RingRecord[] {
  const listed = new Map(Object.entries(owners).map(([at, since]) => [ownerId(keys[Number(at)]!), since]));
  return ringOf([], author).write({ kind: "decision", owners: listed }, { epoch, version: 1 }).added;
}

const usageOfHost2 = (epoch: number) =>
  ringOf([], 2).write({ kind: "usage", blocks: [], floating: [], borrowed: [] }, { epoch }).added;

test("a decision removes a usage record also if a newer decision, which did not know it, arrives first", () => {
  const [removing, keeping] = [decision(0, 1, { 0: 0 }), decision(1, 3, { 1: 0, 2: 0 })];
  expect(ringOf([...usageOfHost2(0), ...keeping]).usages().size).toBe(1);
  for (const decisions of [removing.concat(keeping), keeping.concat(removing)]) {
    expect(ringOf([...usageOfHost2(0), ...decisions]).usages().size).toBe(0);
    expect(ringOf([...decisions, ...usageOfHost2(0)]).usages().size).toBe(0);
    expect(ringOf([...decisions, ...usageOfHost2(1)]).usages().size).toBe(1);
  }
});

test("a decision replaces an older one only if it removes all usage records that the older one removes", () => {
  const numbersAfter = (newer: readonly RingRecord[]) =>
    decisionsIn(ringOf([...decision(0, 2, { 0: 1 }), ...newer]).records).map(({ epoch }) => epoch);
  expect(numbersAfter(decision(1, 3, { 0: 1, 1: 2 }))).toEqual([3]);
  expect(numbersAfter(decision(1, 3, { 0: 0, 1: 2 }))).toEqual([3, 2]);
  expect(numbersAfter(decision(1, 3, { 0: 1, 1: 1 }))).toEqual([3, 2]);
});

test("a ring keeps only the 64 newest of many decisions that do not replace each other", () => {
  const numbers = Array.from({ length: 100 }, (_, at) => at + 1);
  const given = numbers.flatMap((epoch) => {
    const owners = new Map([[epoch.toString(16).padStart(16, "0"), 0]]);
    return ringOf([]).write({ kind: "decision", owners }, { epoch, version: 1 }).added;
  });
  for (const order of [given, given.toReversed()])
    expect(decisionsIn(ringOf(order).records).map(({ epoch }) => epoch)).toEqual(numbers.slice(-64).toReversed());
});

describe("the ring", () => {
  it("is the same whatever the order, the repeats and the parts in which records come", async () => {
    await fc.assert(
      fc.property(fc.oneof(records, withoutTokens), fc.nat(), (given, seed) => {
        const mixed = shuffled(seededRandom(seed), [...given, ...given.slice(0, 3)]);
        const halves = [mixed.slice(0, mixed.length >> 1), mixed.slice(mixed.length >> 1)];
        const whole = ringOf(given);
        expect(shown(ringOf(mixed))).toBe(shown(whole));
        expect(shown(ringOf(halves.flatMap((half) => [...ringOf(half).records.records()])))).toBe(shown(whole));
        expect(ringOf(mixed).ownership).toEqual(whole.ownership);
      }),
      { numRuns: 300 },
    );
  });

  it("gives an address to the owners whom its newest tokens name, else to the founder", async () => {
    await fc.assert(
      fc.property(records, (given) => {
        const { ownership, addressOwners } = ringOf(given);
        for (let address = range.address; address < range.address + 16; address++) {
          const tokens = given.filter(
            ({ value }) => value.kind === "token" && contains(rangeOfCidr(value.prefix), address),
          );
          const newest = tokens.toSorted((a, b) => b.epoch - a.epoch || b.version - a.version)[0];
          const owners = tokens
            .filter(({ epoch, version }) => epoch === newest?.epoch && version === newest.version)
            .flatMap(({ value }) => (value.kind === "token" ? [value.owner] : []));
          const expected = newest ? owners : [genesis.founder];
          const claim = ownership.claims.find((one) => contains(one, address));
          expect(new Set(claim?.owners)).toEqual(new Set(expected));
          const ipv6 = ipv6Of(genesis.ipv6Prefix, { address, prefixLength: 32 }).replace(/\/.*/, "");
          for (const text of [formatIpv4(address), ipv6])
            expect(keys.filter((key) => addressOwners.isOwner(key, text)).toSorted()).toEqual(
              [...new Set(expected)].toSorted(),
            );
        }
      }),
      { numRuns: 300 },
    );
  });
});

test("a ring has at least a version of a record exactly if merging that record would be no news", async () => {
  await fc.assert(
    fc.property(records, record, (given, [asked]) => {
      // Whether a decision is covered depends on its content, which the barrier's question lacks.
      fc.pre(asked !== undefined && asked.value.kind !== "decision");
      const ring = ringOf(given);
      const hasRival = ring.records.at(asked.key).some((known) => compareAge(known, asked) === 0);
      const has = ring.records.hasAtLeast(asked);
      expect(has).toBe(hasRival || ring.merge(encodeRecords([asked])).added.length === 0);
      expect(ring.records.hasAtLeast(asked)).toBe(true);
    }),
  );
});

test("a malformed key from another host names no record of the ring", () => {
  const ring = ringOf([]);
  for (const key of ["token", "token/x/y", "transfer/1/1e9", "token/-1/Infinity", "usage", "/"])
    expect(ring.records.hasAtLeast({ key, epoch: 0, version: 0 })).toBe(false);
});
