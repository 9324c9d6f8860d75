/**
 * The links of the mesh: there is an edge between two peers when both of their records list it as established. Updated
 * incrementally. Each peer has a slot, a small number, and its row lists the slots of its neighbours. A new record costs a walk
 * over its links and those of the record before, and O(neighbours) for each edge that comes or goes.
 *
 * Peers are ordered by id, then by key, so that routers with the same records compute the same routes.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { partitionPoint } from "../../base/lists.ts";
import { datagramLinkIds, linkIdOf } from "../packed-links.ts";
import { lists, type PeerRecord } from "../peer-record.ts";

/** The number of a peer in the graph, as long as it has a record. */
export type Slot = number;

/** An unchanging copy of the graph. */
export interface GraphSnapshot {
  readonly slots: ReadonlyMap<PeerKey, Slot>;
  /** By slot: the neighbours, in order. */
  readonly rows: readonly (readonly Slot[])[];
  /** Hosts that prefer not to relay, like stub routers (RFC 6987). Undefined: none. */
  readonly stubs: ReadonlySet<Slot> | undefined;
}

const none: readonly PeerKey[] = [];

export class LinkGraph {
  readonly #slots = new Map<PeerKey, Slot>();
  /** By slot; undefined for a free one. */
  readonly #records: (PeerRecord | undefined)[] = [];
  /** By slot. A change replaces the row, because snapshots share it. */
  readonly #rows: (readonly Slot[])[] = [];
  readonly #free: Slot[] = [];
  readonly #stubs = new Set<Slot>();

  /** O(peers). */
  snapshot(): GraphSnapshot {
    const stubs = this.#stubs.size > 0 ? new Set(this.#stubs) : undefined;
    return { slots: new Map(this.#slots), rows: [...this.#rows], stubs };
  }

  /** Takes the newest record of a peer, or the same record again after a peer that it links to became known. */
  set(record: PeerRecord): void {
    const { key } = record;
    const slot = this.#slots.get(key) ?? this.#admit(key);
    const before = claimsOf(this.#records[slot]);
    this.#records[slot] = record;
    if (record.isStub) this.#stubs.add(slot);
    else this.#stubs.delete(slot);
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

  /** Peers with which `key` agrees on an established link, in order. */
  neighbours(key: PeerKey): readonly PeerKey[] {
    const slot = this.#slots.get(key);
    return slot === undefined ? [] : Array.from(this.#rowOf(slot), (neighbour) => this.#keyOf(neighbour));
  }

  /**
   * Whether a path leads from `a` to `b` other than the edge between them, over a neighbour of `a` that `counts`. Searches from
   * `b`; O(links) at worst.
   */
  hasDetour(a: PeerKey, b: PeerKey, counts: (neighbour: PeerKey) => boolean): boolean {
    const [own, from] = [this.#slots.get(a), this.#slots.get(b)];
    if (own === undefined || from === undefined) return false;
    const goal = new Set(this.#rowOf(own).filter((slot) => counts(this.#keyOf(slot))));
    goal.delete(from);
    const seen = new Uint8Array(this.#records.length);
    seen[own] = seen[from] = 1;
    const queue: Slot[] = [from];
    for (const slot of queue)
      for (const neighbour of this.#rowOf(slot)) {
        if (seen[neighbour] === 1) continue;
        if (goal.has(neighbour)) return true;
        seen[neighbour] = 1;
        queue.push(neighbour);
      }
    return false;
  }

  /**
   * Returns the `peers` that no chain of TCP connections reaches from `self`. A chain begins at a neighbour that `isTcp`, and passes no peer
   * that `isSilent`. Ends when all are found; O(links) at worst.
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

  #admit(key: PeerKey): Slot {
    const slot = this.#free.pop() ?? this.#records.length;
    this.#slots.set(key, slot);
    this.#rows[slot] = [];
    return slot;
  }

  /** No edge without its counterpart. */
  #link(a: Slot, b: Slot | undefined): void {
    if (b === undefined || b === a || !lists(claimsOf(this.#records[b]), this.#keyOf(a))) return;
    this.#insert(a, b);
    this.#insert(b, a);
  }

  #insert(into: Slot, slot: Slot): void {
    const [row, record] = [this.#rowOf(into), this.#records[slot] as PeerRecord];
    const at = partitionPoint(row, (other) => isBefore(this.#records[other] as PeerRecord, record));
    this.#rows[into] = row.toSpliced(at, 0, slot);
  }

  #unlink(a: Slot, b: Slot | undefined): void {
    if (b === undefined) return;
    this.#rows[a] = this.#rowOf(a).filter((slot) => slot !== b);
    this.#rows[b] = this.#rowOf(b).filter((slot) => slot !== a);
  }

  #rowOf(slot: Slot): readonly Slot[] {
    return this.#rows[slot] ?? [];
  }

  #keyOf(slot: Slot): PeerKey {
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
