/**
 * The topology: the newest signed record of each peer, a state-based CRDT. The join keeps, per peer, the record that
 * is greatest in a total order (peer-record.ts), hence it is commutative, associative and idempotent; a record is
 * verified before it is kept, and only when it is newer, so that repeats cost a comparison. A patch (record-patch.ts)
 * is a shorter way to broadcast a record.
 *
 * Neighbours compare a digest of their records, and exchange the differences. Both cover only our own record, the
 * records of reachable peers, and withdrawn records. Hosts that reach each other and have the same records reach the
 * same peers, so their digests are equal, and the record of a peer that is gone spreads no further. That record is
 * removed after the peer has been unreachable for `collectAfterMs`.
 */

import { bytesEqual } from "../base/bytes.ts";
import type { Result } from "../base/error.ts";
import type { PeerKey } from "../base/host-id.ts";
import { setLatest } from "../base/maps.ts";
import { type Millis, never } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { Budgets, rates, signatureCost } from "../gossip/budgets.ts";
import { type DecodeCache, noDecodeCache } from "../gossip/decode-cache.ts";
import type { ChannelState, Screened } from "../gossip/gossip-types.ts";
import { RecordDigest } from "../gossip/record-digest.ts";
import { authorOf } from "../gossip/signed-record.ts";
import { KeyIndex } from "./key-index.ts";
import { comparePeerRecords, decodeRecord, type PeerRecord, verifyRecord } from "./peer-record.ts";
import { decodePatch, goesOnto, patched } from "./record-patch.ts";
import { decodeTopologyDelta, encodeTopologyDelta, patchesPerDeltaMax, recordsPerDeltaMax } from "./wire.ts";

/**
 * The most peers whose records are stored. With records of `peerRecordBytesMax`, one member can make every host store at
 * most 512 MiB. Decoding adds little: a record with 1,024 links to unknown peers has 15 kB and takes 18 kB of memory;
 * one with 100 known peers has 2 kB and takes 10 kB. Digests and the datapath's tables have room for three times as
 * many peers.
 */
export const peersMax = 4_096;
/** The size in bytes at which a topology delta is full. A single record may still exceed it. */
const deltaBytesSoftMax = 32_768;
/**
 * After this many record patches in one gossip payload have failed the costly signature check, the rest of the payload
 * is ignored.
 */
export const unverifiedPerDeltaMax = 4;
/** How many results of signature checks may wait between `screen` and the merge. */
const screenedMax = 1_024;
/**
 * A small patch takes as much work as the record that results from it. The sender of a forged patch pays for at most
 * this many bytes, because it may be an honest relay that lacked the record and could not verify the patch.
 */
const senderPaysBytesMax = 4_096;

export interface News {
  readonly kind: "news";
  readonly record: PeerRecord;
  /** The peers whose links to this record's owner were unresolved until now, and count from now on. */
  readonly completed: readonly PeerKey[];
  /** The peer whose record was removed to make room. */
  readonly evicted: PeerKey | undefined;
}

export type MergeOutcome =
  | News
  /** A record with our signature that we did not just publish: from another host with our key, or an earlier launch. */
  | { readonly kind: "own"; readonly record: PeerRecord }
  | { readonly kind: "known" }
  /** The author is over its budget. Anti-entropy delivers its record again. */
  | { readonly kind: "delayed"; readonly author: PeerKey }
  /** A patch that we cannot apply now, or (`unverified`) one whose result does not match its signature. */
  | { readonly kind: "gap"; readonly unverified: boolean }
  | { readonly kind: "refused"; readonly reason: string };

/** A record that is newer than ours but not verified yet, or why there is none. */
type Candidate = { readonly kind: "candidate"; readonly record: PeerRecord } | MergeOutcome;

export interface TopologyOptions {
  /** If absent, every key is a member's. */
  readonly isMember?: (peer: PeerKey) => boolean;
  readonly self: PeerKey;
  readonly collectAfterMs: number;
}

