/**
 * The links of the mesh: there is an edge between two peers when both of their records list it as established. Updated
 * incrementally. Each peer has a slot, a small number, and its row lists the slots of its neighbours. A new record
 * costs a walk over its links and those of the record before, and O(neighbours) for each edge that comes or goes.
 *
 * Peers are ordered by id, then by key, so that routers with the same records compute the same routes.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { partitionPoint } from "../../base/lists.ts";
import { datagramLinkIds, linkIdOf } from "../packed-links.ts";
import { lists, type PeerRecord } from "../peer-record.ts";

/** The index of a peer in the graph's arrays. It is valid as long as the peer has a record, and is then reused. */
export type PeerSlot = number;

/** An immutable copy of the link graph. */
export interface GraphSnapshot {
  readonly slots: ReadonlyMap<PeerKey, PeerSlot>;
  /** The adjacency lists: for each slot, the slots of its neighbours, sorted by host id and key. */
  readonly rows: readonly (readonly PeerSlot[])[];
  /** The hosts that prefer not to relay, like stub routers (RFC 6987). Undefined if there are none. */
  readonly stubs: ReadonlySet<PeerSlot> | undefined;
}

const none: readonly PeerKey[] = [];

export class LinkGraph {
  readonly #slots = new Map<PeerKey, PeerSlot>();
  /** The record of the peer in each slot, or undefined for a free slot. */
  readonly #records: (PeerRecord | undefined)[] = [];
  /** The adjacency list of each slot. A change replaces the list instead of mutating it, because snapshots share it. */
  readonly #rows: (readonly PeerSlot[])[] = [];
  readonly #free: PeerSlot[] = [];
  readonly #stubs = new Set<PeerSlot>();
  readonly #isAvoided: (peer: PeerKey) => boolean;

  /** Peers for which `isAvoided` is true count as stubs, whatever their records say. */
  constructor(isAvoided: (peer: PeerKey) => boolean = () => false) {
    this.#isAvoided = isAvoided;
  }

