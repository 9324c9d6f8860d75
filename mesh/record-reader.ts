/**
 * Decodes and verifies the records and patches of other peers. It is injected so that a large simulation can share one
 * caching reader among its routers (test/scale), instead of decoding and storing the same bytes for each.
 */
import type { Result } from "../base/error.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { decodeRecord, type KeyOfId, type PeerRecord, verifyRecord } from "./peer-record.ts";
import { decodePatch, patched, type RecordPatch } from "./record-patch.ts";

export interface RecordReader {
  /** See `decodeRecord`. */
  decode(bytes: Uint8Array, known: PeerRecord | undefined, keyOfId: KeyOfId): Result<PeerRecord>;
  verify(record: PeerRecord): boolean;
  decodePatch(bytes: Uint8Array): Result<RecordPatch>;
  /** See `patched`. */
  patched(known: PeerRecord, patch: RecordPatch, keyOfId: KeyOfId): PeerRecord | "gap" | "unverified";
}

export function recordReader(crypto: Crypto): RecordReader {
  return {
    decode: (bytes, known, keyOfId) => decodeRecord(crypto, bytes, known, keyOfId),
    verify: (record) => verifyRecord(crypto, record),
    decodePatch,
    patched: (known, patch, keyOfId) => patched(crypto, known, patch, keyOfId),
  };
}
