/**
 * Chooses which control connections a host needs (docs/decisions/0010). While it knows no more peers than its
 * connection limit allows, it needs all of them. Beyond that it needs its neighbours in a few random cycles through all
 * reachable peers (random-cycles.ts), so that two routers with the same view agree whether they need each other.
 *
 * A peer that cannot be connected to is replaced by the next one in the same direction, and is still tried. The
 * neighbours in the cycles through all known peers are tried as well, reachable or not: they join the parts of a mesh
 * that was cut. A peer's links matter only for its reachability. Cost in a sparse mesh: O(cycles x peers) for the first choice after
 * a peer came or went, and O(cycles) for other choices.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Windows, windowsOf } from "./random-cycles.ts";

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
  #reached: ReadonlySet<PeerKey> = new Set();
  /** The cycles through the reachable peers, and through all known ones. Undefined after either set changed. */
  #windows: { readonly ofReached: Windows; readonly ofKnown: Windows } | undefined;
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
    const [knownBefore, reachedBefore] = [new Set(this.#known), this.#reached];
    for (const peer of this.#known) if (!known.has(peer)) this.#known.delete(peer);
    for (const peer of known) if (peer !== this.#self) this.#known.add(peer);
    this.#reached = new Set([...this.#known].filter(isReached));
    if (!isSameSet(this.#known, knownBefore) || !isSameSet(this.#reached, reachedBefore)) this.#windows = undefined;
    this.#isSparse = this.#known.size > (this.#isSparse ? Math.floor(0.9 * this.#limit) : this.#limit);
    return this.#reached.size !== reachedBefore.size || this.#known.size !== knownBefore.size;
  }

  /** `isUnavailable`: the peer cannot be connected to for now. */
  choose(isUnavailable: (peer: PeerKey) => boolean): Choice {
    if (!this.#isSparse) return { needed: this.#known, tried: this.#known };
    this.#windows ??= this.#findWindows();
    const needed = new Set<PeerKey>();
    const tried = new Set<PeerKey>();
    for (const window of this.#windows.ofReached)
      for (const peer of window) {
        tried.add(peer);
        if (isUnavailable(peer)) continue;
        needed.add(peer);
        break;
      }
    for (const window of this.#windows.ofKnown)
      for (const peer of window) {
        if (this.#reached.has(peer)) break;
        tried.add(peer);
        if (!isUnavailable(peer)) break;
      }
    return { needed, tried };
  }

  #findWindows(): { readonly ofReached: Windows; readonly ofKnown: Windows } {
    const cycles = cyclesFor(this.#limit);
    const ofKnown = windowsOf(this.#self, this.#known, cycles);
    const reachesAll = this.#reached.size === this.#known.size;
    return { ofKnown, ofReached: reachesAll ? ofKnown : windowsOf(this.#self, this.#reached, cycles) };
  }
}

function isSameSet(a: ReadonlySet<PeerKey>, b: ReadonlySet<PeerKey>): boolean {
  return a.size === b.size && [...a].every((peer) => b.has(peer));
}
