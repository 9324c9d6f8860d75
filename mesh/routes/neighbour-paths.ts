/**
 * Computes our neighbours' shortest paths that do not lead through this host. They give two things: loop-free
 * alternates (RFC 5286), which are the neighbours that reach a peer without us; and our children in each broadcast
 * tree, which are the neighbours whose best path to the source does lead through us.
 *
 * The broadcast tree of a source consists of each router's first hop towards it (reverse path forwarding, Dalal and
 * Metcalfe 1978). Routers with the same records compute the same tree, a broadcast crosses each of its edges once, and
 * one search from each neighbour is enough for the trees of all sources. Among equally short paths, the one through the
 * first neighbour wins.
 *
 * Only `nextHopsMax` alternates are kept for each peer, because each costs memory and is measured as a possible relay.
 * The shortest path comes first, and ties among the others are broken by a hash of the neighbour and the destination.
 * Without the hash, where many neighbours are equally near, the first of them would relay to all destinations.
 *
 * Cost: a breadth-first search from each neighbour, O(neighbours x links) at worst and O(neighbours x peers) in a dense
 * mesh.
 */
import type { GraphSnapshot, PeerSlot } from "./link-graph.ts";
import { nowhere, type ShortestPaths, shortestPaths, transitCost } from "./shortest-paths.ts";

/** How many next hops are kept for each destination. */
export const nextHopsMax = 4;

/** The range of the pseudo-random tie-breaker. A next hop's rank is its distance times this, plus the tie-breaker. */
const lotsMax = 1 << 12;

/** The rank that marks an empty entry in a destination's list of next hops. */
const vacant = 0xffff_ffff;

/** Computes alternate next hops and broadcast children. Both are returned as indexes into our list of neighbours. */
export class NeighbourPaths {
  /**
   * The next hops of all destinations: `nextHopsMax` entries for each slot, the lowest rank first.
   * One flat array is used, because an array for each peer would take several times the memory.
   */
  readonly #hops: Uint16Array;
  readonly #ranks: Uint32Array;
  /**
   * Our children in the broadcast tree of each source, by the source's slot. In a sparse mesh we are a leaf of most
   * trees, and those trees have no entry.
   */
  readonly #children = new Map<PeerSlot, number[]>();

  /** `fromUs` holds the shortest paths that start at `self`. */
  constructor(graph: GraphSnapshot, self: PeerSlot, fromUs: ShortestPaths) {
    const { rows } = graph;
    const overUsCost = transitCost(graph, self);
    this.#hops = new Uint16Array(nextHopsMax * rows.length);
    this.#ranks = new Uint32Array(nextHopsMax * rows.length).fill(vacant);
    for (const [position, neighbour] of (rows[self] ?? []).entries()) {
      const { distances, firstHops } = shortestPaths(graph, neighbour, self, fromUs.reached - 1);
      const ownPosition = rows[neighbour]?.indexOf(self) ?? 0;
      for (let slot = 0; slot < rows.length; slot++) {
        const length = distances[slot] as number;
        const rank = length * lotsMax + (fromUs.firstHops[slot] === position ? 0 : lot(neighbour, slot));
        if (length !== nowhere) this.#offerHop(slot, position, rank);
        const overUs = (fromUs.distances[slot] as number) + overUsCost;
        if (slot === neighbour || slot === self || overUs > length) continue;
        if (overUs < length || (firstHops[slot] as number) >= ownPosition)
          this.#children.getOrInsertComputed(slot, () => []).push(position);
      }
    }
  }

  /** The neighbours that lead to the peer without us: the shortest path first, then by distance. */
  hopsTo(slot: PeerSlot): readonly number[] {
    const positions: number[] = [];
    for (let at = nextHopsMax * slot; positions.length < nextHopsMax && this.#ranks[at] !== vacant; at++)
      positions.push(this.#hops[at] as number);
    return positions;
  }

  /** The neighbours that get the peer's broadcasts from us. */
  childrenFor(slot: PeerSlot): readonly number[] {
    return this.#children.get(slot) ?? [];
  }

  /** Inserts a next hop into the destination's list, sorted by rank. If the list is full, its worst hop is dropped. */
  #offerHop(slot: PeerSlot, position: number, rank: number): void {
    const first = nextHopsMax * slot;
    let at = first + nextHopsMax - 1;
    if (rank >= (this.#ranks[at] as number)) return;
    for (; at > first && rank < (this.#ranks[at - 1] as number); at--) {
      this.#ranks[at] = this.#ranks[at - 1] as number;
      this.#hops[at] = this.#hops[at - 1] as number;
    }
    this.#ranks[at] = rank;
    this.#hops[at] = position;
  }
}

/**
 * Returns a pseudo-random tie-breaker, above 0 and below `lotsMax`, that is fixed for these two slots.
 * Hosts number their slots differently, so they break ties differently.
 */
function lot(neighbour: PeerSlot, destination: PeerSlot): number {
  let mixed = Math.imul(neighbour + 1, 0x9e3779b1) ^ Math.imul(destination + 1, 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35);
  return (mixed >>> 20) | 1;
}
