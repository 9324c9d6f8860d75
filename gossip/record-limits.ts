/**
 * Limits of a record set (gossip/README.md#full-record-sets). Each record counts for one group, normally that of its
 * author. A group over its limit loses its oldest records. A set over its total limit evicts records from the largest group
 * that is not protected. So versions, which authors choose, decide only among the records of one group.
 *
 * All hosts end with the same records, in whatever order they receive them. A record's *depth* is its weight plus the
 * weight of the newer records of its group. A record is accepted only if the records of less depth leave room for it,
 * and it evicts only deeper records. Proof: take the least deep record in which two hosts differ. The host that lacks
 * this record accepts it, and each host can accept only a finite number of records.
 * Cost: O(log n) comparisons per record; in a full set also O(groups).
 */
import { partitionPoint } from "../base/lists.ts";
import type { Envelope } from "./signed-record.ts";

export interface RecordSetSize {
  readonly records: number;
  /** Total size of the signed records. */
  readonly bytes: number;
}

export interface RecordLimit extends RecordSetSize {
  /** Records of one group count towards the same limit. */
  readonly group: string;
}

export interface TotalLimit extends RecordSetSize {
  /** A protected group counts towards the total limit, but never loses a record because of that limit. */
  isProtected(group: string): boolean;
}

export type Aged = Pick<Envelope, "epoch" | "version" | "id" | "bytes">;

/** Returns a positive number if `a` is newer than `b`. Records of equal epoch and version are ordered by id. */
export function compareSignedRecords(a: Aged, b: Aged): number {
  const age = a.epoch - b.epoch || a.version - b.version;
  if (age !== 0) return age;
  if (a.id === b.id) return 0;
  return a.id < b.id ? -1 : 1;
}

interface Group<R> {
  readonly name: string;
  /** The group's records, newest first. */
  readonly records: R[];
  bytes: number;
  weight: number;
}

const unlimited: TotalLimit = { records: 1, bytes: Number.POSITIVE_INFINITY, isProtected: () => true };

export class RecordLimits<R extends Aged> {
  readonly #limitOf: (record: R) => RecordLimit;
  readonly #total: TotalLimit;
  /** The minimum weight of a record, in bytes. With it, one sum of weights limits both the count and the bytes. */
  readonly #weightMin: number;
  readonly #groups = new Map<string, Group<R>>();
  #weight = 0;

  constructor(limitOf: (record: R) => RecordLimit, total?: TotalLimit) {
    this.#limitOf = limitOf;
    this.#total = total ?? unlimited;
    this.#weightMin = total ? Math.ceil(total.bytes / total.records) : 0;
  }

