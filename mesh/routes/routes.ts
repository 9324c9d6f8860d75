/**
 * Routes over the link graph: shortest paths by hops. Among equally short paths, the one through the first neighbour
 * wins, in order of host ids and keys. A `Routes` object belongs to one state of the graph. Reachability and first hops
 * are computed at once; alternative next hops and broadcast trees when they are first needed (neighbour-paths.ts).
 *
 * `nextHop` never loops while all hosts have the same records, because the distance to the destination shrinks at each
 * hop. It is for gossip, so it avoids stale neighbours, whose control connection is lost. Frames use `nextHops`, where
 * a stale neighbour is as good as the others, because its datapath answers.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { TopologyView } from "../mesh-types.ts";
import type { GraphSnapshot, LinkGraph, PeerSlot } from "./link-graph.ts";
import { NeighbourPaths } from "./neighbour-paths.ts";
import { nowhere, type ShortestPaths, shortestPaths } from "./shortest-paths.ts";

const none: readonly PeerKey[] = [];

export class Routes {
  readonly #self: PeerKey;
  readonly #isLive: (neighbour: PeerKey) => boolean;
  readonly #graph: GraphSnapshot;
  readonly #neighbours: readonly PeerKey[];
  readonly #search: ShortestPaths;
  #paths: NeighbourPaths | undefined;

  /** `isLive` tells whether a neighbour's control connection is active, as opposed to stale. */
  constructor(graph: LinkGraph, self: PeerKey, isLive: (neighbour: PeerKey) => boolean) {
    this.#self = self;
    this.#isLive = isLive;
    this.#graph = graph.snapshot();
    this.#neighbours = graph.neighbours(self);
    const { slots, rows } = this.#graph;
    // Before our first record is published, this host has no slot in the graph and reaches no peer.
    this.#search = shortestPaths(this.#graph, slots.get(self) ?? rows.length, undefined, rows.length);
  }

  /** How many peers are reachable. */
  get reached(): number {
    return this.#search.reached;
  }

  /** Whether a path of established links leads to the peer. It is false for this host itself. */
  reaches(peer: PeerKey): boolean {
    return this.#reachedSlot(peer) !== undefined;
  }

  *reachable(): Generator<PeerKey> {
    for (const peer of this.#graph.slots.keys()) if (this.reaches(peer)) yield peer;
  }

  /** Returns the interface through which gossip and the datapath look up routes. */
  view(): TopologyView["routes"] {
    return {
      peers: this.reached,
      nextHop: (destination, except) => this.nextHop(destination, except),
      nextHops: (destination) => this.nextHops(destination),
      broadcastHops: (source) => this.broadcastHops(source),
    };
  }

  nextHop(destination: PeerKey, except?: PeerKey): PeerKey | undefined {
    const slot = this.#reachedSlot(destination);
    if (slot === undefined) return undefined;
    const first = this.#neighbours[this.#search.firstHops[slot] as number] as PeerKey;
    const isTaken = (hop: PeerKey) => hop !== except && this.#isLive(hop);
    if (isTaken(first)) return first;
    const next = this.nextHops(destination).find(isTaken) ?? this.#neighbours.find(isTaken);
    return next ?? (first === except ? undefined : first);
  }

  /** A few neighbours that lead to `destination` without us, the nearest first. */
  nextHops(destination: PeerKey): readonly PeerKey[] {
    const slot = this.#reachedSlot(destination);
    return slot === undefined ? none : this.#named(this.#neighbourPaths().hopsTo(slot));
  }

  /** Our children in the broadcast tree of `source`. */
  broadcastHops(source: PeerKey): readonly PeerKey[] {
    if (source === this.#self) return this.#neighbours;
    const slot = this.#reachedSlot(source);
    return slot === undefined ? none : this.#named(this.#neighbourPaths().childrenFor(slot));
  }

  #reachedSlot(peer: PeerKey): PeerSlot | undefined {
    const slot = this.#graph.slots.get(peer);
    if (slot === undefined || peer === this.#self) return undefined;
    return this.#search.distances[slot] === nowhere ? undefined : slot;
  }

  #neighbourPaths(): NeighbourPaths {
    const { slots } = this.#graph;
    this.#paths ??= new NeighbourPaths(this.#graph, slots.get(this.#self) as PeerSlot, this.#search);
    return this.#paths;
  }

  #named(positions: readonly number[]): readonly PeerKey[] {
    return positions.map((position) => this.#neighbours[position] as PeerKey);
  }
}
