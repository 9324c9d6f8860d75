/**
 * Chooses which control connections a host needs (docs/decisions/0010). While the host knows no more peers than its
 * connection limit allows, it needs a connection to each. Beyond that the mesh is sparse, and the host needs only its
 * neighbours in a few random cycles through all reachable peers (random-cycles.ts). So two routers with the same view
 * agree on whether they need each other.
 *
 * A peer that cannot be connected to is replaced by the next peer in the same direction of the cycle, but is still
 * dialled. The host also dials its neighbours in the cycles through all known peers, reachable or not, because these
 * connections rejoin a partitioned mesh. A peer's links matter only for its reachability. Cost in a sparse mesh:
 * O(cycles x peers) for the first choice after a peer joined or left, and O(cycles) for other choices.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Windows, windowsOf } from "./random-cycles.ts";

/** The upper bound of the number of random cycles. More cycles would not improve the connectivity of the mesh. */
const cyclesMax = 64;

/**
 * Returns how many cycles a connection limit allows; each cycle takes two connections. An eighth of the limit is
 * reserved for connections that other hosts choose: new peers, and peers that need this host as a replacement.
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
  /**
   * The peers to dial: the needed peers, the unavailable peers that they replace, and some unreachable peers, to rejoin
   * a partitioned mesh.
   */
  readonly tried: ReadonlySet<PeerKey>;
}

export class ConnectionChoice {
  readonly #limit: number;
  readonly #self: PeerKey;
  readonly #known = new Set<PeerKey>();
  #reached: ReadonlySet<PeerKey> = new Set();
  /**
   * This host's possible neighbours in the random cycles through the reachable peers, and in those through all known
   * peers. Undefined after either set changed.
   */
  #windows: { readonly ofReached: Windows; readonly ofKnown: Windows } | undefined;
  #isSparse = false;

  /** `limit` is the maximum number of control connections, 2 or more. */
  constructor(self: PeerKey, limit: number) {
    this.#limit = limit;
    this.#self = self;
  }

  /**
   * Whether more peers are known than the connection limit allows. It becomes false again only when their number falls
   * to 90% of the limit, so that a single host that joins and leaves does not toggle it.
   */
  get isSparse(): boolean {
    return this.#isSparse;
  }

  /** Stores the known peers and which of them are reachable. Returns true if the size of either set changed. */
  update(known: ReadonlySet<PeerKey>, isReached: (peer: PeerKey) => boolean): boolean {
    const knownBefore = new Set(this.#known);
    const reachedBefore = this.#reached;
    for (const peer of this.#known) if (!known.has(peer)) this.#known.delete(peer);
    for (const peer of known) if (peer !== this.#self) this.#known.add(peer);
    this.#reached = new Set([...this.#known].filter(isReached));
    if (!isSameSet(this.#known, knownBefore) || !isSameSet(this.#reached, reachedBefore)) this.#windows = undefined;
    this.#isSparse = this.#known.size > (this.#isSparse ? Math.floor(0.9 * this.#limit) : this.#limit);
    return this.#reached.size !== reachedBefore.size || this.#known.size !== knownBefore.size;
  }

  /** Selects the peers to connect to. `isUnavailable` tells whether a peer cannot be connected to at present. */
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
