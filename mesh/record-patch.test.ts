/** Packed links and patches: they survive encoding, and whatever patches a router receives, it holds only signed records. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { peerKeyOf } from "../base/host-id.ts";
import { seededRandom } from "../base/random.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { rates, signatureCost } from "../gossip/budgets.ts";
import { Fence } from "./fence.ts";
import { OwnRecord } from "./own-record.ts";
import { checkLinks, countLinks, findLink, forEachLink, packLinks, remoteAt } from "./packed-links.ts";
import { decodeRecord, linksOf, type PeerRecord, signPeerRecord } from "./peer-record.ts";
import { buildPatch, decodePatch, type RecordPatch } from "./record-patch.ts";
import { identities, keyOf, recordOf } from "./testing/records.ts";
import { Topology } from "./topology.ts";
import { encodeTopologyDelta } from "./wire.ts";

const crypto = standInCrypto;
const [owner] = identities;
if (!owner) throw new Error("no identity");

const someRemote = fc.oneof(
  fc.tuple(fc.ipV4(), fc.integer({ min: 1, max: 65_535 })).map(([host, port]) => `${host}:${port}`),
  fc.ipV4(),
  fc.ipV6().map((host) => `[${host}]:6783`),
  fc.constantFrom(
    "",
    "gateway.example:6783",
    "10.0.0.1:06783",
    "10.0.0.1:0",
    "fd00::1",
    "300.1.1.1:9",
    "1.2.3.4:99999",
  ),
);
const someLinks = fc
  .uniqueArray(fc.nat(11), { maxLength: 12 })
  .chain((peers) =>
    fc.tuple(
      ...peers.map((peer) => fc.record({ peer: fc.constant(keyOf(peer)), remote: someRemote, outbound: fc.boolean() })),
    ),
  );

describe("packed links", () => {
  it("read as they were written, whatever the address", async () => {
    await fc.assert(
      fc.property(someLinks, (links) => {
        const record = recordOf(0, [], { links });
        const keys = new Map(identities.map(({ key }) => [key.slice(0, 16), key]));
        const decoded = decodeRecord(crypto, record.bytes, (id) => keys.get(id));
        expect(decoded.ok).toBe(true);
        if (!decoded.ok) return;
        expect(linksOf(decoded.value)).toEqual(links.toSorted((a, b) => (a.peer < b.peer ? -1 : 1)));
        expect(decoded.value.unresolved).toBe(0);
      }),
    );
  });

  it("are refused when they are out of order, cut, or nonsense, and never throw", async () => {
    const packed = packLinks([1, 2, 3].map((to) => ({ peer: keyOf(to), remote: "10.0.0.1:1", outbound: true })));
    expect(checkLinks(packed.subarray(0, packed.length - 1))).toEqual({ ok: false, error: "link-form" });
    const swapped = new Uint8Array([...packed.subarray(15), ...packed.subarray(0, 15)]);
    expect(checkLinks(swapped)).toEqual({ ok: false, error: "link-order" });
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        const links = checkLinks(bytes);
        if (links.ok) forEachLink(bytes, (at) => expect(typeof remoteAt(bytes, at)).toBe("string"));
        expect(typeof decodePatch(bytes).ok).toBe("boolean");
      }),
      { numRuns: 1_000 },
    );
  });
});

/** The owner's publications while its links change: each step toggles some, or changes their address. */
function publications(steps: readonly (readonly number[])[]) {
  const deps = { crypto, durable: { get: () => undefined, keys: () => [] } };
  const own = new OwnRecord(
    { ...deps, fence: new Fence() },
    {
      identity: owner as NonNullable<typeof owner>,
      port: 6783,
      restartWindowMs: 120_000,
    },
  );
  const linked = new Set<number>();
  for (let to = 1; to < 12; to++) {
    own.linkUp(keyOf(to), `10.0.0.${to}:6783`, true);
    linked.add(to);
  }
  const published: { readonly record: PeerRecord; readonly patch: RecordPatch | undefined }[] = [own.publish(0)];
  steps.forEach((toggled, at) => {
    for (const to of toggled) {
      if (linked.delete(to)) own.linkDown(keyOf(to));
      else {
        own.linkUp(keyOf(to), `10.0.${at % 3}.${to}:6783`, true);
        linked.add(to);
      }
    }
    published.push(own.publish(at + 1));
  });
  return published;
}

const someSteps = fc.array(fc.uniqueArray(fc.integer({ min: 1, max: 11 }), { minLength: 1, maxLength: 2 }), {
  minLength: 1,
  maxLength: 10,
});

function knowing(records: readonly PeerRecord[]): Topology {
  const topology = new Topology(crypto, { self: keyOf(11), collectAfterMs: 1_000 });
  for (const { bytes } of records) topology.merge(bytes);
  return topology;
}

