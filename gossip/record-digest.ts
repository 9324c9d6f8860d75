/**
 * Set reconciliation: two hosts find out which records each of them lacks, at a cost that grows with the difference and
 * not with the set. Records are in 256 buckets by the hash of their key. Each bucket has a sum: the exclusive or of the
 * first 8 bytes of its records' ids. Two messages exist:
 *
 *   1 sums     1 byte log2 of the number of buckets, 4 bytes number of records, 8 bytes sum of each bucket
 *   2 detail   1 byte log2, a bit for each bucket, then one entry for each record in the buckets whose bit is set
 *
 *   an entry   8 bytes hash of the key, 4 epoch, 6 version, 16 id; entries are in ascending order
 *
 * A host that receives sums answers with the detail of the buckets that differ. A host that receives detail sends the
 * records that its sender lacks, and its own detail if it lacks some itself. A host with a quarter of our records or
 * less gets everything at once. One difference among n records costs 8 b + 68 n / b bytes with b buckets: b is near the
 * square root of 8.5 n. All numbers are big-endian.
 *
 * A member can craft records of its own whose sums collide. That delays the repair of a lost broadcast.
 */

import { bytesEqual, compareBytes, concatBytes, fromHex, joinBytes, utf8Encode } from "../base/bytes.ts";
import { partitionPoint } from "../base/lists.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { type Envelope, orderBytes } from "./signed-record.ts";

const sumsFormat = 1;
const detailFormat = 2;
const finestLog2 = 8;
const coarsestLog2 = 3;
const sumLength = 8;
const sumsStart = 6;
const keyHashLength = 8;
/** The offset in an entry at which the key's hash, the epoch and the version end, and the id begins. */
const ageEnd = 18;
const entryLength = 34;
/**
 * The maximum size of the entries in one detail message, which is 64 KiB less than a payload's limit.
 * Buckets that do not fit follow in a later exchange.
 */
const detailBytesMax = 196_608;
const newcomerFactor = 4;

interface Listed {
  /** The record's entry in a detail message: see `digestEntry`. */
  readonly entry: Uint8Array;
}

interface Sums {
  readonly kind: "sums";
  readonly log2: number;
  readonly count: number;
  readonly sums: Uint8Array;
}

interface Detail {
  readonly kind: "detail";
  readonly log2: number;
  readonly buckets: readonly number[];
  readonly entries: Uint8Array;
}

export class RecordDigest<R extends Listed> {
  /** Each bucket is sorted by entry. */
  readonly #buckets: R[][] = Array.from({ length: 2 ** finestLog2 }, () => []);
  readonly #sums = new Uint8Array(sumLength * 2 ** finestLog2);
  #count = 0;
  #digest: Uint8Array | undefined;

  add(record: R): void {
    const bucket = this.#bucketOf(record);
    bucket.splice(placeIn(bucket, record), 0, record);
    this.#count++;
    this.#toggle(record);
  }

  delete(record: R): void {
    const bucket = this.#bucketOf(record);
    bucket.splice(placeIn(bucket, record), 1);
    this.#count--;
    this.#toggle(record);
  }

  /** Returns this host's sums message. The same array is returned until a record is added or deleted. */
  sums(): Uint8Array {
    this.#digest ??= this.#encodeSums();
    return this.#digest;
  }

