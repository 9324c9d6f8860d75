/**
 * Checks that the merges of the ring and of the topology are commutative, idempotent and associative: the result is the same in
 * any order, with repeats, and from parts that are merged with each other. The property tests draw their records. This checker
 * uses the records that the routers of this run wrote (`record-samples.ts`).
 */

import { toHex } from "../../base/bytes.ts";
import { type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { type Random, shuffled } from "../../base/random.ts";
import { never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { encodeRecords } from "../../gossip/signed-record.ts";
import { decodeGenesis } from "../../ipam-crdt/genesis.ts";
import { genesisKey } from "../../ipam-crdt/replica.ts";
import { Ring } from "../../ipam-crdt/ring.ts";
import { allAdmins } from "../../ipam-crdt/testing/roles.ts";
import { Topology } from "../../mesh/topology.ts";
import type { RecordSamples } from "./record-samples.ts";
import type { World } from "./world.ts";

/** The key of no host, because a topology treats its own host's records differently. */
const observer: PeerKey = peerKeyOf(new Uint8Array(32));

export function checkMerges(world: World, samples: RecordSamples): void {
  const random = world.random("merges");
  checkRingMerges(world, random, samples.ring);
  const topology = (records: readonly Uint8Array[]) => topologyOf(world.crypto, records);
  const recordsIn = ({ records }: Topology) => [...records.values()].map(({ bytes }) => bytes);
  const shownAs = (merged: Topology) => recordsIn(merged).map(toHex).toSorted().join();
  if (isLawful(random, samples.peers, topology, recordsIn, shownAs)) return;
  world.violate("the records of peers, merged in different orders, are different topologies");
}

function checkRingMerges(world: World, random: Random, records: readonly Uint8Array[]): void {
  const disk = world.runningHosts.find((host) => host.disk.get(genesisKey))?.disk;
  const genesis = disk && decodeGenesis(world.crypto, disk.get(genesisKey) ?? new Uint8Array(0));
  if (!genesis?.ok) return;
  const identity = deriveIdentity(world.crypto, random.bytes(32));
  const durable = { get: () => undefined, keys: () => [] };
  const ringOf = (merged: readonly Uint8Array[]) => {
    const ring = new Ring(genesis.value, { crypto: world.crypto, identity, durable }, allAdmins);
    for (const bytes of merged) ring.merge(encodeRecords([{ bytes }]));
    return ring;
  };
  const recordsIn = (ring: Ring) => Array.from(ring.records.records(), ({ bytes }) => bytes);
  const shownAs = (ring: Ring) => toHex(ring.records.channelState.digest());
  if (isLawful(random, records, ringOf, recordsIn, shownAs)) return;
  world.violate("the records of the ring, merged in different orders, are different rings");
}

/** Whether `records` give the same state in any order and grouping of merges. */
function isLawful<Entry, State>(
  random: Random,
  records: readonly Entry[],
  mergedFrom: (records: readonly Entry[]) => State,
  entriesOf: (state: State) => readonly Entry[],
  shownAs: (state: State) => string,
): boolean {
  // The first two orders exchange every pair of records.
  const withRepeats = [...records, ...records.slice(0, records.length >> 2)];
  const orders = [records, records.toReversed(), shuffled(random, withRepeats)];
  const outcomes = new Set<string>();
  for (const order of orders) {
    const half = order.length >> 1;
    const [left, right] = [mergedFrom(order.slice(0, half)), mergedFrom(order.slice(half))];
    outcomes.add(shownAs(mergedFrom(order)));
    outcomes.add(shownAs(mergedFrom([...entriesOf(left), ...entriesOf(right)])));
  }
  return outcomes.size === 1;
}

function topologyOf(crypto: Crypto, records: readonly Uint8Array[]): Topology {
  const topology = new Topology(crypto, { self: observer, collectAfterMs: never });
  for (const record of records) topology.merge(record);
  return topology;
}