describe("a patch", () => {
  it("is much shorter than the record, and makes exactly the owner's record of any of the four before it", async () => {
    await fc.assert(
      fc.property(someSteps, fc.nat(3), (steps, back) => {
        const published = publications(steps);
        for (const [at, { record, patch }] of published.entries()) {
          const before = published[at - 1 - back];
          if (!patch || !before || before.record.version < patch.base) continue;
          expect(2 * patch.bytes.length).toBeLessThan(record.bytes.length);
          const topology = knowing([before.record]);
          expect(topology.mergePatch(patch.bytes).kind).toBe("news");
          expect(topology.records.get(record.key)?.bytes).toEqual(record.bytes);
        }
      }),
    );
  });

  it("that comes late, twice, out of order or not at all leaves a record that its owner signed, and the newest that was heard", async () => {
    await fc.assert(
      fc.property(someSteps, fc.iterator(fc.nat(), { minLength: Infinity }), (steps, stream) => {
        const published = publications(steps);
        const said = new Set(published.map(({ record }) => record.bytes.join()));
        const topology = knowing([]);
        let newest = 0;
        for (let i = 0; i < 3 * published.length; i++) {
          const { record, patch } = published[
            (stream.next().value as number) % published.length
          ] as (typeof published)[0];
          const outcome = patch ? topology.mergePatch(patch.bytes) : topology.merge(record.bytes);
          if (outcome.kind === "news") newest = Math.max(newest, record.version);
          if (outcome.kind === "known") expect(record.version).toBeLessThanOrEqual(newest);
          const held = topology.records.get(record.key);
          if (held) expect(said.has(held.bytes.join())).toBe(true);
          expect(held?.version ?? 0).toBe(newest);
        }
      }),
    );
  });

  it("that its owner did not sign changes nothing", () => {
    const [first, second] = publications([[3]]) as unknown as [{ record: PeerRecord }, { patch: RecordPatch }];
    for (let at = 0; at < second.patch.bytes.length; at++) {
      const topology = knowing([first.record]);
      const altered = second.patch.bytes.slice();
      altered[at] = (altered[at] as number) ^ 1;
      expect(["gap", "refused", "known"]).toContain(topology.mergePatch(altered).kind);
      expect(topology.records.get(first.record.key)?.bytes).toEqual(first.record.bytes);
    }
  });
});

describe("a link to a peer without a record yet", () => {
  it("takes no more memory than it has bytes", () => {
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc") as () => void;
    const bytesUsed = () => {
      collect();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      return heapUsed + arrayBuffers;
    };
    const random = seededRandom(7);
    const records = identities.slice(0, 11).map(({ seed, publicKey }) => {
      const links = Array.from({ length: 1_024 }, () => {
        const peer = peerKeyOf(random.bytes(32));
        return { peer, remote: "10.0.0.1:6783", outbound: true };
      });
      const rest = { incarnation: 1, version: 1, port: 1, withdrawn: false };
      return signPeerRecord(crypto, seed, { publicKey, links, ...rest }).bytes;
    });
    const topology = knowing([]);
    const before = bytesUsed();
    for (const bytes of records) topology.merge(bytes);
    const each = (bytesUsed() - before) / records.length;
    expect(topology.records.size).toBe(records.length);
    expect(each).toBeLessThan(2 * (records[0] as Uint8Array).length);
  });

  it("counts wherever both list each other, whatever came first, and is counted as unresolved else", async () => {
    const someLinked = fc.array(fc.tuple(fc.nat(4), fc.uniqueArray(fc.nat(4), { maxLength: 5 })), { maxLength: 14 });
    await fc.assert(
      fc.property(someLinked, (told) => {
        const topology = knowing([]);
        told.forEach(([peer, links], at) => {
          topology.merge(
            recordOf(
              peer,
              links.filter((to) => to !== peer),
              { version: at + 1 },
            ).bytes,
          );
        });
        for (const { key, linked, unresolved, packed } of topology.records.values()) {
          expect(linked.length + unresolved).toBe(countLinks(packed));
          for (const other of topology.records.values()) {
            const isMutual =
              findLink(packed, other.publicKey) !== undefined &&
              findLink(other.packed, topology.records.get(key)?.publicKey as Uint8Array) !== undefined;
            if (isMutual) expect(linked).toContain(other.key);
          }
        }
      }),
    );
  });
});

it("forged patches of a large record do not exhaust the budget of a relay that could not verify them", () => {
  const random = seededRandom(1);
  const links = Array.from({ length: 1_000 }, () => ({
    peer: peerKeyOf(random.bytes(32)),
    remote: "a".repeat(60),
    outbound: true,
  }));
  const topology = new Topology(crypto, { self: keyOf(1), collectAfterMs: 1 });
  expect(topology.merge(recordOf(0, [], { links }).bytes).kind).toBe("news");
  const forged = buildPatch(recordOf(0, [], { version: 2 }), 1, new Set());
  const payload = encodeTopologyDelta({ records: [], patches: [forged.bytes] });
  const checked = Array.from({ length: 1_000 }, () => topology.screen(payload, 0))
    .flat()
    .filter(({ verdict }) => verdict === "forged");
  expect(checked.length).toBeGreaterThan(0);
  expect(checked.reduce((sum, { bytes }) => sum + signatureCost + bytes, 0)).toBeLessThan(rates.neighbour.burst / 16);
  expect(topology.merge(recordOf(0, [], { links, version: 2 }).bytes).kind).toBe("news");
});
