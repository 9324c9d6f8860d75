/**
 * How gossip compares our ring with a neighbour's: the record set's messages (gossip/record-digest.ts) with the first 8
 * bytes of the mesh id in front. A host without a ring sends an empty message, and gets the genesis with all records. A
 * host of another mesh gets the genesis alone, so that both sides can report it.
 */
import { bytesEqual, concatBytes } from "../base/bytes.ts";
import type { ChannelState } from "../gossip/gossip-types.ts";
import { RecordDigest } from "../gossip/record-digest.ts";
import type { Ring } from "./ring.ts";
import { decodeRingDelta, encodeRingDelta } from "./wire.ts";

const idLength = 8;
const none = new Uint8Array(0);
/** The digest of an empty set: its sender lacks all records. */
const emptySet = new RecordDigest().sums();

/**
 * Returns the gossip state of the channel `ring`. `ringNow` returns the current ring, or undefined while none exists.
 */
export function ringChannel(ringNow: () => Ring | undefined): ChannelState {
  let last: { readonly sums: Uint8Array; readonly digest: Uint8Array } = { sums: none, digest: none };
  return {
    digest() {
      const ring = ringNow();
      const sums = ring?.records.channelState.digest() ?? none;
      if (ring && sums !== last.sums) last = { sums, digest: withId(ring, sums) };
      return ring ? last.digest : none;
    },
    diff(remote) {
      const ring = ringNow();
      if (!ring) return [];
      const { meshId, bytes: genesis } = ring.genesis;
      if (isOfOtherMesh(ring, remote)) return [encodeRingDelta({ meshId, genesis, records: none })];
      const isNewcomer = remote.length === 0;
      const payloads = ring.records.channelState.diff(isNewcomer ? emptySet : remote.subarray(idLength));
      const deltas = Array.from(payloads, (records) =>
        encodeRingDelta({ meshId, genesis: isNewcomer ? genesis : none, records }),
      );
      return isNewcomer && deltas.length === 0 ? [encodeRingDelta({ meshId, genesis, records: none })] : deltas;
    },
    screen(payload, now) {
      const ring = ringNow();
      const delta = decodeRingDelta(payload);
      if (!delta.ok) return [{ verdict: "forged", bytes: payload.length }];
      const { meshId, genesis, records } = delta.value;
      const isOurs =
        ring &&
        (genesis.length > 0 ? bytesEqual(genesis, ring.genesis.bytes) : bytesEqual(meshId, ring.genesis.meshId));
      if (!isOurs) return [{ verdict: "mismatched", bytes: payload.length }];
      return ring.records.channelState.screen?.(records, now) ?? [];
    },
    refine(remote) {
      const ring = ringNow();
      if (!ring) return remote.length > 0 ? none : undefined;
      if (remote.length === 0) return undefined;
      // Answer a host of another mesh with only our mesh id. That host then sends its genesis (its mesh's founding
      // values).
      if (isOfOtherMesh(ring, remote)) return remote.length > idLength ? withId(ring, none) : undefined;
      const query = ring.records.channelState.refine?.(remote.subarray(idLength));
      return query && withId(ring, query);
    },
  };
}

function withId(ring: Ring, message: Uint8Array): Uint8Array {
  return concatBytes(ring.genesis.meshId.subarray(0, idLength), message);
}

function isOfOtherMesh(ring: Ring, remote: Uint8Array): boolean {
  return remote.length > 0 && !bytesEqual(remote.subarray(0, idLength), ring.genesis.meshId.subarray(0, idLength));
}
