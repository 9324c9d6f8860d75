/**
 * Chooses which control connections a host needs (docs/decisions/0010). While it knows no more peers than its
 * connection limit allows, it needs all of them. Beyond that it needs its neighbours in a few random cycles through all
 * reachable peers (random-cycles.ts), so that two routers with the same view agree whether they need each other.
 *
 * A peer that cannot be connected to is replaced by the next one in the same direction, and is still tried. The
 * neighbours in the cycles through all known peers are tried as well, reachable or not: they join the parts of a mesh
 * that was cut. A peer's links matter only for its reachability. Cost: O(cycles x peers) a choice in a sparse mesh.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { windowsOf } from "./random-cycles.ts";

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
  readonly #self: PeerKey;
  readonly #known = new Set<PeerKey>();
  #reached: readonly PeerKey[] = [];
  #isSparse = false;

  /** `limit`: connections at most, 2 or more. */
  constructor(self: PeerKey, limit: number) {
    this.#limit = limit;
    this.#self = self;
  }

  /** More peers are known than the limit allows. Ends a tenth below the limit, so that one host that comes and goes changes nothing. */
  get isSparse(): boolean {
    return this.#isSparse;
  }

  /** Takes the known peers, without ourselves, and which of them are reachable. True when either changed. */
  update(known: ReadonlySet<PeerKey>, isReached: (peer: PeerKey) => boolean): boolean {
    const [knownBefore, reachedBefore] = [this.#known.size, this.#reached.length];
    for (const peer of this.#known) if (!known.has(peer)) this.#known.delete(peer);
    for (const peer of known) if (peer !== this.#self) this.#known.add(peer);
    this.#reached = [...this.#known].filter(isReached);
    this.#isSparse = this.#known.size > (this.#isSparse ? Math.floor(0.9 * this.#limit) : this.#limit);
    return this.#reached.length !== reachedBefore || this.#known.size !== knownBefore;
  }

  /** `isUnavailable`: the peer cannot be connected to for now. */
  choose(isUnavailable: (peer: PeerKey) => boolean): Choice {
    if (!this.#isSparse) return { needed: this.#known, tried: this.#known };
    const reached = new Set(this.#reached);
    const needed = new Set<PeerKey>();
    const tried = new Set<PeerKey>();
    for (const window of windowsOf(this.#self, reached, cyclesFor(this.#limit)))
      for (const peer of window) {
        tried.add(peer);
        if (isUnavailable(peer)) continue;
        needed.add(peer);
        break;
      }
    for (const window of windowsOf(this.#self, this.#known, cyclesFor(this.#limit)))
      for (const peer of window) {
        if (reached.has(peer)) break;
        tried.add(peer);
        if (!isUnavailable(peer)) break;
      }
    return { needed, tried };
  }
}
