/**
 * A set of signed records on which all hosts of a mesh converge. It is the only form of state that hosts share. The set
 * verifies, stores, limits and reconciles records. Their meaning is left to their kind (`RecordKind`) and its views,
 * which are functions of the records alone.
 *
 * Convergence: which records a host keeps depends on the records that it was given, not on their order or repetition. A
 * record is removed only for a newer record of the same key, for a newer record that covers it (`Covering`), or because
 * of a limit (record-limits.ts). Anti-entropy repairs lost broadcasts (record-digest.ts).
 *
 * Records are ordered by epoch and then by version. An epoch may be at most the current time in seconds since 1970, and
 * a version at most that time in milliseconds, plus a day for clock skew. These bounds rise with the clock, so a higher
 * number is always valid a moment later, and no member can write a record that can never be replaced.
 *
 * A new record costs one signature check and O(log n) comparisons. If it may cover other records, it also costs a scan
 * of its cover group. A known or outdated record costs a hash.
 */

import { toHex } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import type { PeerKey } from "../base/host-id.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { roundRobin } from "../base/lists.ts";
import type { DurableState, DurableWrite } from "../base/machine.ts";
import { setLatest } from "../base/maps.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import { Budgets, type Rate, signatureCost } from "./budgets.ts";
import { type DecodeCache, noDecodeCache } from "./decode-cache.ts";
import type { ChannelState, Screened } from "./gossip-types.ts";
import { RecordChangeLog, type RefusedRecord } from "./record-changes.ts";
import { digestEntry, RecordDigest } from "./record-digest.ts";
import { compareSignedRecords, type RecordLimit, RecordLimits, type TotalLimit } from "./record-limits.ts";
import {
  authorOf,
  compareAge,
  decodeRecords,
  type Envelope,
  envelopeBytes,
  isSigned,
  openRecord,
  payloadsOf,
  recordId,
  type SignatureDomain,
  signRecord,
  versionMax,
} from "./signed-record.ts";
import { WaitingRecords } from "./waiting-records.ts";

export interface SignedRecord<T> extends Envelope {
  /** A newer record replaces an older one with the same key. */
  readonly key: string;
  readonly value: T;
  readonly entry: Uint8Array;
}

/** Names one version of a record, without its content. */
export type RecordVersion = Pick<SignedRecord<unknown>, "key" | "epoch" | "version">;

/** The methods of a set that do not change it. */
export type RecordSetView<T> = Pick<RecordSet<T>, "records" | "at" | "hasAtLeast">;

export interface RecordKind<T> {
  /** The kind's name. It is part of each signature, and is the prefix of the records' keys in the store. */
  readonly name: string;
  /**
   * Key and value of a record, or the reason why it is not valid: it is malformed, or its author may not write this
   * key. An exception refuses the record too. Must be fast, because it runs before the signature is checked.
   */
  read(envelope: Envelope): Result<{ readonly key: string; readonly value: T }>;
  /** Runs the slower checks, only on verified records that would enter the set, and on records loaded from disk. */
  isSound?(record: SignedRecord<T>): boolean;
  /**
   * Whether the record's author may write this key now. While the author may not, the record waits outside the set.
   * If the result depends on other records in `set`, it may only change from false to true, and those records need a
   * limit group of their own. If the result changes for any other reason, call `reviewAuthors`.
   */
  mayWrite?(record: SignedRecord<T>, set: RecordSet<T>): boolean;
  /** Like `mayWrite`, for a test that must parse the content. It runs only after the signature has been checked. */
  mayContain?(record: SignedRecord<T>): boolean;
  /** How many records of one key with equal epoch and version are kept, as evidence that they contradict each other. */
  readonly rivalsMax: number;
  /** If set, a newer record can also replace (cover) older records that have other keys. */
  readonly covering?: Covering<T>;
  /**
   * Returns the group and the limit towards which the record counts. If the group of a record in the set changes,
   * call `reviewAuthors`. Authors that do not trust each other must not share a group.
   */
  limit(record: SignedRecord<T>): RecordLimit;
  readonly total?: TotalLimit;
  /** Returns the author's budget, or undefined if it is exempt. Budgets need a call of `setTime` every few seconds. */
  rateOf?(author: PeerKey): Rate | undefined;
  /** If some records of this author must never wait for its budget, returns the test for them. They cost nothing. */
  exemptionOf?(author: PeerKey): ((record: SignedRecord<T>) => boolean) | undefined;
  /** Returns the cost of a verified record, if its readers have more work than its size suggests. Must not throw. */
  costOf?(record: SignedRecord<T>): number;
}

