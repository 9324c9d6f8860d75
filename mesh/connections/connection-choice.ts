/**
 * Chooses which control connections a host needs (docs/decisions/0010). While it knows no more peers than its
 * connection limit allows, it needs all of them. Beyond that it needs its neighbours in a few random cycles through all
 * reachable peers (random-cycles.ts), so that two routers with the same view agree whether they need each other.
 *
 * A peer that cannot be connected to is replaced by the next one in the same direction, and is still tried. The
 * neighbours in the cycles through all known peers are tried as well, reachable or not: they join the parts of a mesh
 * that was cut. A peer's links matter only for its reachability. Cost: O(peers) when a peer comes or goes, O(cycles) a
 * choice.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { RandomCycles } from "./random-cycles.ts";

/** More cycles make no better graph. */
const cyclesMax = 64;

/**
 * How many cycles a limit allows: two connections each. An eighth of the limit is left for connections that others choose: new
 * peers, and peers that need us as a replacement.
 */
export function cyclesFor(limit: number): number {
  const spare = limit <= 4 ? 0 : Math.ceil(limit / 8);
  return Math.max(1, Math.min(cyclesMax, Math.floor((limit - spare) / 2)));
}

/** How many connections beyond the limit are accepted, for a while, from new peers that have no other neighbour. */
export function headroomFor(limit: number): number {
  return Math.max(2, Math.ceil(limit / 4));
}

export interface Choice {
  /** The peers that we should be connected to. */
  readonly needed: ReadonlySet<PeerKey>;
  /** The peers to dial: those that are needed, those that were replaced, and those that are not reachable. */
  readonly tried: ReadonlySet<PeerKey>;
}

export class ConnectionChoice {
  readonly #limit: number;
  readonly #reached: RandomCycles;
  readonly #known: RandomCycles;
  #isSparse = false;

  /** `limit`: connections at most, 2 or more. */
  constructor(self: PeerKey, limit: number) {
    this.#limit = limit;
    this.#reached = new RandomCycles(self, cyclesFor(limit));
    this.#known = new RandomCycles(self, cyclesFor(limit));
  }

  /** More peers are known than the limit allows. Ends a tenth below the limit, so that one host that comes and goes changes nothing. */
  get isSparse(): boolean {
    return this.#isSparse;
  }

  /** Takes the known peers, without ourselves, and which of them are reachable. True when either changed. */
  update(known: ReadonlySet<PeerKey>, isReached: (peer: PeerKey) => boolean): boolean {
    const before = this.#reached.size;
    const knownBefore = this.#known.size;
    for (const peer of this.#known.members) if (!known.has(peer)) this.#known.delete(peer);
    for (const peer of this.#reached.members) if (!known.has(peer) || !isReached(peer)) this.#reached.delete(peer);
    for (const peer of known) {
      this.#known.add(peer);
      if (isReached(peer)) this.#reached.add(peer);
    }
    this.#isSparse = this.#known.size > (this.#isSparse ? Math.floor(0.9 * this.#limit) : this.#limit);
    return this.#reached.size !== before || this.#known.size !== knownBefore;
  }

  /** `isUnavailable`: the peer cannot be connected to for now. */
  choose(isUnavailable: (peer: PeerKey) => boolean): Choice {
    if (!this.#isSparse) return { needed: this.#known.members, tried: this.#known.members };
    const needed = new Set<PeerKey>();
    const tried = new Set<PeerKey>();
    for (const window of this.#reached.windows())
      for (const peer of window) {
        tried.add(peer);
        if (isUnavailable(peer)) continue;
        needed.add(peer);
        break;
      }
    for (const window of this.#known.windows())
      for (const peer of window) {
        if (this.#reached.members.has(peer)) break;
        tried.add(peer);
        if (!isUnavailable(peer)) break;
      }
    return { needed, tried };
  }
}
