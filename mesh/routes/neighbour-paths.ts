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
 * mesh.
 */
import { partitionPoint } from "../../base/lists.ts";
import type { GraphSnapshot, Slot } from "./link-graph.ts";
import { nowhere, type ShortestPaths, shortestPaths, transitCost } from "./shortest-paths.ts";

/** How many next hops are kept for each destination. */
export const nextHopsMax = 4;

/** A rank is a distance times this, plus a lot below it. */
const lotsMax = 1 << 12;

/** Both are by slot, and list positions among our neighbours. */
export interface NeighbourPaths {
  /** The neighbours that lead to the peer without us: the shortest path first, then by distance. */
  readonly hops: readonly (readonly number[])[];
  /** The neighbours that get the peer's broadcasts from us. */
  readonly children: readonly (readonly number[])[];
}

/** `fromUs`: the shortest paths from `self`. */
export function neighbourPaths(graph: GraphSnapshot, self: Slot, fromUs: ShortestPaths): NeighbourPaths {
  const { rows } = graph;
  const overUsCost = transitCost(graph, self);
  const ranked = rows.map((): { readonly position: number; readonly rank: number }[] => []);
  const children = rows.map((): number[] => []);
  for (const [position, neighbour] of (rows[self] ?? []).entries()) {
    const { distances, firstHops } = shortestPaths(graph, neighbour, self, fromUs.reached - 1);
    const ownPosition = rows[neighbour]?.indexOf(self) ?? 0;
    for (const [slot, kept] of ranked.entries()) {
      const length = distances[slot] as number;
      const rank = length * lotsMax + (fromUs.firstHops[slot] === position ? 0 : lot(neighbour, slot));
      if (length !== nowhere && rank < (kept[nextHopsMax - 1]?.rank ?? Number.POSITIVE_INFINITY)) {
        const at = partitionPoint(kept, (other) => other.rank <= rank);
        kept.splice(at, 0, { position, rank });
        kept.splice(nextHopsMax);
      }
      const overUs = (fromUs.distances[slot] as number) + overUsCost;
      if (slot === neighbour || slot === self || overUs > length) continue;
      if (overUs < length || (firstHops[slot] as number) >= ownPosition) children[slot]?.push(position);
    }
  }
  return { hops: ranked.map((kept) => kept.map(({ position }) => position)), children };
}

/** A number above 0 and below `lotsMax` that is fixed for these two slots. Hosts number slots differently, so they draw differently. */
function lot(neighbour: Slot, destination: Slot): number {
  let mixed = Math.imul(neighbour + 1, 0x9e3779b1) ^ Math.imul(destination + 1, 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35);
  return (mixed >>> 20) | 1;
}
