/**
 * The links of the mesh: there is an edge between two peers when both of their records list it as established. Updated
 * incrementally. Each peer has a slot, a small number, and its row lists the slots of its neighbours. A new record costs a walk
 * over its links and those of the record before, and O(neighbours) for each edge that comes or goes.
 *
 * Peers are ordered by id, then by key, so that routers with the same records compute the same routes.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { datagramLinkIds, linkIdOf } from "../packed-links.ts";
import { lists, type PeerRecord } from "../peer-record.ts";
import { LinkRows, type Slot } from "./link-rows.ts";

/** An unchanging copy of the graph. */
export interface GraphSnapshot {
  readonly slots: ReadonlyMap<PeerKey, Slot>;
  /** By slot: the neighbours, in order. */
  readonly rows: LinkRows;
  /** Hosts that prefer not to relay, like stub routers (RFC 6987). Undefined: none. */
  readonly stubs: ReadonlySet<Slot> | undefined;
}

const none: readonly PeerKey[] = [];

export class LinkGraph {
  #slots = new Map<PeerKey, Slot>();
  #areSlotsShared = false;
  /** By slot; undefined for a free one. */
  readonly #records: (PeerRecord | undefined)[] = [];
  readonly #rows = new LinkRows();
  readonly #free: Slot[] = [];
  readonly #stubs = new Set<Slot>();

  /** Copies O(links) numbers. */
  snapshot(): GraphSnapshot {
    this.#areSlotsShared = true;
    const stubs = this.#stubs.size > 0 ? new Set(this.#stubs) : undefined;
    return { slots: this.#slots, rows: new LinkRows(this.#rows), stubs };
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
    if (before !== linked) this.#mend(slot, key, before, linked);
  }

  remove(key: PeerKey): void {
    const slot = this.#slots.get(key);
    if (slot === undefined) return;
    for (const neighbour of this.#rows.of(slot).slice()) this.#unlink(slot, neighbour);
    this.#ownSlots();
    this.#slots.delete(key);
    this.#records[slot] = undefined;
    this.#stubs.delete(slot);
    this.#free.push(slot);
  }

  /** Peers with which `key` agrees on an established link, in order. */
  neighbours(key: PeerKey): readonly PeerKey[] {
    const slot = this.#slots.get(key);
    return slot === undefined ? [] : Array.from(this.#rows.of(slot), (neighbour) => this.#keyOf(neighbour));
  }

  /**
   * Whether a path leads from `a` to `b` other than the edge between them, over a neighbour of `a` that `counts`. Searches from
   * `b`; O(links) at worst.
   */
  hasDetour(a: PeerKey, b: PeerKey, counts: (neighbour: PeerKey) => boolean): boolean {
    const [own, from] = [this.#slots.get(a), this.#slots.get(b)];
    if (own === undefined || from === undefined) return false;
    const goal = new Set(this.#rows.of(own).filter((slot) => counts(this.#keyOf(slot))));
    goal.delete(from);
    const seen = new Uint8Array(this.#records.length);
    seen[own] = seen[from] = 1;
    const queue: Slot[] = [from];
    for (const slot of queue)
      for (const neighbour of this.#rows.of(slot)) {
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
    const queue = new Set(this.#rows.of(own).filter((slot) => isTcp(this.#keyOf(slot))));
    for (const slot of queue) {
      if (missing.size === 0) break;
      if (isSilent(this.#keyOf(slot))) continue;
      const byDatagrams = datagramLinkIds((this.#records[slot] as PeerRecord).packed);
      for (const next of this.#rows.of(slot)) {
        if (next === own || queue.has(next)) continue;
        if (byDatagrams.size > 0 && byDatagrams.has(linkIdOf(this.#keyOf(next)))) continue;
        missing.delete(this.#keyOf(next));
        queue.add(next);
      }
    }
    return missing;
  }

  #admit(key: PeerKey): Slot {
    this.#ownSlots();
    const slot = this.#free.pop() ?? this.#records.length;
    this.#slots.set(key, slot);
    this.#rows.add(slot);
    return slot;
  }

  /** Copies the map before a change if a snapshot shares it. */
  #ownSlots(): void {
    if (!this.#areSlotsShared) return;
    this.#slots = new Map(this.#slots);
    this.#areSlotsShared = false;
  }

  /** Applies the difference of two sorted lists, which are mostly equal. */
  #mend(slot: Slot, key: PeerKey, before: readonly PeerKey[], after: readonly PeerKey[]): void {
    let old = 0;
    for (const peer of after) {
      if (before[old] === peer) {
        old++;
        continue;
      }
      while (old < before.length && (before[old] as PeerKey) < peer) this.#disclaim(slot, before[old++] as PeerKey);
      if (before[old] === peer) old++;
      else this.#claim(slot, key, peer);
    }
    while (old < before.length) this.#disclaim(slot, before[old++] as PeerKey);
  }

  /** No edge without its counterpart. */
  #claim(slot: Slot, key: PeerKey, peer: PeerKey): void {
    const other = this.#slots.get(peer);
    if (other === undefined || other === slot) return;
    if (lists(claimsOf(this.#records[other]), key)) this.#link(slot, other);
  }

  #disclaim(slot: Slot, peer: PeerKey): void {
    const other = this.#slots.get(peer);
    if (other !== undefined) this.#unlink(slot, other);
  }

  #link(a: Slot, b: Slot): void {
    this.#insert(a, b);
    this.#insert(b, a);
  }

  #insert(into: Slot, slot: Slot): void {
    const { links, starts, counts } = this.#rows;
    const record = this.#records[slot] as PeerRecord;
    const first = starts[into] as number;
    let low = first;
    let high = first + (counts[into] as number);
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(record, this.#records[links[middle] as Slot] as PeerRecord)) high = middle;
      else low = middle + 1;
    }
    this.#rows.insert(into, low - first, slot);
  }

  #unlink(a: Slot, b: Slot): void {
    const at = this.#rows.of(a).indexOf(b);
    if (at < 0) return;
    this.#rows.remove(a, at);
    this.#rows.remove(b, this.#rows.of(b).indexOf(a));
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
