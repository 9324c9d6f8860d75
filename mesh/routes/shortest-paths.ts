/**
 * Shortest paths from one peer through the link graph: each peer's distance and first hop. O(links) at worst. A path
 * leads over a stub (a host that prefers not to relay) only where every other path is far longer.
 */
import type { GraphSnapshot, PeerSlot } from "./link-graph.ts";

/** The distance of an unreachable peer. */
export const nowhere = 0xffff;
/**
 * The cost of passing through a stub. It equals the datapath's hop limit, so no usable path without a stub is longer.
 */
const stubCost = 16;

/** The result of a search from one peer. Both arrays are indexed by the destination's slot. */
export interface ShortestPaths {
  readonly distances: Uint16Array;
  /** The first hop towards each destination, as an index into the start's list of neighbours. */
  readonly firstHops: Uint16Array;
  /** How many peers are reachable, without the start. */
  readonly reached: number;
}

/**
 * Finds the shortest paths from `start`. Paths never lead through the peer `without`, and the search ends once `enough`
 * peers are reached. Among equally short paths, the path with the lowest first hop wins. Hops have different costs, so
 * there is a queue for each distance (Dial 1969).
 */
export function shortestPaths(
  graph: GraphSnapshot,
  start: PeerSlot,
  without: PeerSlot | undefined,
  enough: number,
): ShortestPaths {
  const { rows, stubs } = graph;
  const distances = new Uint16Array(rows.length).fill(nowhere);
  const firstHops = new Uint16Array(rows.length);
  const levels: (PeerSlot[] | undefined)[] = [];
  let reached = 0;
  const offer = (slot: PeerSlot, distance: number, firstHop: number) => {
    const known = distances[slot] as number;
    if (known === distance) firstHops[slot] = Math.min(firstHop, firstHops[slot] as number);
    if (known <= distance || slot === without) return;
    if (known === nowhere) reached++;
    distances[slot] = distance;
    firstHops[slot] = firstHop;
    levels[distance] ??= [];
    levels[distance].push(slot);
  };
  distances[start] = 0;
  for (const [position, slot] of (rows[start] ?? []).entries()) offer(slot, 1, position);
  for (let distance = 1; distance < levels.length; distance++)
    for (const slot of levels[distance] ?? []) {
      // Without stubs each level lists its peers in the order of their first hops, so the first path to a peer is the
      // best one, and the search may end as soon as enough peers are reached.
      if (reached >= enough && (!stubs || distance === levels.length - 1)) return { distances, firstHops, reached };
      if (distances[slot] !== distance) continue; // a shorter path was found since
      const next = distance + transitCost(graph, slot);
      const firstHop = firstHops[slot] as number;
      // The distance is tested here to save calls of `offer`, because most links lead back to nearer peers.
      for (const neighbour of rows[slot] ?? [])
        if ((distances[neighbour] as number) >= next) offer(neighbour, next, firstHop);
    }
  return { distances, firstHops, reached };
}

/** The cost of a hop that leads through this peer: 1, or `stubCost` if the peer prefers not to relay. */
export function transitCost({ stubs }: GraphSnapshot, slot: PeerSlot): number {
  return stubs?.has(slot) ? stubCost : 1;
}