  /** The records that the sender of `message` lacks. */
  *lackedBy(message: Uint8Array): Generator<R> {
    const remote = decode(message);
    if (remote?.kind === "sums" && this.#isNewcomer(remote)) for (const bucket of this.#buckets) yield* bucket;
    if (remote?.kind === "detail")
      for (const { ours, theirs } of this.#byKey(remote))
        yield* ours.filter(({ entry }) => isNews(entry, theirs.at(-1), theirs));
  }

  /** Returns the digest with which to reply to `message`, or undefined if there is nothing more to request. */
  queryFor(message: Uint8Array): Uint8Array | undefined {
    const remote = decode(message);
    if (remote?.kind === "sums") {
      if (this.#isNewcomer(remote)) return this.sums();
      const differing = this.#differing(remote);
      return differing.length > 0 ? this.#detail(remote.log2, differing) : undefined;
    }
    if (remote === undefined) return undefined;
    for (const { ours, theirs } of this.#byKey(remote))
      if (
        theirs.some((entry) =>
          isNews(
            entry,
            ours.at(-1)?.entry,
            ours.map((record) => record.entry),
          ),
        )
      )
        return this.#detail(remote.log2, remote.buckets);
    return undefined;
  }

  #bucketOf({ entry }: R): R[] {
    return this.#buckets[entry[0] as number] as R[];
  }

  #toggle({ entry }: R): void {
    const start = sumLength * (entry[0] as number);
    for (let i = 0; i < sumLength; i++)
      this.#sums[start + i] = (this.#sums[start + i] as number) ^ (entry[ageEnd + i] as number);
    this.#digest = undefined;
  }

  #encodeSums(): Uint8Array {
    const wanted = Math.round(Math.log2(Math.max(1, 8.5 * this.#count)) / 2);
    const log2 = Math.min(Math.max(wanted, coarsestLog2), finestLog2);
    const message = new Uint8Array(sumsStart + sumLength * 2 ** log2);
    message.set([sumsFormat, log2]);
    new DataView(message.buffer).setUint32(2, this.#count);
    message.set(this.#foldedSums(log2), sumsStart);
    return message;
  }

  /** Returns the sums for a coarser division into 2^log2 buckets, each of which combines adjacent buckets. */
  #foldedSums(log2: number): Uint8Array {
    const folded = new Uint8Array(sumLength * 2 ** log2);
    for (let bucket = 0; bucket < this.#buckets.length; bucket++) {
      if (this.#buckets[bucket]?.length === 0) continue;
      const from = sumLength * bucket;
      const to = sumLength * (bucket >> (finestLog2 - log2));
      for (let i = 0; i < sumLength; i++)
        folded[to + i] = (folded[to + i] as number) ^ (this.#sums[from + i] as number);
    }
    return folded;
  }

  #isNewcomer({ count }: Sums): boolean {
    return this.#count > 0 && newcomerFactor * count <= this.#count;
  }

  #differing({ log2, sums }: Sums): readonly number[] {
    const ours = this.#foldedSums(log2);
    const differing = new Set<number>();
    for (let at = 0; at < ours.length; at++) if (ours[at] !== sums[at]) differing.add(Math.floor(at / sumLength));
    return [...differing];
  }

  /** A detail message with as many of `buckets` as fit. */
  #detail(log2: number, buckets: readonly number[]): Uint8Array {
    const bits = new Uint8Array(2 ** log2 / 8);
    const entries: Uint8Array[] = [];
    for (const bucket of buckets) {
      const records = this.#recordsIn(log2, bucket);
      if (entryLength * (entries.length + records.length) > detailBytesMax) continue;
      bits[bucket >> 3] = (bits[bucket >> 3] as number) | (1 << (bucket & 7));
      for (const { entry } of records) entries.push(entry);
    }
    return joinBytes([Uint8Array.of(detailFormat, log2), bits, ...entries]);
  }

  #recordsIn(log2: number, bucket: number): readonly R[] {
    const joined = 2 ** (finestLog2 - log2);
    return this.#buckets.slice(joined * bucket, joined * (bucket + 1)).flat();
  }

  /** Groups this host's records and the entries of a received detail by key. Both are sorted, so one pass is enough. */
  *#byKey({ log2, buckets, entries }: Detail): Generator<{
    readonly ours: readonly R[];
    readonly theirs: readonly Uint8Array[];
  }> {
    const mine = buckets.flatMap((bucket) => this.#recordsIn(log2, bucket));
    const theirsAt = (start: number) =>
      start < entries.length ? entries.subarray(start, start + entryLength) : undefined;
    let at = 0;
    let start = 0;
    while (at < mine.length || start < entries.length) {
      const local = mine[at]?.entry;
      const remote = theirsAt(start);
      const first = local === undefined || (remote !== undefined && compareBytes(remote, local) < 0) ? remote : local;
      const ours: R[] = [];
      const theirs: Uint8Array[] = [];
      for (; isOfKey(mine[at]?.entry, first); at++) ours.push(mine[at] as R);
      for (; isOfKey(theirsAt(start), first); start += entryLength) theirs.push(theirsAt(start) as Uint8Array);
      yield { ours, theirs };
    }
  }
}

/** A record's entry in a detail message. */
export function digestEntry(crypto: Crypto, key: string, { bytes, id }: Pick<Envelope, "bytes" | "id">): Uint8Array {
  const keyHash = crypto.sha256(utf8Encode(key)).subarray(0, keyHashLength);
  return concatBytes(keyHash, orderBytes(bytes), fromHex(id) as Uint8Array);
}

/**
 * Whether another host lacks the record that `entry` describes. `known` holds that host's entries for the same key, and
 * `newest` is the newest of them.
 */
function isNews(entry: Uint8Array, newest: Uint8Array | undefined, known: readonly Uint8Array[]): boolean {
  if (newest === undefined) return true;
  for (let i = keyHashLength; i < ageEnd; i++)
    if (entry[i] !== newest[i]) return (entry[i] as number) > (newest[i] as number);
  return !known.some((knownEntry) => bytesEqual(knownEntry, entry));
}

function isOfKey(entry: Uint8Array | undefined, first: Uint8Array | undefined): boolean {
  if (entry === undefined || first === undefined) return false;
  for (let i = 0; i < keyHashLength; i++) if (entry[i] !== first[i]) return false;
  return true;
}

/** Returns the index at which a record is, or belongs, in a bucket that is sorted by entry. */
function placeIn(bucket: readonly Listed[], { entry }: Listed): number {
  return partitionPoint(bucket, (listed) => compareBytes(listed.entry, entry) < 0);
}

function decode(message: Uint8Array): Sums | Detail | undefined {
  const [format, log2 = 0] = message;
  if (log2 < coarsestLog2 || log2 > finestLog2) return undefined;
  if (format === sumsFormat) {
    if (message.length !== sumsStart + sumLength * 2 ** log2) return undefined;
    const count = new DataView(message.buffer, message.byteOffset).getUint32(2);
    return { kind: "sums", log2, count, sums: message.subarray(sumsStart) };
  }
  const entriesStart = 2 + 2 ** log2 / 8;
  const length = message.length - entriesStart;
  if (format !== detailFormat || length < 0 || length % entryLength !== 0) return undefined;
  const buckets = Array.from({ length: 2 ** log2 }, (_, bucket) => bucket).filter(
    (bucket) => ((message[2 + (bucket >> 3)] as number) >> (bucket & 7)) & 1,
  );
  return { kind: "detail", log2, buckets, entries: message.subarray(entriesStart) };
}