export interface Covering<T> {
  /** Returns the record's cover group. Only records of one group cover each other. Undefined if it is in no group. */
  groupOf(record: SignedRecord<T>): string | undefined;
  /** Returns false for a record that never covers another, which saves the scan of its group. */
  mayCover?(record: SignedRecord<T>): boolean;
  /**
   * Whether `newer` makes `older` obsolete. Any record that replaces or covers `newer` must cover `older` too.
   * Otherwise the order of arrival would decide whether `older` stays.
   */
  covers(newer: SignedRecord<T>, older: SignedRecord<T>): boolean;
  /** Returns the other keys whose records can cover `record`. Keep the list short: it is read before verification. */
  coveringKeys(record: SignedRecord<T>, set: RecordSet<T>): Iterable<string>;
  /**
   * Whether a record of `set` covers this version, whatever its content is. Return false if that depends on the content.
   * The key comes from another host, and may be malformed.
   */
  isCovered(record: RecordVersion, set: RecordSet<T>): boolean;
}

interface CoverGroup<T> {
  readonly records: Set<SignedRecord<T>>;
  /** A lower bound: no record of the group is older than this record. It may itself have been removed since. */
  oldest: SignedRecord<T>;
}

export interface RecordChanges<T> {
  readonly added: readonly SignedRecord<T>[];
  /** The records that were replaced by an added record, evicted by a limit, or whose author lost the right to write. */
  readonly removed: readonly SignedRecord<T>[];
  readonly refused: readonly RefusedRecord[];
  /** The writes to the store. They must be on disk before any message about these changes leaves this host. */
  readonly writes: readonly DurableWrite[];
}

export interface RecordSetStatus {
  readonly records: number;
  /** The number of invalid records since launch. */
  readonly refused: number;
  /** The number of records since launch that did not fit within the limits. */
  readonly overLimit: number;
  /** The group that loses records next. Undefined unless the set is nearly full. */
  readonly crowding: string | undefined;
  /** The number of records since launch that were left for later, because their author exceeded the rate limit. */
  readonly delayed: number;
  /** The number of records that wait because their authors may not write yet. */
  readonly waiting: number;
}

export interface RecordSetDeps {
  readonly crypto: Crypto;
  readonly identity: Identity;
  readonly durable: DurableState;
  /** Set this only for a kind whose `read` depends on nothing but the record and the set's context. */
  readonly decodeCache?: DecodeCache | undefined;
}

const clocksDifferMs = 86_400_000;
/** The rest of a payload is ignored after this many wrong signatures. Anti-entropy delivers any valid records again. */
const forgedPerPayloadMax = 16;
/** More than the records of the largest payload. */
const screenedMax = 4_096;
const nothing = new Uint8Array(0);

export class RecordSet<T> {
  readonly channelState: ChannelState;
  readonly #kind: RecordKind<T>;
  readonly #domain: SignatureDomain;
  /** The signature domain as text, which is this set's scope in the `DecodeCache`. */
  readonly #scope: string;
  readonly #deps: RecordSetDeps;
  readonly #ids = new Set<string>();
  /** The records by key. If a key has several records, they have equal epoch and version. */
  readonly #byKey = new Map<string, readonly SignedRecord<T>[]>();
  readonly #coverGroups = new Map<string, CoverGroup<T>>();
  readonly #limits: RecordLimits<SignedRecord<T>>;
  readonly #digest = new RecordDigest<SignedRecord<T>>();
  readonly #waiting = new WaitingRecords<SignedRecord<T>>();
  readonly #budgets = new Budgets<PeerKey>();
  /** The budgets' clock. Unlike `#unixMs`, it never goes back. */
  #elapsedMs: Millis = 0;
  /** The results of signature checks, for records outside the set. */
  readonly #signatures = new WeakMap<SignedRecord<T>, boolean>();
  /** The records whose signatures `#screen` has checked, by id, until `merge` takes them. */
  readonly #screened = new Map<string, SignedRecord<T>>();
  #delayed = 0;
  #refused = 0;
  #overLimit = 0;
  /** Milliseconds since 1970. Infinite at first, because stored records were checked against the clock on arrival. */
  #unixMs = Number.POSITIVE_INFINITY;

