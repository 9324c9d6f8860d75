/**
 * A set of signed records that all hosts of a mesh end up with: the one form of state that hosts share. It verifies,
 * stores, limits and reconciles records. Their meaning is left to their kind and its views, which are functions of the
 * records alone.
 *
 * Convergence: which records a host keeps depends on the records that it was given, not on their order or repetition. A
 * record leaves only for newer ones: of the same key, or of another key that covers it; or because of a limit
 * (record-limits.ts). Anti-entropy repairs lost broadcasts (record-digest.ts).
 *
 * Epochs and versions are at most the time since 1970, plus a day because clocks differ. So a higher one is always
 * valid a moment later, and no member can make a record that nothing replaces.
 *
 * Cost of a new record: one signature check and O(log n) comparisons; for one that may cover others also a scan of its
 * cover group. Known and older ones cost a hash.
 */

import { toHex } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import type { PeerKey } from "../base/host-id.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { roundRobin } from "../base/lists.ts";
import type { DurableState, DurableWrite } from "../base/machine.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import { type DecodeCache, noDecodeCache } from "./decode-cache.ts";
import type { ChannelState } from "./gossip-types.ts";
import { Changes, type RefusedRecord } from "./record-changes.ts";
import { digestEntry, RecordDigest } from "./record-digest.ts";
import { compareRecords, type Limit, RecordLimits, type TotalLimit } from "./record-limits.ts";
import { RecordRates } from "./record-rates.ts";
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

export interface RecordKind<T> {
  /** Used in signatures, and as the prefix of keys in the store. */
  readonly name: string;
  /**
   * Key and value of a record, or the reason why it is not valid: it is malformed, or its author may not write this
   * key. An exception refuses the record too. Must be fast, because it runs before the signature is checked.
   */
  read(envelope: Envelope): Result<{ readonly key: string; readonly value: T }>;
  /** Checks that take longer, for signed records that would enter the set. Also of stored records. */
  isSound?(record: SignedRecord<T>): boolean;
  /**
   * Whether the author may write this key now; while it may not, its records wait. An answer that depends on the records
   * in `set` may change from false to true only, and those records need limits of their own. After a change of all other
   * answers call `reviewAuthors`.
   */
  mayWrite?(record: SignedRecord<T>, set: RecordSet<T>): boolean;
  /** Equally new records of one key that stay, as evidence that they contradict each other. */
  readonly rivalsMax: number;
  /** Makes newer records replace older ones of other keys. */
  readonly covering?: Covering<T>;
  /** The group must not change while the record is in the set. Authors that do not trust each other must not share one. */
  limit(record: SignedRecord<T>): Limit;
  readonly total?: TotalLimit;
  /** Whether record-rates.ts applies to this author. If so, call `setTime` every few seconds. */
  isRateLimited?(author: PeerKey): boolean;
}

export interface Covering<T> {
  /** Only records of one group cover each other. Undefined: only a record with the same key replaces this one. */
  groupOf(record: SignedRecord<T>): string | undefined;
  /** A record that replaces or covers `newer` must cover `older` too. Otherwise the order of arrival decides whether `older` stays. */
  covers(newer: SignedRecord<T>, older: SignedRecord<T>): boolean;
  /** The other keys whose records can cover this one. They are looked up before the signature is checked: be brief. */
  coveringKeys(record: SignedRecord<T>, set: RecordSet<T>): Iterable<string>;
}

interface CoverGroup<T> {
  readonly records: Set<SignedRecord<T>>;
  /** None of them is older than this one. */
  oldest: SignedRecord<T>;
}

export interface RecordChanges<T> {
  readonly added: readonly SignedRecord<T>[];
  /** Replaced by those that were added, or over a limit. */
  readonly removed: readonly SignedRecord<T>[];
  readonly refused: readonly RefusedRecord[];
  /** To be stored before anything leaves this host. */
  readonly writes: readonly DurableWrite[];
}

export interface RecordSetStatus {
  readonly records: number;
  /** Records that were not valid, since launch. */
  readonly refused: number;
  /** Records that had no room, since launch. */
  readonly overLimit: number;
  /** In a set that is full: the group that loses records next. */
  readonly crowding: string | undefined;
  /** Records that were left for later because their author wrote too fast, since launch. */
  readonly delayed: number;
  /** Records whose authors may not write yet. */
  readonly waiting: number;
}

export interface RecordSetDeps {
  readonly crypto: Crypto;
  readonly identity: Identity;
  readonly durable: DurableState;
  /** Only for a kind whose `read` depends on nothing but the record and the set's context. */
  readonly decodeCache?: DecodeCache | undefined;
}

const clocksDifferMs = 86_400_000;
const nothing = new Uint8Array(0);

