/** The laws of the join, of digest and difference, and collection. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { toHex } from "../base/bytes.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import type { PeerRecord } from "./peer-record.ts";
import { identities, keyOf, recordOf } from "./testing/records.ts";
import { Topology } from "./topology.ts";
import { decodeTopologyDelta } from "./wire.ts";

const allPeers = new Set(identities.map(({ key }) => key));

const someRecord = fc
  .record({
    peer: fc.nat(3),
    incarnation: fc.integer({ min: 1, max: 3 }),
    version: fc.integer({ min: 1, max: 3 }),
    port: fc.integer({ min: 1, max: 2 }),
    links: fc.uniqueArray(fc.nat(11), { maxLength: 4 }),
  })
  .map(({ peer, links, ...change }) => recordOf(peer, links, change));

function topologyOf(records: readonly PeerRecord[], self = keyOf(11)): Topology {
  const topology = new Topology(standInCrypto, { self, collectAfterMs: 1_000 });
  for (const { bytes } of records) topology.merge(bytes);
  topology.collect(0, (peer) => allPeers.has(peer));
  return topology;
}

/** Two topologies with equal states have equal texts. */
function stateOf(topology: Topology): string {
  return [...topology.records.values()]
    .map(({ key, bytes }) => `${key} ${toHex(bytes)}`)
    .sort()
    .join("\n");
}

describe("merge", () => {
  it("is commutative, associative and idempotent: order and repetition do not matter", async () => {
    await fc.assert(
      fc.property(
        fc.array(someRecord, { maxLength: 12 }),
        fc.iterator(fc.nat(), { minLength: Infinity }),
        (records, stream) => {
          const repeated = [...records, ...records.filter(() => (stream.next().value as number) % 2 === 0)];
          const shuffled = repeated
            .map((record) => ({ record, at: stream.next().value as number }))
            .sort((a, b) => a.at - b.at)
            .map(({ record }) => record);
          expect(stateOf(topologyOf(shuffled))).toBe(stateOf(topologyOf(records)));
        },
      ),
    );
  });

  it("keeps the record with the greatest incarnation, then version", () => {
    const old = recordOf(0, [], { incarnation: 1, version: 9 });
    const fresh = recordOf(0, [1], { incarnation: 2, version: 1 });
    for (const order of [
      [old, fresh],
      [fresh, old],
    ])
      expect(topologyOf(order).records.get(keyOf(0))?.incarnation).toBe(2);
  });

  it("takes no record that its peer did not sign", async () => {
    await fc.assert(
      fc.property(someRecord, fc.nat(), fc.integer({ min: 1, max: 255 }), (record, at, change) => {
        const altered = record.bytes.slice();
        altered[at % altered.length] = (altered[at % altered.length] as number) ^ change;
        const topology = topologyOf([]);
        expect(topology.merge(altered).kind).toBe("refused");
        expect(topology.records.size).toBe(0);
      }),
    );
  });

  it("never throws on random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        expect(topologyOf([]).merge(bytes).kind).toBe("refused");
      }),
    );
  });

  it("hands our own record out instead of taking it", () => {
    const record = recordOf(0, [], { incarnation: 5 });
    const topology = topologyOf([], keyOf(0));
    expect(topology.merge(record.bytes)).toMatchObject({ kind: "own" });
    expect(topology.records.size).toBe(0);
  });

  it("does not verify what is not newer", () => {
    let verified = 0;
    const counting = {
      ...standInCrypto,
      verify: (...args: Parameters<typeof standInCrypto.verify>) => ++verified > 0 && standInCrypto.verify(...args),
    };
    const topology = new Topology(counting, { self: keyOf(11), collectAfterMs: 1_000 });
    const record = recordOf(0, [], { version: 2 });
    for (let i = 0; i < 10; i++) topology.merge(record.bytes);
    topology.merge(recordOf(0, [], { version: 1 }).bytes);
    expect(verified).toBe(1);
  });
});

describe("digest", () => {
  it("is equal exactly when the states are", async () => {
    await fc.assert(
      fc.property(fc.array(someRecord, { maxLength: 8 }), fc.array(someRecord, { maxLength: 8 }), (left, right) => {
        const [a, b] = [topologyOf(left), topologyOf(right)];
        expect(toHex(a.digest()) === toHex(b.digest())).toBe(stateOf(a) === stateOf(b));
      }),
    );
  });

  it("is the same array while nothing changes", () => {
    const topology = topologyOf([recordOf(0, [1])]);
    const digest = topology.digest();
    topology.collect(5, (peer) => new Set(allPeers).has(peer));
    expect(topology.digest()).toBe(digest);
  });
});

describe("collection", () => {
  it("drops a record after its peer was unreachable for long enough, and spreads it no more before", () => {
    const topology = topologyOf([recordOf(0, []), recordOf(1, [])]);
    topology.collect(100, (peer) => peer === keyOf(0));
    const lacking = decodeTopologyDelta(topology.diff(topologyOf([]).digest())[0] as Uint8Array);
    expect(lacking).toEqual({ ok: true, value: { records: [topology.records.get(keyOf(0))?.bytes], patches: [] } });
    expect(topology.collectAt()).toBe(1_100);
    expect(topology.collect(1_099, (peer) => peer === keyOf(0))).toEqual([]);
    expect(topology.collect(1_100, (peer) => peer === keyOf(0))).toEqual([keyOf(1)]);
    expect([...topology.records.keys()]).toEqual([keyOf(0)]);
    expect(topology.collectAt()).toBe(Number.POSITIVE_INFINITY);
  });

  it("forgets how long a peer was away once it is back", () => {
    const topology = topologyOf([recordOf(0, [])]);
    topology.collect(0, () => false);
    topology.collect(900, (peer) => peer === keyOf(0));
    topology.collect(950, () => false);
    expect(topology.collect(1_900, () => false)).toEqual([]);
    expect(topology.collect(1_950, () => false)).toEqual([keyOf(0)]);
  });
});