export class Topology implements ChannelState {
  readonly #crypto: Crypto;
  readonly #options: TopologyOptions;
  readonly #decodeCache: DecodeCache;
  readonly #index: KeyIndex;
  /** The digest for anti-entropy. It covers only the records that we pass on: of reachable or withdrawn peers. */
  readonly #digest = new RecordDigest<PeerRecord>();
  readonly #spreading = new Map<PeerKey, PeerRecord>();
  readonly #unreachableSince = new Map<PeerKey, Millis>();
  /** The peers that were reachable at some time, and so really exist. A member could invent the others. */
  readonly #proven = new Set<PeerKey>();
  readonly #budgets = new Budgets<PeerKey>();
  /** Limits the patching of each record that is larger than `senderPaysBytesMax`. Anti-entropy then updates it. */
  readonly #patchBudgets = new Budgets<PeerKey>();
  /** The results of the signature checks of `screen`, by record id, until the merge takes them. */
  readonly #screened = new Map<string, boolean>();
  /** When `screen` last accepted a record of each author. The merge follows at the same time. */
  readonly #screenedAt = new Map<PeerKey, Millis>();
  /** The time of the last call of `screen` or `collect`. */
  #now: Millis = 0;
  #isReached: (peer: PeerKey) => boolean = () => false;

  constructor(crypto: Crypto, options: TopologyOptions, decodeCache: DecodeCache = noDecodeCache) {
    this.#decodeCache = decodeCache;
    this.#crypto = crypto;
    this.#options = options;
    this.#index = new KeyIndex(options.self);
  }

  get records(): ReadonlyMap<PeerKey, PeerRecord> {
    return this.#index.records;
  }

  /** The peers that are reachable now, or were reachable earlier and whose records have not been removed since. */
  get proven(): ReadonlySet<PeerKey> {
    return this.#proven;
  }

  /**
   * Adds a peer to `proven`. Call it for records that are loaded from disk, because only the records of reachable peers
   * are persisted.
   */
  prove(peer: PeerKey): void {
    this.#proven.add(peer);
  }

  /** Stores this host's own new record, without any checks. */
  setOwn(record: PeerRecord): void {
    this.#keep(record);
  }

  merge(bytes: Uint8Array): MergeOutcome {
    return this.#enter(this.#readRecord(bytes), { kind: "refused", reason: "record-signature" });
  }

  mergePatch(bytes: Uint8Array): MergeOutcome {
    return this.#enter(this.#readPatch(bytes), { kind: "gap", unverified: true });
  }

