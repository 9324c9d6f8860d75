/**
 * The shortest paths of our neighbours that do not lead over us. They give two things: loop-free alternates (RFC 5286),
 * which are the neighbours that lead to a peer; and our children in each broadcast tree, which are the neighbours whose
 * path to a source does lead over us.
 *
 * The broadcast tree of a source consists of each router's first hop towards it (reverse path forwarding, Dalal and
 * Metcalfe 1978). Routers with the same records compute the same tree, a broadcast crosses each of its edges once, and
 * one search from each neighbour is enough for the trees of all sources. Among equally short paths, the one through the
 * first neighbour wins.
 *
 * Only `nextHopsMax` alternates are kept for each peer, because each costs memory and is measured as a relay. Behind
 * the shortest path they are drawn by a hash of both peers. Otherwise the first in order would relay for all, where
 * many are equally near.
 *
 * Cost: a breadth-first search from each neighbour, O(neighbours x links) at worst and O(neighbours x peers) in a dense
 * mesh. The result takes about 14 bytes a peer.
 */
import type { GraphSnapshot } from "./link-graph.ts";
import type { Slot } from "./link-rows.ts";
import { nowhere, ShortestPaths, transitCost } from "./shortest-paths.ts";

/** How many next hops are kept for each destination. */
export const nextHopsMax = 4;

/** A rank is a distance times this, plus a lot below it. */
const lotsMax = 1 << 12;
const unranked = 0xffffffff;

export class NeighbourPaths {
  /** `nextHopsMax` for each destination: positions among our neighbours, nearest first, `nowhere` behind the last. */
  readonly #hops: Uint16Array;
  /** The children for source s are at `#offsets[s]` to `#offsets[s + 1]`: positions among our neighbours, in order. */
  readonly #offsets: Uint32Array;
  readonly #children: Uint16Array;

  /** `fromUs`: the shortest paths from `self`. */
  constructor(graph: GraphSnapshot, self: Slot, fromUs: ShortestPaths) {
    const { rows } = graph;
    const overUsCost = transitCost(graph, self);
    const { size } = rows;
    const hops = new Uint16Array(size * nextHopsMax).fill(nowhere);
    const ranks = new Uint32Array(size * nextHopsMax).fill(unranked);
    const sources: Slot[] = [];
    const children: number[] = [];
    const search = new ShortestPaths(size);
    for (const [position, neighbour] of rows.of(self).entries()) {
      search.run(graph, neighbour, self, fromUs.reached - 1);
      const ownPosition = rows.of(neighbour).indexOf(self);
      for (let slot = 0; slot < size; slot++) {
        const length = search.distances[slot] as number;
        const start = slot * nextHopsMax;
        // Most are farther than the ones that are kept, whatever their lot.
        if (length !== nowhere && length * lotsMax < (ranks[start + nextHopsMax - 1] as number)) {
          const isFirst = fromUs.firstHops[slot] === position;
          insert(hops, ranks, start, position, length * lotsMax + (isFirst ? 0 : lot(neighbour, slot)));
        }
        const overUs = (fromUs.distances[slot] as number) + overUsCost;
        if (slot === neighbour || slot === self || overUs > length) continue;
        if (overUs === length && (search.firstHops[slot] as number) < ownPosition) continue;
        sources.push(slot);
        children.push(position);
      }
    }
    this.#hops = hops;
    this.#offsets = offsetsOf(sources, size);
    this.#children = placed(sources, children, this.#offsets);
  }

  /** Neighbours that lead to `destination` without us, the shortest path first, then by distance: positions in our row. */
  hops(destination: Slot): readonly number[] {
    const positions: number[] = [];
    const start = destination * nextHopsMax;
    for (let at = start; at < start + nextHopsMax && this.#hops[at] !== nowhere; at++)
      positions.push(this.#hops[at] as number);
    return positions;
  }

  /** Neighbours that get the broadcasts of `source` from us: positions in our row. */
  children(source: Slot): readonly number[] {
    const positions: number[] = [];
    for (let at = this.#offsets[source] as number; at < (this.#offsets[source + 1] as number); at++)
      positions.push(this.#children[at] as number);
    return positions;
  }
}

/** A number above 0 and below `lotsMax` that is fixed for these two slots. Hosts number slots differently, so they draw differently. */
function lot(neighbour: Slot, destination: Slot): number {
  let mixed = Math.imul(neighbour + 1, 0x9e3779b1) ^ Math.imul(destination + 1, 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35);
  return (mixed >>> 20) | 1;
}

/** Inserts `position` behind all others of its rank. */
function insert(hops: Uint16Array, ranks: Uint32Array, start: number, position: number, rank: number): void {
  let at = start + nextHopsMax;
  while (at > start && (ranks[at - 1] as number) > rank) at--;
  if (at === start + nextHopsMax) return;
  for (let to = start + nextHopsMax - 1; to > at; to--) {
    hops[to] = hops[to - 1] as number;
    ranks[to] = ranks[to - 1] as number;
  }
  hops[at] = position;
  ranks[at] = rank;
}

/** Where the entries of each source begin. */
function offsetsOf(sources: readonly Slot[], size: number): Uint32Array {
  const offsets = new Uint32Array(size + 1);
  for (const source of sources) offsets[source + 1] = (offsets[source + 1] as number) + 1;
  for (let slot = 0; slot < size; slot++) offsets[slot + 1] = (offsets[slot + 1] as number) + (offsets[slot] as number);
  return offsets;
}

function placed(sources: readonly Slot[], items: readonly number[], offsets: Uint32Array): Uint16Array {
  const next = offsets.slice();
  const sorted = new Uint16Array(items.length);
  for (const [i, source] of sources.entries()) {
    const at = next[source] as number;
    sorted[at] = items[i] as number;
    next[source] = at + 1;
  }
  return sorted;
}
