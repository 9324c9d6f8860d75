/** Refining a digest: two states become one within the rounds that gossip allows, and one change among many costs little. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { toHex } from "../base/bytes.ts";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { roundsMax } from "../gossip/anti-entropy.ts";
import { type PeerRecord, signPeerRecord } from "./peer-record.ts";
import { Topology } from "./topology.ts";
import { decodeTopologyDelta } from "./wire.ts";

const crypto = standInCrypto;
const identities = Array.from({ length: 1_000 }, (_, i) => deriveIdentity(crypto, seededRandom(5_000 + i).bytes(32)));
const allPeers = new Set(identities.map(({ key }) => key));
const reader = deriveIdentity(crypto, seededRandom(1).bytes(32));

function recordOf(peer: number, version = 1, links = 0): PeerRecord {
  const { seed, publicKey } = identities[peer] as (typeof identities)[0];
  const linked = identities.slice(0, links).map(({ key }) => ({ peer: key, remote: "10.0.0.1:6783", outbound: true }));
  const rest = { incarnation: 1, port: 6783, withdrawn: false };
  return signPeerRecord(crypto, seed, { publicKey, version, links: linked, ...rest });
}

function topologyOf(records: readonly PeerRecord[]): Topology {
  const topology = new Topology(crypto, { self: reader.key, collectAfterMs: 1_000 });
  merge(topology, []);
  for (const { bytes } of records) topology.merge(bytes);
  topology.collect(0, (peer) => allPeers.has(peer));
  return topology;
}

function merge(topology: Topology, payloads: readonly Uint8Array[]): void {
  for (const payload of payloads) {
    const delta = decodeTopologyDelta(payload);
    if (delta.ok) for (const bytes of delta.value.records) topology.merge(bytes);
    if (delta.ok) for (const bytes of delta.value.patches) topology.mergePatch(bytes);
  }
  topology.collect(0, (peer) => allPeers.has(peer));
}

/** Continues like anti-entropy.ts after `requester` found that the states differ. Returns the bytes of digests and differences. */
function exchange(requester: Topology, asked: Topology): number {
  let bytes = 0;
  let [from, to] = [requester, asked];
  let digest: Uint8Array | undefined = requester.digest();
  for (let round = 1; digest && round <= roundsMax; round++) {
    bytes += digest.length;
    const differences = to.diff(digest);
    bytes += differences.reduce((sum, { length }) => sum + length, 0);
    const next = to.refine(digest);
    merge(from, differences);
    [from, to] = [to, from];
    digest = next;
  }
  return bytes;
}

const someState = fc.array(fc.tuple(fc.nat(60), fc.integer({ min: 1, max: 3 })), { maxLength: 60 });
const recordsOf = (state: readonly (readonly [number, number])[]) =>
  state.map(([peer, version]) => recordOf(peer, version));

describe("an exchange", () => {
  it("makes two states equal, whichever side asks, in the rounds that there are", async () => {
    await fc.assert(
      fc.property(someState, someState, (left, right) => {
        const a = topologyOf(recordsOf(left));
        const b = topologyOf(recordsOf(right));
        if (toHex(a.digest()) !== toHex(b.digest())) exchange(a, b);
        expect(toHex(a.digest())).toBe(toHex(b.digest()));
      }),
      { numRuns: 60 },
    );
  });

  it("costs less than 3,600 bytes for one changed record of 100 links among 1,000", () => {
    const records = identities.map((_, peer) => recordOf(peer));
    const behind = topologyOf([...records.slice(0, 999), recordOf(999, 1, 100)]);
    for (const swap of [false, true]) {
      const ahead = topologyOf([...records.slice(0, 999), recordOf(999, 2, 100)]);
      const late = topologyOf([...behind.records.values()]);
      const bytes = swap ? exchange(ahead, late) : exchange(late, ahead);
      expect(toHex(late.digest())).toBe(toHex(ahead.digest()));
      expect(bytes).toBeLessThan(3_600);
    }
  });

  it("tells a newcomer everything without a detour", () => {
    const records = identities.slice(0, 200).map((_, peer) => recordOf(peer));
    const all = records.reduce((sum, { bytes }) => sum + bytes.length + 4, 0);
    const newcomer = topologyOf([recordOf(777)]);
    const mesh = topologyOf(records);
    expect(exchange(newcomer, mesh)).toBeLessThan(1.05 * all + 1_000);
    expect(newcomer.records.size).toBe(201);
    expect(mesh.records.size).toBe(201);
  });
});