  /** Call this when the results of `isAvoided` may have changed. Returns whether the graph has changed. O(peers). */
  reviewStubs(): boolean {
    let hasChanged = false;
    for (const slot of this.#slots.values()) if (this.#markStub(slot)) hasChanged = true;
    return hasChanged;
  }

  /** Returns an immutable copy of the graph. Cost: O(peers). */
  snapshot(): GraphSnapshot {
    const stubs = this.#stubs.size > 0 ? new Set(this.#stubs) : undefined;
    return { slots: new Map(this.#slots), rows: [...this.#rows], stubs };
  }

  /**
   * Updates a peer's edges from its newest record. `resolved` are the records of other peers whose only change is that
   * their link to this peer is now resolved. Their links are not walked again, which would make loading a full mesh cubic.
   */
  set(record: PeerRecord, resolved: readonly PeerRecord[] = []): void {
    for (const other of resolved) this.#records[this.#slots.get(other.key) as PeerSlot] = other;
    const { key } = record;
    const slot = this.#slots.get(key) ?? this.#admit(key);
    const before = claimsOf(this.#records[slot]);
    this.#records[slot] = record;
    this.#markStub(slot);
    const linked = claimsOf(record);
    for (const peer of before) if (!lists(linked, peer)) this.#unlink(slot, this.#slots.get(peer));
    for (const peer of linked) if (!lists(before, peer)) this.#link(slot, this.#slots.get(peer));
  }

  remove(key: PeerKey): void {
    const slot = this.#slots.get(key);
    if (slot === undefined) return;
    for (const neighbour of this.#rowOf(slot)) this.#unlink(slot, neighbour);
    this.#slots.delete(key);
    this.#records[slot] = undefined;
    this.#stubs.delete(slot);
    this.#free.push(slot);
  }

  /** Returns the peers that have an edge to `key`, which both records must list. They are sorted by host id and key. */
  neighbours(key: PeerKey): readonly PeerKey[] {
    const slot = this.#slots.get(key);
    return slot === undefined ? [] : Array.from(this.#rowOf(slot), (neighbour) => this.#keyOf(neighbour));
  }

  /**
   * Whether a path leads from `a` to `b` other than the direct edge. The path must begin at a neighbour of `a` for
   * which `counts` is true. The search starts from `b`, and costs O(links) at worst.
   */
  hasDetour(a: PeerKey, b: PeerKey, counts: (neighbour: PeerKey) => boolean): boolean {
    const own = this.#slots.get(a);
    const from = this.#slots.get(b);
    if (own === undefined || from === undefined) return false;
    const goal = new Set(this.#rowOf(own).filter((slot) => counts(this.#keyOf(slot))));
    goal.delete(from);
    const seen = new Uint8Array(this.#records.length);
    seen[own] = 1;
    seen[from] = 1;
    const queue: PeerSlot[] = [from];
    for (const slot of queue)
      for (const neighbour of this.#rowOf(slot)) {
        if (seen[neighbour] === 1) continue;
        if (goal.has(neighbour)) return true;
        seen[neighbour] = 1;
        queue.push(neighbour);
      }
    return false;
  }

  /** Returns the peers to which a path leads from `self` without passing an avoided peer. O(links). */
  reachedWithoutAvoided(self: PeerKey): ReadonlySet<PeerKey> {
    const own = this.#slots.get(self);
    const reached = new Set(own === undefined ? [] : this.#rowOf(own));
    for (const slot of reached)
      if (!this.#isAvoided(this.#keyOf(slot)))
        for (const next of this.#rowOf(slot)) if (next !== own) reached.add(next);
    return new Set(Array.from(reached, (slot) => this.#keyOf(slot)));
  }

  /**
   * Returns the `peers` that no chain of TCP connections reaches from `self`. A chain begins at a neighbour for which
   * `isTcp` is true, and passes no peer for which `isSilent` is true. The search ends when all `peers` are found, and
   * costs O(links) at worst.
   */
  withoutTcpChain(
    self: PeerKey,
    peers: readonly PeerKey[],
    { isTcp, isSilent }: Record<"isTcp" | "isSilent", (peer: PeerKey) => boolean>,
  ): ReadonlySet<PeerKey> {
    const missing = new Set(peers);
    const own = this.#slots.get(self);
    if (own === undefined || missing.size === 0) return missing;
    const queue = new Set(this.#rowOf(own).filter((slot) => isTcp(this.#keyOf(slot))));
    for (const slot of queue) {
      if (missing.size === 0) break;
      if (isSilent(this.#keyOf(slot))) continue;
      const byDatagrams = datagramLinkIds((this.#records[slot] as PeerRecord).packed);
      for (const next of this.#rowOf(slot)) {
        if (next === own || queue.has(next)) continue;
        if (byDatagrams.size > 0 && byDatagrams.has(linkIdOf(this.#keyOf(next)))) continue;
        missing.delete(this.#keyOf(next));
        queue.add(next);
      }
    }
    return missing;
  }

  /** Updates whether the peer is a stub, and returns true if that has changed. */
  #markStub(slot: PeerSlot): boolean {
    const { key, isStub } = this.#records[slot] as PeerRecord;
    if (!isStub && !this.#isAvoided(key)) return this.#stubs.delete(slot);
    const isNew = !this.#stubs.has(slot);
    this.#stubs.add(slot);
    return isNew;
  }

  #admit(key: PeerKey): PeerSlot {
    const slot = this.#free.pop() ?? this.#records.length;
    this.#slots.set(key, slot);
    this.#rows[slot] = [];
    return slot;
  }

  /** Adds the edge that the record of `a` lists, but only if the record of `b` lists it too. */
  #link(a: PeerSlot, b: PeerSlot | undefined): void {
    if (b === undefined || b === a || !lists(claimsOf(this.#records[b]), this.#keyOf(a))) return;
    this.#insert(a, b);
    this.#insert(b, a);
  }

  #insert(into: PeerSlot, slot: PeerSlot): void {
    const row = this.#rowOf(into);
    const record = this.#records[slot] as PeerRecord;
    const at = partitionPoint(row, (listed) => isBefore(this.#records[listed] as PeerRecord, record));
    this.#rows[into] = row.toSpliced(at, 0, slot);
  }

  #unlink(a: PeerSlot, b: PeerSlot | undefined): void {
    if (b === undefined) return;
    this.#rows[a] = this.#rowOf(a).filter((slot) => slot !== b);
    this.#rows[b] = this.#rowOf(b).filter((slot) => slot !== a);
  }

  #rowOf(slot: PeerSlot): readonly PeerSlot[] {
    return this.#rows[slot] ?? [];
  }

  #keyOf(slot: PeerSlot): PeerKey {
    return (this.#records[slot] as PeerRecord).key;
  }
}

/** The peers that a record lists as established neighbours, in order. */
function claimsOf(record: PeerRecord | undefined): readonly PeerKey[] {
  return record === undefined || record.withdrawn ? none : record.linked;
}

function isBefore(a: PeerRecord, b: PeerRecord): boolean {
  return a.hostId < b.hostId || (a.hostId === b.hostId && a.key < b.key);
}