  screen(payload: Uint8Array, now: Millis): readonly Screened[] {
    this.#now = now;
    const delta = decodeTopologyDelta(payload);
    if (!delta.ok) return [{ verdict: "forged", bytes: payload.length }];
    const results = delta.value.records.map((bytes): Screened => {
      if (this.#options.isMember?.(authorOf(bytes)) === false) return { verdict: "unverified", bytes: bytes.length };
      return this.#screenOne(this.#readRecord(bytes), bytes.length);
    });
    let forged = 0;
    for (const bytes of delta.value.patches) {
      if (forged >= unverifiedPerDeltaMax) break;
      const result = this.#screenOne(this.#readPatch(bytes), bytes.length);
      if (result.verdict === "forged") forged++;
      results.push(result);
    }
    return results;
  }

  #screenOne(candidate: Candidate, bytes: number): Screened {
    if (candidate.kind === "delayed") return { verdict: "delayed", bytes, author: candidate.author };
    if (candidate.kind === "gap" && candidate.unverified) return { verdict: "forged", bytes };
    if (candidate.kind === "refused") return { verdict: "malformed", bytes };
    if (candidate.kind !== "candidate") return { verdict: "unverified", bytes };
    const { record } = candidate;
    const forged = {
      verdict: "forged",
      bytes: Math.max(bytes, Math.min(record.bytes.length, senderPaysBytesMax)),
    } as const;
    const earlier = this.#screened.get(record.id);
    if (earlier !== undefined) return earlier ? { verdict: "unverified", bytes } : forged;
    if (this.#budgets.isExceeded(this.#now, record.key)) return { verdict: "delayed", bytes, author: record.key };
    const isValid = this.#verify(record);
    setLatest(this.#screened, record.id, isValid, screenedMax);
    if (!isValid) return forged;
    setLatest(this.#screenedAt, record.key, this.#now, screenedMax);
    // A record with our own key is never stored, so each replay of it would look new.
    return { verdict: record.key === this.#options.self ? "mismatched" : "new", bytes };
  }

  /** Checks the signature, and charges the author if it is valid. */
  #verify(record: PeerRecord): boolean {
    if (!verifyRecord(this.#crypto, record)) return false;
    if (record.key !== this.#options.self)
      this.#budgets.charge(this.#now, record.key, Math.max(signatureCost, record.bytes.length), rates.smallAuthor);
    return true;
  }

  #enter(candidate: Candidate, ifWrong: MergeOutcome): MergeOutcome {
    if (candidate.kind !== "candidate") return candidate;
    const { record } = candidate;
    const screened = this.#screened.get(record.id);
    this.#screened.delete(record.id);
    if (screened === undefined && this.#budgets.isExceeded(this.#now, record.key))
      return { kind: "delayed", author: record.key };
    if (!(screened ?? this.#verify(record))) return ifWrong;
    if (record.key === this.#options.self) return { kind: "own", record };
    const known = this.records.has(record.key);
    const evicted = !known && this.records.size >= peersMax ? this.#evict() : undefined;
    if (!known && this.records.size >= peersMax) return { kind: "refused", reason: "peers-limit" };
    return { kind: "news", record, completed: this.#keep(record), evicted };
  }

  /** Whether the author's records can be dropped without decoding them, because none of them is paid for already. */
  #isDelayed(author: PeerKey): boolean {
    return this.#budgets.isExceeded(this.#now, author) && this.#screenedAt.get(author) !== this.#now;
  }

  #readRecord(bytes: Uint8Array): Candidate {
    const author = authorOf(bytes);
    const known = this.records.get(author);
    if (known && bytesEqual(known.bytes, bytes)) return { kind: "known" };
    if (this.#isDelayed(author)) return { kind: "delayed", author };
    const decoded = this.#decode(bytes);
    if (!decoded.ok) return { kind: "refused", reason: decoded.error };
    const record = decoded.value;
    if (known && comparePeerRecords(record, known) <= 0) return { kind: "known" };
    return { kind: "candidate", record };
  }

  #readPatch(bytes: Uint8Array): Candidate {
    const decoded = decodePatch(bytes);
    if (!decoded.ok) return { kind: "refused", reason: decoded.error };
    const patch = decoded.value;
    const key = this.#index.keyOfId(patch.peer);
    const known = key === undefined ? undefined : this.records.get(key);
    if (!known) return { kind: "gap", unverified: false };
    const order = known.incarnation - patch.incarnation || known.version - patch.version;
    if (order >= 0) return { kind: "known" };
    if (this.#isDelayed(known.key)) return { kind: "delayed", author: known.key };
    const unpaidBytes = known.bytes.length - senderPaysBytesMax;
    if (unpaidBytes > 0 && goesOnto(patch, known)) {
      if (this.#patchBudgets.isExceeded(this.#now, known.key)) return { kind: "gap", unverified: false };
      this.#patchBudgets.charge(this.#now, known.key, unpaidBytes, rates.smallAuthor);
    }
    const result = patched(known, patch);
    const decodedResult = result && this.#decode(result);
    if (!decodedResult?.ok) return { kind: "gap", unverified: !known.withdrawn && goesOnto(patch, known) };
    return { kind: "candidate", record: decodedResult.value };
  }

  #decode(bytes: Uint8Array): Result<PeerRecord> {
    return decodeRecord(this.#crypto, bytes, this.#index.keyOfId, this.#decodeCache);
  }

  digest(): Uint8Array {
    return this.#digest.sums();
  }

  diff(message: Uint8Array): readonly Uint8Array[] {
    return deltasOf(Array.from(this.#digest.lackedBy(message), ({ bytes }) => bytes));
  }

  refine(message: Uint8Array): Uint8Array | undefined {
    return this.#digest.queryFor(message);
  }

  /** Notes which peers are reachable, removes the records of long unreachable peers, and returns those peers. */
  collect(now: Millis, isReached: (peer: PeerKey) => boolean): readonly PeerKey[] {
    this.#now = now;
    this.#isReached = isReached;
    const collected: PeerKey[] = [];
    for (const [key, record] of this.records) {
      this.#spread(record);
      if (this.#isReachable(key)) {
        this.#proven.add(key);
        this.#unreachableSince.delete(key);
        continue;
      }
      const since = this.#unreachableSince.get(key) ?? now;
      this.#unreachableSince.set(key, since);
      // This is the same sum as in `collectAt`, so that floating-point rounding cannot make the two disagree.
      if (now >= since + this.#options.collectAfterMs) collected.push(key);
    }
    for (const key of collected) this.drop(key);
    return collected;
  }

  /** Returns the earliest time at which `collect` would remove the record of an unreachable peer. */
  collectAt(): Millis {
    let earliest = never;
    for (const since of this.#unreachableSince.values())
      earliest = Math.min(earliest, since + this.#options.collectAfterMs);
    return earliest;
  }

  #isReachable(key: PeerKey): boolean {
    return key === this.#options.self || this.#isReached(key);
  }

  /** Keeps the record in the digest if its peer is reachable or has withdrawn, and otherwise takes it out. */
  #spread(record: PeerRecord): void {
    const before = this.#spreading.get(record.key);
    const spreads = record.withdrawn || this.#isReachable(record.key);
    if (spreads ? before?.id === record.id : before === undefined) return;
    if (before) this.#digest.delete(before);
    this.#spreading.delete(record.key);
    if (!spreads) return;
    this.#digest.add(record);
    this.#spreading.set(record.key, record);
  }

  #keep(record: PeerRecord): readonly PeerKey[] {
    const completed = this.#index.set(record);
    this.#spread(record);
    return completed;
  }

  /** Makes room by dropping a peer that was never reachable, or else the peer that has been unreachable the longest. */
  #evict(): PeerKey | undefined {
    let [oldest] = this.#unreachableSince.keys();
    for (const key of this.#unreachableSince.keys())
      if (!this.#proven.has(key)) {
        oldest = key;
        break;
      }
    if (oldest !== undefined) this.drop(oldest);
    return oldest;
  }

  drop(key: PeerKey): void {
    const spread = this.#spreading.get(key);
    if (spread) this.#digest.delete(spread);
    this.#spreading.delete(key);
    this.#index.delete(key);
    this.#unreachableSince.delete(key);
    this.#proven.delete(key);
  }
}

/** Packs signed records and patches into as few gossip payloads as the limits allow. */
export function deltasOf(records: readonly Uint8Array[], patches: readonly Uint8Array[] = []): readonly Uint8Array[] {
  const of = (chunk: readonly Uint8Array[]) => encodeTopologyDelta({ records: chunk, patches: [] });
  const ofPatches = (chunk: readonly Uint8Array[]) => encodeTopologyDelta({ records: [], patches: chunk });
  return [...chunked(records, recordsPerDeltaMax).map(of), ...chunked(patches, patchesPerDeltaMax).map(ofPatches)];
}

function chunked(items: readonly Uint8Array[], countMax: number): Uint8Array[][] {
  const chunks: Uint8Array[][] = [];
  let open: Uint8Array[] = [];
  let openBytes = 0;
  for (const item of items) {
    if (open.length > 0 && (open.length >= countMax || openBytes + item.length > deltaBytesSoftMax)) {
      chunks.push(open);
      open = [];
      openBytes = 0;
    }
    open.push(item);
    openBytes += item.length;
  }
  if (open.length > 0) chunks.push(open);
  return chunks;
}