export class RecordSet<T> {
  readonly channelState: ChannelState;
  readonly #kind: RecordKind<T>;
  readonly #domain: SignatureDomain;
  /** The domain as text: see `DecodeCache`. */
  readonly #scope: string;
  readonly #deps: RecordSetDeps;
  readonly #ids = new Set<string>();
  /** The records of one key are equally new. */
  readonly #byKey = new Map<string, readonly SignedRecord<T>[]>();
  readonly #coverGroups = new Map<string, CoverGroup<T>>();
  readonly #limits: RecordLimits<SignedRecord<T>>;
  readonly #digest = new RecordDigest<SignedRecord<T>>();
  readonly #waiting = new WaitingRecords<SignedRecord<T>>();
  readonly #rates = new RecordRates();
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
      // An exchange is limited, and records that the neighbour delays must not fill it each time.
      diff: (message) => payloadsOf(roundRobin(this.#digest.lackedBy(message), ({ author }) => author)),
      refine: (message) => this.#digest.questionFor(message),
    };
    const changes = new Changes<SignedRecord<T>>(kind.name);
    const stored = deps.durable
      .keys(`${kind.name}/`)
      .flatMap((key) => this.#read(deps.durable.get(key) ?? nothing, changes) ?? []);
    // The newest first: then none replaces another.
    for (const record of stored.toSorted((a, b) => compareRecords(b, a)))
      if (this.#wouldEnter(record) && this.#isSound(record, changes)) this.#enter(record, changes);
    this.#unixMs = 0;
  }

  /** `unixMs`: milliseconds since 1970, by this host's clock. */
  setTime(unixMs: number): void {
    this.#rates.drain(unixMs - this.#unixMs);
    this.#unixMs = unixMs;
  }

  get size(): number {
    return this.#ids.size;
  }

  /** The records of a key: one, or equally new rivals. */
  at(key: string): readonly SignedRecord<T>[] {
    return this.#byKey.get(key) ?? [];
  }

  *records(): Generator<SignedRecord<T>> {
    for (const records of this.#byKey.values()) yield* records;
  }

  /** The wanted ones of the records whose authors may not write now. Checks the signature of each at every call. */
  waitingRecords(isWanted: (record: SignedRecord<T>) => boolean): readonly SignedRecord<T>[] {
    const wanted = [...this.#waiting.values()].filter(isWanted);
    return wanted.filter((record) => isSigned(this.#deps.crypto, this.#domain, record));
  }

  /** The records in a limit's group, the newest first. The list changes with the set. */
  inGroup(group: string): readonly SignedRecord<T>[] {
    return this.#limits.recordsOf(group);
  }

  /** The number and size of the records in a limit's group. */
  usage(group: string): { readonly records: number; readonly bytes: number } {
    return this.#limits.usage(group);
  }

  /** Whether all hosts keep a record with this key and content, and all others of its group. `isProtected`: by all hosts. */
  hasRoomFor(limit: Limit, key: string, content: Uint8Array, isProtected: boolean): boolean {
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

  /** Takes a payload that gossip delivered. */
  merge(payload: Uint8Array): RecordChanges<T> {
    const changes = new Changes<SignedRecord<T>>(this.#kind.name);
    const received = decodeRecords(payload);
    if (received === undefined) this.#refuse(changes, "payload", undefined);
    for (const bytes of received ?? [])
      if (this.#rates.isExceeded(authorOf(bytes))) this.#delayed++;
      else this.#mergeOne(bytes, changes);
    this.#mergeWaiting(changes);
    return changes.finished();
  }

  /** Call it when `mayWrite` may answer differently: removes records of authors that lost the right, and adds waiting ones. */
  reviewAuthors(): RecordChanges<T> {
    const changes = new Changes<SignedRecord<T>>(this.#kind.name);
    for (const record of this.records()) {
      if (this.#mayWrite(record)) continue;
      this.#remove(record, changes);
      this.#waiting.add(record);
    }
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
    const changes = new Changes<SignedRecord<T>>(this.#kind.name);
    if (version > versionMax) return changes.finished();
    const { bytes } = signRecord(crypto, identity, this.#domain, { epoch, version, content });
    const record = this.#read(bytes, changes);
    const isNew = record?.key === key && !this.#ids.has(record.id);
    if (isNew && this.#mayWrite(record) && this.#wouldEnter(record) && this.#isSound(record, changes))
      this.#enter(record, changes);
    this.#mergeWaiting(changes);
    return changes.finished();
  }

  #mergeOne(bytes: Uint8Array, changes: Changes<SignedRecord<T>>): void {
    const id = recordId(this.#deps.crypto, bytes);
    if (this.#ids.has(id)) return;
    const record = this.#read(bytes, changes);
    if (record === undefined || !this.#wouldEnter(record)) return;
    if (this.#mayWrite(record)) this.#verifyAndEnter(record, changes);
    else this.#waiting.add(record);
  }

  /** Adds those whose authors may write by now. Each record that enters may give others the right. */
  #mergeWaiting(changes: Changes<SignedRecord<T>>, isDue: boolean = changes.takeProgress()): void {
    for (let due = isDue; due; due = changes.takeProgress())
      for (const record of this.#waiting.values()) {
        if (!this.#mayWrite(record)) continue;
        this.#waiting.delete(record);
        // It may have come again, after the answer changed and before this call.
        if (!this.#ids.has(record.id) && this.#wouldEnter(record)) this.#verifyAndEnter(record, changes);
      }
  }

  #mayWrite(record: SignedRecord<T>): boolean {
    return this.#kind.mayWrite?.(record, this) !== false;
  }

  #read(bytes: Uint8Array, changes: Changes<SignedRecord<T>>): SignedRecord<T> | undefined {
    const { decodeCache = noDecodeCache } = this.#deps;
    const decoded = decodeCache(this.#scope, bytes, () => this.#decode(bytes));
    if (decoded === undefined) {
      this.#refuse(changes, "size", undefined);
      return undefined;
    }
    const { envelope, record } = decoded;
    const latestMs = this.#unixMs + clocksDifferMs;
    if (envelope.version > latestMs || envelope.epoch > latestMs / 1_000) {
      this.#refuse(changes, "version", envelope.author);
      return undefined;
    }
    if (!record.ok) {
      this.#refuse(changes, record.error, envelope.author);
      return undefined;
    }
    return record.value;
  }

  /** Undefined: the size is not that of a record. */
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

  #verifyAndEnter(record: SignedRecord<T>, changes: Changes<SignedRecord<T>>): void {
    if (!isSigned(this.#deps.crypto, this.#domain, record)) this.#refuse(changes, "signature", record.author);
    else if (this.#isSound(record, changes)) {
      // A host whose disk is an old copy must learn its own records at once.
      if (record.author !== this.#deps.identity.key && this.#kind.isRateLimited?.(record.author))
        this.#rates.count(record);
      this.#enter(record, changes);
    }
  }

  #isSound(record: SignedRecord<T>, changes: Changes<SignedRecord<T>>): boolean {
    try {
      if (this.#kind.isSound?.(record) !== false) return true;
    } catch {
      // Refused like every other record that is not valid.
      ignoreError("unreadable-record-is-refused");
    }
    this.#refuse(changes, "unsound", record.author);
    return false;
  }

  #refuse(changes: Changes<SignedRecord<T>>, reason: string, author: PeerKey | undefined): void {
    this.#refused++;
    changes.refused.push({ reason, author });
  }

  /** Whether no record that it would have to replace is newer, and there is room for it. */
  #wouldEnter(record: SignedRecord<T>): boolean {
    const known = this.at(record.key);
    const [first] = known;
    if (first !== undefined) {
      const age = compareAge(record, first);
      if (age < 0) return false;
      if (age === 0 && known.length >= this.#kind.rivalsMax && compareRecords(record, oldestOf(known)) < 0)
        return false;
    }
    const { covering } = this.#kind;
    for (const key of covering?.coveringKeys(record, this) ?? [])
      for (const other of this.at(key))
        if (compareAge(other, record) > 0 && covering?.covers(other, record)) return false;
    if (this.#limits.hasRoom(record)) return true;
    this.#overLimit++;
    return false;
  }

  #enter(record: SignedRecord<T>, changes: Changes<SignedRecord<T>>): void {
    const { rivalsMax } = this.#kind;
    for (const other of this.at(record.key)) if (compareAge(record, other) > 0) this.#remove(other, changes);
    for (const other of this.#coveredBy(record)) this.#remove(other, changes);
    this.#add(record, changes);
    const rivals = this.at(record.key);
    if (rivals.length > rivalsMax) this.#remove(oldestOf(rivals), changes);
    for (let next = this.#limits.excess(record); next !== undefined; next = this.#limits.excess(record))
      this.#remove(next, changes);
  }

  #coveredBy(record: SignedRecord<T>): readonly SignedRecord<T>[] {
    const { covering } = this.#kind;
    const name = covering?.groupOf(record);
    const group = name === undefined ? undefined : this.#coverGroups.get(name);
    if (group === undefined || compareAge(record, group.oldest) <= 0) return [];
    return [...group.records].filter((other) => compareAge(record, other) > 0 && covering?.covers(record, other));
  }

  #add(record: SignedRecord<T>, changes: Changes<SignedRecord<T>>): void {
    this.#ids.add(record.id);
    this.#byKey.set(record.key, [...this.at(record.key), record].toSorted(compareRecords));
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

  #remove(record: SignedRecord<T>, changes: Changes<SignedRecord<T>>): void {
    this.#ids.delete(record.id);
    const left = this.at(record.key).filter((other) => other !== record);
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