  /** Whether `record` would survive the evictions that adding it causes. */
  hasRoom(record: R): boolean {
    const limit = this.#limitOf(record);
    const group = this.#groupOf(limit.group);
    let left = group.records.length;
    let bytes = group.bytes + record.bytes.length;
    while (left + 1 > limit.records || bytes > limit.bytes) {
      const oldest = group.records[--left];
      if (oldest === undefined || compareSignedRecords(oldest, record) > 0) return false;
      bytes -= oldest.bytes.length;
    }
    let lacking = this.#weight + this.#weightOf(record.bytes.length) - this.#total.bytes;
    if (lacking <= 0 || this.#total.isProtected(group.name)) return true;
    let weight = group.weight + this.#weightOf(record.bytes.length);
    for (const older of group.records.slice(placeIn(group.records, record))) {
      weight -= this.#weightOf(older.bytes.length);
      lacking -= this.#weightOf(older.bytes.length);
    }
    return this.#canFree(lacking, { name: group.name, weight });
  }

  /**
   * Whether the group of `limit` can take a record of `bytes` bytes, in place of `replaced`, without losing any other
   * record. `isProtected` says that all hosts protect the group from the total limit. If it is false, the record must
   * also fit within the total limit, by evicting only records of larger groups.
   */
  mayGrow(limit: RecordLimit, bytes: number, replaced: R | undefined, isProtected: boolean): boolean {
    if (replaced !== undefined && bytes <= replaced.bytes.length) return true;
    const group = this.#groupOf(limit.group);
    if (replaced === undefined && group.records.length >= limit.records) return false;
    if (group.bytes + bytes - (replaced?.bytes.length ?? 0) > limit.bytes) return false;
    const more = this.#weightOf(bytes) - (replaced ? this.#weightOf(replaced.bytes.length) : 0);
    if (isProtected || more === 0) return true;
    return this.#canFree(this.#weight + more - this.#total.bytes, { name: group.name, weight: group.weight + more });
  }

  usage(name: string): RecordSetSize {
    const { records, bytes } = this.#groupOf(name);
    return { records: records.length, bytes };
  }

  /** Returns the records of the group `name`, newest first. */
  recordsOf(name: string): readonly R[] {
    return this.#groupOf(name).records;
  }

  /** Returns the group that loses records next, or undefined while less than 99 % of the total limit is used. */
  crowding(): string | undefined {
    return this.#weight >= 0.99 * this.#total.bytes ? this.#largest()?.name : undefined;
  }

  add(record: R): void {
    const group = this.#groupOf(this.#limitOf(record).group);
    this.#groups.set(group.name, group);
    group.records.splice(placeIn(group.records, record), 0, record);
    this.#count(group, record, 1);
  }

  /** False if the group that the record belongs to has changed since the record was added. */
  isInItsGroup(record: R): boolean {
    return holds(this.#groupOf(this.#limitOf(record).group), record);
  }

  delete(record: R): void {
    const usual = this.#groupOf(this.#limitOf(record).group);
    const group = holds(usual, record) ? usual : [...this.#groups.values()].find((other) => holds(other, record));
    if (group === undefined) return;
    group.records.splice(placeIn(group.records, record), 1);
    this.#count(group, record, -1);
    if (group.records.length === 0) this.#groups.delete(group.name);
  }

  /** Returns the next record to evict after `record` was added, or undefined if all limits are met. */
  excess(record: R): R | undefined {
    const limit = this.#limitOf(record);
    const group = this.#groupOf(limit.group);
    if (group.records.length > limit.records || group.bytes > limit.bytes) return group.records.at(-1);
    return this.#weight > this.#total.bytes ? this.#largest()?.records.at(-1) : undefined;
  }

  /**
   * Whether evicting records of other groups can free the weight `lacking` for the group `requester`. A group loses
   * records only while it weighs more than `requester`.
   */
  #canFree(lacking: number, requester: Weighed): boolean {
    let left = lacking;
    for (const { name, records, weight: whole } of this.#groups.values()) {
      if (left <= 0) break;
      if (name === requester.name || whole < requester.weight || this.#total.isProtected(name)) continue;
      for (let at = records.length - 1, weight = whole; left > 0 && isLarger({ name, weight }, requester); at--) {
        const freed = this.#weightOf((records[at] as R).bytes.length);
        weight -= freed;
        left -= freed;
      }
    }
    return left <= 0;
  }

  #largest(): Group<R> | undefined {
    let largest: Group<R> | undefined;
    for (const group of this.#groups.values())
      if ((largest === undefined || isLarger(group, largest)) && !this.#total.isProtected(group.name)) largest = group;
    return largest;
  }

  #groupOf(name: string): Group<R> {
    return this.#groups.get(name) ?? { name, records: [], bytes: 0, weight: 0 };
  }

  #count(group: Group<R>, { bytes }: R, sign: 1 | -1): void {
    group.bytes += sign * bytes.length;
    group.weight += sign * this.#weightOf(bytes.length);
    this.#weight += sign * this.#weightOf(bytes.length);
  }

  #weightOf(bytes: number): number {
    return Math.max(bytes, this.#weightMin);
  }
}

function holds<R extends Aged>({ records }: Group<R>, record: R): boolean {
  return records[placeIn(records, record)]?.id === record.id;
}

type Weighed = Pick<Group<never>, "name" | "weight">;

function isLarger(a: Weighed, b: Weighed): boolean {
  return a.weight > b.weight || (a.weight === b.weight && a.name > b.name);
}

/** The index of the first record that is not newer than `record`. */
function placeIn(records: readonly Aged[], record: Aged): number {
  return partitionPoint(records, (listed) => compareSignedRecords(listed, record) > 0);
}
