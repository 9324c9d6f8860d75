/**
 * Random cycles through all peers, as one peer sees them. In each cycle a hash of a peer's key and the cycle's number gives its
 * position, and its neighbours are the peers before and behind it. The union of a few such cycles is a random regular graph,
 * which is an expander with high probability (Law and Siu, "Distributed construction of random expander networks", 2003):
 * connected by construction, of low diameter, and hard to cut by losing many peers at once.
 *
 * All routers that know the same peers see the same cycles, so "we are neighbours" is symmetric. A peer that comes or goes
 * changes two positions of each cycle. Computed incrementally: the `windowMax` nearest peers in each direction are kept. Cost:
 * O(cycles) for a peer that comes or goes, and a pass over all peers when a window runs empty.
 */
import type { PeerKey } from "../../base/host-id.ts";

/** The nearest peers that are kept in each direction. */
export const windowMax = 12;
const windowMin = 4;

interface Entry {
  readonly peer: PeerKey;
  readonly distance: number;
}

interface Window {
  entries: Entry[];
  /** Contains all peers. */
  isComplete: boolean;
}

export class RandomCycles {
  readonly #self: PeerKey;
  readonly #ownPositions: readonly number[];
  readonly #members = new Set<PeerKey>();
  /** Cycle i has the peers behind us at 2i and those before us at 2i + 1, nearest first. */
  readonly #windows: readonly Window[];

  constructor(self: PeerKey, count: number) {
    const numbers = numbersOf(self);
    this.#self = self;
    this.#ownPositions = Array.from({ length: count }, (_, cycle) => positionOf(numbers, cycle));
    this.#windows = Array.from({ length: 2 * count }, () => ({ entries: [], isComplete: true }));
  }

  get size(): number {
    return this.#members.size;
  }

  get members(): ReadonlySet<PeerKey> {
    return this.#members;
  }

  add(peer: PeerKey): void {
    if (peer === this.#self || this.#members.has(peer)) return;
    this.#members.add(peer);
    const numbers = numbersOf(peer);
    for (const [slot, window] of this.#windows.entries()) this.#insert(window, peer, this.#distanceTo(numbers, slot));
  }

  delete(peer: PeerKey): void {
    if (!this.#members.delete(peer)) return;
    for (const [slot, window] of this.#windows.entries()) {
      const at = window.entries.findIndex((entry) => entry.peer === peer);
      if (at < 0) continue;
      window.entries.splice(at, 1);
      if (!window.isComplete && window.entries.length < windowMin) this.#refill(window, slot);
    }
  }

  /** The nearest peers of each cycle in each direction, nearest first. */
  *windows(): Generator<readonly PeerKey[]> {
    for (const { entries } of this.#windows) yield entries.map(({ peer }) => peer);
  }

  #refill(window: Window, slot: number): void {
    window.entries = [];
    window.isComplete = true;
    for (const peer of this.#members) this.#insert(window, peer, this.#distanceTo(numbersOf(peer), slot));
  }

  #distanceTo(numbers: KeyNumbers, slot: number): number {
    const cycle = slot >>> 1;
    const ahead = positionOf(numbers, cycle) - (this.#ownPositions[cycle] as number);
    return (slot % 2 === 0 ? ahead : -ahead) >>> 0;
  }

  #insert(window: Window, peer: PeerKey, distance: number): void {
    const { entries } = window;
    let at = entries.length;
    while (at > 0 && isNearer(peer, distance, entries[at - 1] as Entry)) at--;
    if (at >= windowMax || (at === entries.length && !window.isComplete)) {
      window.isComplete = false;
      return;
    }
    entries.splice(at, 0, { peer, distance });
    if (entries.length <= windowMax) return;
    entries.pop();
    window.isComplete = false;
  }
}

function isNearer(peer: PeerKey, distance: number, than: Entry): boolean {
  return distance < than.distance || (distance === than.distance && peer < than.peer);
}

const affinityCycle = 0xffff;

/** Ranks connections that neither end needs: a hash of both keys, the same at both ends. */
export function affinity(a: PeerKey, b: PeerKey): number {
  return mixed(positionOf(numbersOf(a), affinityCycle) ^ positionOf(numbersOf(b), affinityCycle));
}

/** The parts of a key that decide its positions, 32 bits each. */
type KeyNumbers = readonly [number, number];

function numbersOf(peer: PeerKey): KeyNumbers {
  return [Number.parseInt(peer.slice(0, 8), 16), Number.parseInt(peer.slice(8, 16), 16)];
}

/** 32 bits. An attacker who searches for a key with a certain position in one cycle has random positions in the others. */
function positionOf([first, second]: KeyNumbers, cycle: number): number {
  return mixed(first ^ mixed(second + Math.imul(cycle, 0x9e37_79b9)));
}

/** The finalizer of MurmurHash3: every bit of the input changes half of the output's. */
function mixed(value: number): number {
  let word = value | 0;
  word = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b);
  word = Math.imul(word ^ (word >>> 13), 0xc2b2_ae35);
  return (word ^ (word >>> 16)) >>> 0;
}
