/**
 * Keeps the number of tombstones among the shared values bounded (gossip/README.md#reusing-tombstones). A tombstone is
 * the record of a withdrawn value. It cannot simply be deleted, because a host that was off would bring the value back.
 * Instead, the author's next value with a new name takes over the tombstone's slot, and with it the job of refusing
 * the slot's older records. Pure.
 */

import { maxOf } from "../base/lists.ts";
import type { Covering, RecordSet, SignedRecord } from "./record-set.ts";

/** A place among the records of one author, which values with different names use one after the other. */
export interface RecordSlot {
  /** The name of the first value that used the slot. */
  readonly id: string;
  /** The slot's records up to this version are obsolete. It is 0 for the slot's first value. */
  readonly floor: number;
}

interface InSlot {
  /** Undefined for a name that belongs to a host. A host has few such names, and uses them again. */
  readonly slot: RecordSlot | undefined;
}

/**
 * How many of an author's latest tombstones are not reused. Unlike a slot, a tombstone tells a repeated removal from a
 * mistyped name, and also hides a value that another admin wrote at the same time.
 */
export const tombstonesKept = 512;

function groupOf({ author, value: { slot } }: Pick<SignedRecord<InSlot>, "author" | "value">): string | undefined {
  return slot && `${author} ${slot.id}`;
}

/** Whether `newer` makes `older` obsolete, if both are in one slot. */
function covers(newer: SignedRecord<InSlot>, older: SignedRecord<InSlot>): boolean {
  return older.version <= (newer.value.slot?.floor ?? 0);
}

/**
 * Returns the covering of a record kind whose values have slots. The kind must make the slot a part of each record's
 * key, and refuse a version that is not above its floor. Then no successor of a record covers less than that record.
 * @param placeOf returns the author and the slot's id that a key contains, or undefined if it has no slot
 */
export function slotCovering<T extends InSlot>(
  placeOf: (key: string) => { readonly author: string; readonly id: string } | undefined,
): Covering<T> {
  return {
    groupOf,
    covers,
    coveringKeys: (record, set) =>
      set
        .inCoverGroup(groupOf(record))
        .filter((other) => covers(other, record))
        .map(({ key }) => key),
    isCovered({ key, version }, set) {
      const place = placeOf(key);
      const group = set.inCoverGroup(place && `${place.author} ${place.id}`);
      return group.some(({ value }) => version <= (value.slot?.floor ?? 0));
    },
  };
}

/** Returns the version that a new record of `author` in `slot` must exceed, so that no record of the set covers it. */
export function floorOf<T extends InSlot>(
  set: RecordSet<T>,
  author: SignedRecord<T>["author"],
  slot: RecordSlot | undefined,
): number {
  const floors = set.inCoverGroup(groupOf({ author, value: { slot } })).map(({ value }) => value.slot?.floor ?? 0);
  return maxOf(floors, slot?.floor ?? 0);
}

/**
 * Returns the oldest of `tombstones` (newest first) whose slot can be taken over without covering any record beside
 * them. A slot can have several records: its first name may be used again, and a restored host may take it twice.
 */
export function oldestReusable<T extends InSlot>(
  set: RecordSet<T>,
  tombstones: readonly SignedRecord<T>[],
): SignedRecord<T> | undefined {
  const unneeded = new Set(tombstones);
  return tombstones.findLast((tombstone) =>
    set.inCoverGroup(groupOf(tombstone)).every((other) => other.version > tombstone.version || unneeded.has(other)),
  );
}
