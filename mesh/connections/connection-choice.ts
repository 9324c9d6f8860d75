/**
 * Chooses which control connections a host needs (docs/decisions/0010). While the host knows no more peers than its
 * connection limit allows, it needs a connection to each. Beyond that the mesh is sparse, and the host needs only its
 * neighbours in a few random cycles through all reachable peers (random-cycles.ts). So two routers with the same view
 * agree on whether they need each other.
 *
 * If two hosts have different limits, and the mesh exceeds the lower one, the host with the lower limit alone decides
 * whether they connect. It is *selective*, and the other host leaves it out of its own choice.
 *
 * Confined hosts could generate keys that surround a host in its cycles, and then withhold gossip from it. So the
 * unconfined hosts also form a cycle of their own, which equals the first cycle if no host is confined.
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

/** Compares two connection limits, where 0 means no limit. */
export function isLowerLimit(limit: number, other: number): boolean {
  return limit > 0 && (other === 0 || limit < other);
}

/** Whether a peer chooses its own neighbours, as seen by a host that has `ownLimit` and reaches `reached` peers. */
export function isSelective(peerLimit: number, ownLimit: number, reached: number): boolean {
  return isLowerLimit(peerLimit, ownLimit) && reached > peerLimit;
}

/** The facts about hosts in the topology and the membership records. `KnownMesh` documents the methods. */
export interface PeerFacts {
  isConfined(peer: PeerKey): boolean;
  isSelective(peer: PeerKey): boolean;
  hasHigherLimit(peer: PeerKey): boolean;
  wasLinked(peer: PeerKey): boolean;
}

/** The facts in a mesh whose hosts are all unconfined and have the same limit. */
const equalPeers: PeerFacts = {
  isConfined: () => false,
  isSelective: () => false,
  hasHigherLimit: () => false,
  wasLinked: () => false,
};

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
  readonly #facts: PeerFacts;
  #known: ReadonlySet<PeerKey> = new Set();
  #reached: ReadonlySet<PeerKey> = new Set();
  #selective: ReadonlySet<PeerKey> = new Set();
  /** The confined peers. It is empty on a confined host, which has no place in the cycle of the unconfined hosts. */
  #confined: ReadonlySet<PeerKey> = new Set();
  /**
   * This host's possible neighbours in the random cycles through the reachable peers, and in those through all known
   * peers. Undefined after one of the sets above changed.
   */
  #windows: { readonly ofReached: Windows; readonly ofKnown: Windows } | undefined;
  #isSparse = false;

  /** `limit` is the maximum number of control connections: 2 or more, or 0 for no limit. */
  constructor(self: PeerKey, limit: number, facts = equalPeers) {
    this.#limit = limit === 0 ? Number.POSITIVE_INFINITY : limit;
    this.#self = self;
    this.#facts = facts;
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
    const facts = this.#facts;
    const peers = [...known].filter((peer) => peer !== this.#self);
    const reached = peers.filter(isReached);
    const hasResized = peers.length !== this.#known.size || reached.length !== this.#reached.size;
    const confined = facts.isConfined(this.#self) ? [] : peers.filter((peer) => facts.isConfined(peer));
    this.#known = this.#renewed(this.#known, peers);
    this.#reached = this.#renewed(this.#reached, reached);
    this.#selective = this.#renewed(
      this.#selective,
      reached.filter((peer) => facts.isSelective(peer)),
    );
    this.#confined = this.#renewed(this.#confined, confined);
    this.#isSparse = peers.length > (this.#isSparse ? Math.floor(0.9 * this.#limit) : this.#limit);
    return hasResized;
  }

  /** Returns the peers as a set, and discards the cached windows if it differs from `before`. */
  #renewed(before: ReadonlySet<PeerKey>, peers: readonly PeerKey[]): ReadonlySet<PeerKey> {
    if (peers.length === before.size && peers.every((peer) => before.has(peer))) return before;
    this.#windows = undefined;
    return new Set(peers);
  }

  /**
   * Selects the peers to connect to. `isUnavailable` tells whether a peer cannot be connected to at present. `targets`
   * are the neighbours that the user named. They take the places of peers with a higher limit.
   */
  choose(isUnavailable: (peer: PeerKey) => boolean, targets: readonly PeerKey[] = []): Choice {
    if (!this.#isSparse) {
      // A selective peer with a stale link is still dialled. It may be restarting, and if it refuses, the link is removed.
      const all = new Set([...this.#known].filter((peer) => !this.#selective.has(peer) || this.#facts.wasLinked(peer)));
      return { needed: all, tried: all };
    }
    this.#windows ??= this.#findWindows();
    const needed = new Set<PeerKey>();
    const tried = new Set<PeerKey>();
    const kept = new Set(targets.filter((peer) => !this.#confined.has(peer)));
    for (const window of this.#windows.ofReached)
      for (const peer of window) {
        if (kept.size >= this.#limit && !kept.has(peer) && this.#facts.hasHigherLimit(peer)) break;
        tried.add(peer);
        if (isUnavailable(peer)) continue;
        needed.add(peer);
        kept.add(peer);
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
    const ofKnown = this.#windowsThrough([...this.#known]);
    const candidates = [...this.#reached].filter((peer) => !this.#selective.has(peer));
    return { ofKnown, ofReached: candidates.length === this.#known.size ? ofKnown : this.#windowsThrough(candidates) };
  }

  /** Returns the windows of the cycle through the unconfined `peers`, and then those of the cycles through all. */
  #windowsThrough(peers: readonly PeerKey[]): Windows {
    const unconfined = peers.filter((peer) => !this.#confined.has(peer));
    const ofUnconfined = unconfined.length < peers.length ? windowsOf(this.#self, unconfined, 1) : [];
    return [...ofUnconfined, ...windowsOf(this.#self, peers, cyclesFor(this.#limit))];
  }
}