  /** Loads the stored records without verifying signatures again. `context`: see `SignatureDomain`. */
  constructor(kind: RecordKind<T>, deps: RecordSetDeps, context: Uint8Array = nothing) {
    this.#kind = kind;
    this.#deps = deps;
    this.#domain = { kind: kind.name, context };
    this.#scope = `${kind.name} ${toHex(context)}`;
    this.#limits = new RecordLimits((record) => kind.limit(record), kind.total);
    this.channelState = {
      digest: () => this.#digest.sums(),
      // An exchange has a size limit. Take records from each author in turn, so that the records of a rate-limited
      // author, which the receiver keeps dropping, cannot fill every exchange.
      diff: (message) => payloadsOf(roundRobin(this.#digest.lackedBy(message), ({ author }) => author)),
      refine: (message) => this.#digest.queryFor(message),
      screen: (payload) => this.#screen(payload),
    };
    const changes = new RecordChangeLog<SignedRecord<T>>(kind.name);
    const stored = deps.durable
      .keys(`${kind.name}/`)
      .flatMap((key) => this.#read(deps.durable.get(key) ?? nothing, changes) ?? []);
    // Add the newest records first, so that no record has to replace another.
    for (const record of stored.toSorted((a, b) => compareSignedRecords(b, a)))
      if (this.#wouldEnter(record) && this.#isSound(record, changes)) this.#enter(record, changes);
    this.#unixMs = 0;
  }

  /** Sets the clock for the check of versions and for the rate limits. `unixMs` is in milliseconds since 1970. */
  setTime(unixMs: number): void {
    this.#elapsedMs += Math.max(0, unixMs - this.#unixMs);
    this.#unixMs = unixMs;
  }

  get size(): number {
    return this.#ids.size;
  }

  /** Returns the records of `key`: none, one, or several rivals with equal epoch and version. */
  at(key: string): readonly SignedRecord<T>[] {
    return this.#byKey.get(key) ?? [];
  }

  /**
   * Whether the set has this version of a record, a newer one, or a record that covers it. A record that waits for its
   * author's right to write does not count.
   */
  hasAtLeast(record: RecordVersion): boolean {
    const [known] = this.at(record.key);
    if (known !== undefined && compareAge(known, record) >= 0) return true;
    return this.#kind.covering?.isCovered(record, this) === true;
  }

  *records(): Generator<SignedRecord<T>> {
    for (const records of this.#byKey.values()) yield* records;
  }

  /**
   * Returns the records that match `isWanted`, among those whose authors may not write now.
   * Only records with a valid signature are returned.
   */
  waitingRecords(isWanted: (record: SignedRecord<T>) => boolean): readonly SignedRecord<T>[] {
    const wanted = [...this.#waiting.values()].filter(isWanted);
    return wanted.filter((record) => this.#verify(record));
  }

  /** Returns the records of a limit's group, newest first. The list is not a copy, and changes with the set. */
  inGroup(group: string): readonly SignedRecord<T>[] {
    return this.#limits.recordsOf(group);
  }

  /** Returns the records for which `Covering.groupOf` gives `group`; none for undefined. */
  inCoverGroup(group: string | undefined): readonly SignedRecord<T>[] {
    return group === undefined ? [] : [...(this.#coverGroups.get(group)?.records ?? [])];
  }

  /** The number and size of the records in a limit's group. */
  usage(group: string): { readonly records: number; readonly bytes: number } {
    return this.#limits.usage(group);
  }

  /**
   * Whether all hosts would keep a record with this key and content, without evicting another record of its group.
   * `isProtected` says whether all hosts protect the group from the total limit.
   */
  hasRoomFor(limit: RecordLimit, key: string, content: Uint8Array, isProtected: boolean): boolean {
    return this.#limits.mayGrow(limit, envelopeBytes + content.length, this.at(key)[0], isProtected);
  }

  status(): RecordSetStatus {
    return {
      records: this.size,
      refused: this.#refused,
      overLimit: this.#overLimit,
      crowding: this.#limits.crowding(),
      delayed: this.#delayed,
      waiting: this.#waiting.size,
    };
  }

  /** Verifies and adds the records of a payload that gossip delivered. */
  merge(payload: Uint8Array): RecordChanges<T> {
    const changes = new RecordChangeLog<SignedRecord<T>>(this.#kind.name);
    const received = decodeRecords(payload);
    if (received === undefined) this.#refuse(changes, "payload", undefined);
    for (const bytes of received ?? []) if (changes.forged < forgedPerPayloadMax) this.#mergeOne(bytes, changes);
    this.#mergeWaiting(changes);
    return changes.finished();
  }

  /**
   * Removes the records of authors that lost the right to write, and adds waiting records whose authors gained it.
   * Call this whenever the kind's `mayWrite` or `limit` may answer differently.
   */
  reviewAuthors(): RecordChanges<T> {
    const changes = new RecordChangeLog<SignedRecord<T>>(this.#kind.name);
    for (const record of this.records()) {
      // A record whose limit group has changed enters again below, if its new group has room.
      if (this.#mayWrite(record) && this.#mayContain(record) && this.#limits.isInItsGroup(record)) continue;
      this.#remove(record, changes);
      this.#waiting.add(record);
    }
    // An author's limit may have become smaller.
    for (const record of this.records()) this.#evictExcess(record, changes);
    this.#mergeWaiting(changes, true);
    return changes.finished();
  }

  /**
   * Signs a record and adds it. Without a `version` it is newer than the key's current record. The caller publishes
   * `encodeRecords(added)`; nothing is added if there is no room or if other hosts would refuse the record.
   */
  write(key: string, content: Uint8Array, order: Partial<Pick<Envelope, "epoch" | "version">> = {}): RecordChanges<T> {
    const { crypto, identity } = this.#deps;
    const [newest] = this.at(key);
    const epoch = order.epoch ?? newest?.epoch ?? 0;
    const version = order.version ?? (newest?.epoch === epoch ? newest.version : 0) + 1;
    const changes = new RecordChangeLog<SignedRecord<T>>(this.#kind.name);
    if (version > versionMax) return changes.finished();
    const { bytes } = signRecord(crypto, identity, this.#domain, { epoch, version, content });
    const record = this.#read(bytes, changes);
    const isNew = record?.key === key && !this.#ids.has(record.id);
    const isAllowed = isNew && this.#mayWrite(record) && this.#mayContain(record);
    if (isAllowed && this.#wouldEnter(record) && this.#isSound(record, changes)) this.#enter(record, changes);
    this.#mergeWaiting(changes);
    return changes.finished();
  }

  #screen(payload: Uint8Array): readonly Screened[] {
    const received = decodeRecords(payload);
    if (received === undefined) return [{ verdict: "forged", bytes: payload.length }];
    const results: Screened[] = [];
    let forged = 0;
    for (const bytes of received) {
      const verdict = this.#verdictOn(bytes);
      results.push(
        verdict === "delayed"
          ? { verdict, bytes: bytes.length, author: authorOf(bytes) }
          : { verdict, bytes: bytes.length },
      );
      if (verdict === "forged" && ++forged === forgedPerPayloadMax) break;
    }
    return results;
  }

  #verdictOn(bytes: Uint8Array): Screened["verdict"] {
    const id = recordId(this.#deps.crypto, bytes);
    const screened = this.#screened.get(id);
    if (screened !== undefined) return this.#verify(screened) ? "known" : "forged";
    if (this.#ids.has(id) || this.#waiting.get(id) !== undefined) return "known";
    if (this.#isDelayed(bytes)) return "delayed";
    const read = this.#decodeCached(bytes)?.record;
    if (!read?.ok) return "malformed";
    const record = read.value;
    if (this.#isFromFuture(record) || this.#isOutdated(record)) return "unverified";
    if (!this.#mayWrite(record) || !this.#limits.hasRoom(record)) return "unverified";
    setLatest(this.#screened, id, record, screenedMax);
    return this.#verify(record) ? "new" : "forged";
  }

  /** Whether the record's signature is valid. The first call checks it, and charges the author if it is. */
  #verify(record: SignedRecord<T>): boolean {
    return this.#signatures.getOrInsertComputed(record, () => {
      if (!isSigned(this.#deps.crypto, this.#domain, record)) return false;
      // This host's own records are free: after its disk was restored from a backup, the host must get its newer
      // records back from its neighbours at once.
      const rate = record.author === this.#deps.identity.key ? undefined : this.#kind.rateOf?.(record.author);
      if (rate === undefined || this.#kind.exemptionOf?.(record.author)?.(record)) return true;
      const cost = Math.max(signatureCost, record.bytes.length, this.#kind.costOf?.(record) ?? 0);
      this.#budgets.charge(this.#elapsedMs, record.author, cost, rate);
      return true;
    });
  }

  /** Whether the record must wait for the budget of its claimed author. It is decoded only if it could be exempt. */
  #isDelayed(bytes: Uint8Array): boolean {
    const author = authorOf(bytes);
    if (!this.#budgets.isExceeded(this.#elapsedMs, author) || this.#kind.rateOf?.(author) === undefined) return false;
    const isExempt = this.#kind.exemptionOf?.(author);
    if (isExempt === undefined) return true;
    const read = this.#decodeCached(bytes)?.record;
    return !read?.ok || !isExempt(read.value);
  }

  #mergeOne(bytes: Uint8Array, changes: RecordChangeLog<SignedRecord<T>>): void {
    const id = recordId(this.#deps.crypto, bytes);
    const screened = this.#screened.get(id);
    this.#screened.delete(id);
    if (this.#ids.has(id)) return;
    // A screened record is paid for, even if it has overdrawn its author's budget.
    if (screened === undefined && this.#isDelayed(bytes)) {
      this.#delayed++;
      return;
    }
    const record = screened ?? this.#waiting.get(id) ?? this.#read(bytes, changes);
    if (record === undefined || !this.#wouldEnter(record)) return;
    if (this.#mayWrite(record)) this.#verifyAndEnter(record, changes);
    else this.#waiting.add(record);
  }

  /** Adds the waiting records whose authors may write by now. Repeats, as an added record may authorise others. */
  #mergeWaiting(changes: RecordChangeLog<SignedRecord<T>>, isDue: boolean = changes.takeProgress()): void {
    for (let due = isDue; due; due = changes.takeProgress())
      for (const record of Array.from(this.#waiting.values())) {
        if (!this.#mayWrite(record)) continue;
        this.#waiting.delete(record);
        // The record may be in the set already, if it arrived again after its author gained the right to write.
        if (!this.#ids.has(record.id) && this.#wouldEnter(record)) this.#verifyAndEnter(record, changes);
      }
  }

  #mayWrite(record: SignedRecord<T>): boolean {
    return this.#kind.mayWrite?.(record, this) !== false;
  }

  #mayContain(record: SignedRecord<T>): boolean {
    return this.#kind.mayContain?.(record) !== false;
  }

  #isFromFuture({ epoch, version }: Envelope): boolean {
    const latestMs = this.#unixMs + clocksDifferMs;
    return version > latestMs || epoch > latestMs / 1_000;
  }

  #read(bytes: Uint8Array, changes: RecordChangeLog<SignedRecord<T>>): SignedRecord<T> | undefined {
    const decoded = this.#decodeCached(bytes);
    if (decoded === undefined) {
      this.#refuse(changes, "size", undefined);
      return undefined;
    }
    const { envelope, record } = decoded;
    if (this.#isFromFuture(envelope)) {
      this.#refuse(changes, "version", envelope.author);
      return undefined;
    }
    if (!record.ok) {
      this.#refuse(changes, record.error, envelope.author);
      return undefined;
    }
    return record.value;
  }

  #decodeCached(bytes: Uint8Array) {
    const { decodeCache = noDecodeCache } = this.#deps;
    return decodeCache(this.#scope, bytes, () => this.#decode(bytes));
  }

  /** Decodes a record without verifying its signature. Returns undefined if `bytes` is too short or too long. */
  #decode(bytes: Uint8Array): { readonly envelope: Envelope; readonly record: Result<SignedRecord<T>> } | undefined {
    const { crypto } = this.#deps;
    const envelope = openRecord(crypto, bytes);
    if (envelope === undefined) return undefined;
    const read = this.#readValue(envelope);
    if (!read.ok) return { envelope, record: read };
    const { key, value } = read.value;
    return { envelope, record: ok({ ...envelope, key, value, entry: digestEntry(crypto, key, envelope) }) };
  }

  #readValue(envelope: Envelope): ReturnType<RecordKind<T>["read"]> {
    try {
      return this.#kind.read(envelope);
    } catch {
      return failed("unreadable");
    }
  }

  #verifyAndEnter(record: SignedRecord<T>, changes: RecordChangeLog<SignedRecord<T>>): void {
    if (!this.#verify(record)) {
      changes.forged++;
      this.#refuse(changes, "signature", record.author);
    } else if (!this.#mayContain(record)) this.#waiting.add(record);
    else if (this.#isSound(record, changes)) this.#enter(record, changes);
  }

  #isSound(record: SignedRecord<T>, changes: RecordChangeLog<SignedRecord<T>>): boolean {
    try {
      if (this.#kind.isSound?.(record) !== false) return true;
    } catch {
      // A record that makes `isSound` throw is refused like any other invalid record.
      ignoreError("unreadable-record-is-refused");
    }
    this.#refuse(changes, "unsound", record.author);
    return false;
  }

  #refuse(changes: RecordChangeLog<SignedRecord<T>>, reason: string, author: PeerKey | undefined): void {
    this.#refused++;
    changes.refused.push({ reason, author });
  }

  /** Whether `record` is not outdated, and fits the limits. */
  #wouldEnter(record: SignedRecord<T>): boolean {
    if (this.#isOutdated(record)) return false;
    if (this.#limits.hasRoom(record)) return true;
    this.#overLimit++;
    return false;
  }

  /** Whether a record of the same key or a covering record supersedes `record`. */
  #isOutdated(record: SignedRecord<T>): boolean {
    const known = this.at(record.key);
    const [first] = known;
    if (first !== undefined) {
      const age = compareAge(record, first);
      if (age < 0) return true;
      if (age === 0 && known.length >= this.#kind.rivalsMax && compareSignedRecords(record, oldestOf(known)) < 0)
        return true;
    }
    const { covering } = this.#kind;
    for (const key of covering?.coveringKeys(record, this) ?? [])
      for (const existing of this.at(key))
        if (compareAge(existing, record) > 0 && covering?.covers(existing, record)) return true;
    return false;
  }

  #enter(record: SignedRecord<T>, changes: RecordChangeLog<SignedRecord<T>>): void {
    const { rivalsMax } = this.#kind;
    for (const existing of this.at(record.key)) if (compareAge(record, existing) > 0) this.#remove(existing, changes);
    for (const existing of this.#coveredBy(record)) this.#remove(existing, changes);
    this.#add(record, changes);
    const rivals = this.at(record.key);
    if (rivals.length > rivalsMax) this.#remove(oldestOf(rivals), changes);
    this.#evictExcess(record, changes);
  }

  /** Evicts records until the group of `record` and the whole set are within their limits. */
  #evictExcess(record: SignedRecord<T>, changes: RecordChangeLog<SignedRecord<T>>): void {
    for (let next = this.#limits.excess(record); next !== undefined; next = this.#limits.excess(record))
      this.#remove(next, changes);
  }

  #coveredBy(record: SignedRecord<T>): readonly SignedRecord<T>[] {
    const { covering } = this.#kind;
    if (covering?.mayCover?.(record) === false) return [];
    const name = covering?.groupOf(record);
    const group = name === undefined ? undefined : this.#coverGroups.get(name);
    if (group === undefined || compareAge(record, group.oldest) <= 0) return [];
    return [...group.records].filter(
      (existing) => compareAge(record, existing) > 0 && covering?.covers(record, existing),
    );
  }

  #add(record: SignedRecord<T>, changes: RecordChangeLog<SignedRecord<T>>): void {
    this.#ids.add(record.id);
    this.#signatures.delete(record);
    this.#byKey.set(record.key, [...this.at(record.key), record].toSorted(compareSignedRecords));
    this.#digest.add(record);
    this.#limits.add(record);
    const name = this.#kind.covering?.groupOf(record);
    if (name !== undefined) {
      const group = this.#coverGroups.get(name) ?? { records: new Set(), oldest: record };
      this.#coverGroups.set(name, group);
      group.records.add(record);
      if (compareAge(record, group.oldest) < 0) group.oldest = record;
    }
    changes.add(record);
  }

  #remove(record: SignedRecord<T>, changes: RecordChangeLog<SignedRecord<T>>): void {
    this.#ids.delete(record.id);
    const left = this.at(record.key).filter((existing) => existing !== record);
    if (left.length > 0) this.#byKey.set(record.key, left);
    else this.#byKey.delete(record.key);
    this.#digest.delete(record);
    this.#limits.delete(record);
    const name = this.#kind.covering?.groupOf(record);
    const group = name === undefined ? undefined : this.#coverGroups.get(name);
    if (group?.records.delete(record) && group.records.size === 0) this.#coverGroups.delete(name as string);
    changes.remove(record);
  }
}

function oldestOf<T>(rivals: readonly SignedRecord<T>[]): SignedRecord<T> {
  return rivals[0] as SignedRecord<T>;
}
