/**
 * Shortest paths from one peer through the link graph: each peer's distance and first hop. O(links) at worst. A path leads
 * over a stub (a host that prefers not to relay) only where every other path is far longer.
 */
import type { GraphSnapshot } from "./link-graph.ts";
import type { Slot } from "./link-rows.ts";

/** The distance of an unreachable peer. */
export const nowhere = 0xffff;
/** The datapath's hop limit: no frame takes a longer path. */
const stubCost = 16;

/** The arrays are reused by each `run`. */
export class ShortestPaths {
  /** From the start, by slot. */
  readonly distances: Uint16Array;
  /** By slot: the first hop, as a position among the neighbours of the start. */
  readonly firstHops: Uint16Array;
  /** How many peers are reachable, without the start. */
  reached = 0;
  readonly #queue: Uint32Array;

  constructor(size: number) {
    this.distances = new Uint16Array(size).fill(nowhere);
    this.firstHops = new Uint16Array(size);
    this.#queue = new Uint32Array(size);
  }

  /**
   * Paths never lead over `without`, and the search ends once `enough` peers are reached. Among equally short paths,
   * the one with the lowest first hop wins.
   */
  run(graph: GraphSnapshot, start: Slot, without: Slot | undefined, enough: number): void {
    const { distances, firstHops } = this;
    distances.fill(nowhere);
    distances[start] = 0;
    if (without !== undefined) distances[without] = 0; // never entered
    let end = 0;
    for (const [position, slot] of graph.rows.of(start).entries()) {
      if (slot === without) continue;
      distances[slot] = 1;
      firstHops[slot] = position;
      this.#queue[end++] = slot;
    }
    const near = end;
    if (end < enough) end = this.#withoutStubs(graph, end, enough);
    // Usually paths around the stubs lead to all peers, and none of them is longer than a path over a stub.
    const isEnough = end >= enough && (end === 0 || (distances[this.#queue[end - 1] as Slot] as number) <= stubCost);
    if (graph.stubs && !isEnough) end = this.#withStubs(graph, near, end);
    if (without !== undefined) distances[without] = nowhere;
    this.reached = end;
  }

  /**
   * Breadth-first, never over a stub. Each level lists its peers in the order of their first hops, so the first path that reaches
   * a peer has the lowest first hop.
   */
  #withoutStubs({ rows, stubs }: GraphSnapshot, found: number, enough: number): number {
    const { distances, firstHops } = this;
    const queue = this.#queue;
    const { links, starts, counts } = rows;
    let end = found;
    for (let at = 0; at < end && end < enough; at++) {
      const slot = queue[at] as Slot;
      if (stubs?.has(slot)) continue;
      const next = (distances[slot] as number) + 1;
      const firstHop = firstHops[slot] as number;
      const from = starts[slot] as number;
      const to = from + (counts[slot] as number);
      for (let i = from; i < to; i++) {
        const neighbour = links[i] as Slot;
        if (distances[neighbour] !== nowhere) continue;
        distances[neighbour] = next;
        firstHops[neighbour] = firstHop;
        queue[end++] = neighbour;
      }
    }
    return end;
  }

  /**
   * Links have different costs, so there is a queue for each distance (Dial 1969). Begins with the first `near` entries
   * of the queue, and discards the entries after them.
   */
  #withStubs(graph: GraphSnapshot, near: number, found: number): number {
    const { distances, firstHops } = this;
    for (const slot of this.#queue.subarray(near, found)) distances[slot] = nowhere;
    const levels: Slot[][] = [[], Array.from(this.#queue.subarray(0, near))];
    let reached = near;
    for (let distance = 1; distance < levels.length; distance++) {
      for (const slot of levels[distance] ?? []) {
        if (distances[slot] !== distance) continue; // a shorter path was found since
        const next = distance + transitCost(graph, slot);
        for (const neighbour of graph.rows.of(slot)) {
          const known = distances[neighbour] as number;
          if (known < next) continue;
          const firstHop = firstHops[slot] as number;
          firstHops[neighbour] = known === next ? Math.min(firstHop, firstHops[neighbour] as number) : firstHop;
          if (known === next) continue;
          if (known === nowhere) reached++;
          distances[neighbour] = next;
          while (levels.length <= next) levels.push([]);
          levels[next]?.push(neighbour);
        }
      }
    }
    return reached;
  }
}

/** The cost of a path's hop over this peer. */
export function transitCost({ stubs }: GraphSnapshot, slot: Slot): number {
  return stubs?.has(slot) ? stubCost : 1;
}
