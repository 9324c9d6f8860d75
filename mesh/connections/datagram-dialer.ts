/**
 * Decides which peers get a control connection over datagrams (docs/design/paths.md#gossip-without-tcp). A peer
 * qualifies if its datapath answers ours directly, and either no chain of TCP connections leads to it or its link over
 * datagrams is stale (still listed in the topology, although the connection was lost). A neighbour that is late with an
 * answer does not count as part of a chain, so the new connection is up seconds before a dead neighbour is dropped.
 * Only the end that opened a connection closes it, once a TCP chain has existed for `keepMs`.
 *
 * Cost: one search of the topology for each change, as long as a host without a TCP connection to us answers over UDP.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Random, randomFraction } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Connection } from "./connection.ts";
import { headroomFor } from "./connection-choice.ts";
import { dialsMax } from "./connection-maker.ts";
import { dialBackoffMs } from "./destination.ts";
import type { Neighbours } from "./neighbours.ts";

/**
 * How long a chain of TCP connections must exist before the connection over datagrams is closed. The wait avoids
 * relying on a chain through a failing host that has returned only briefly.
 */
const keepMs: Millis = 20_000;
/** How long a lost TCP connection, or one from before our restart, may take to return before datagrams are used. */
const tcpFirstMs: Millis = 2_000;
/** The peer with the higher key waits this long, so that usually only one of the two ends opens a connection. */
const higherKeyDelayMs: Millis = 300;
/** The back-off between attempts. It may grow long, because the peer opens the connection when its router is back. */
const retry = { firstMs: 1_000, maxMs: 30_000 };
/**
 * How often the topology is searched for TCP chains while a connection over datagrams is wanted or open.
 * Polling is needed because a neighbour that is late with an answer causes no event here.
 */
const searchEveryMs: Millis = 1_000;

export interface DatagramDialerDeps {
  readonly self: PeerKey;
  readonly random: Random;
  /** The maximum number of control connections, or 0 for no limit. */
  readonly connectionLimit: number;
  readonly neighbours: Neighbours;
  readonly known: {
    readonly answering: ReadonlyMap<PeerKey, unknown>;
    reaches(peer: PeerKey): boolean;
    wasLinkedByTcp(peer: PeerKey): boolean;
    needingDatagrams(peers: readonly PeerKey[]): ReadonlySet<PeerKey>;
  };
  open(peer: PeerKey): void;
}

export class DatagramDialer {
  readonly #deps: DatagramDialerDeps;
  /** The peers that need a connection over datagrams, with the time and count of the attempts to open it. */
  readonly #wanted = new Map<PeerKey, { dueAt: Millis; attempts: number }>();
  /** When each connection that we opened was last needed. */
  readonly #neededAt = new WeakMap<Connection, Millis>();
  #wakeAt: Millis = never;

  constructor(deps: DatagramDialerDeps) {
    this.#deps = deps;
  }

  wakeAt(): Millis {
    return this.#wakeAt;
  }

  /** Schedules a new search. Call it when the neighbours, the routes or the set of answering datapaths changed. */
  changed(now: Millis): void {
    this.#wakeAt = Math.min(this.#wakeAt, now);
  }

  wake(now: Millis): void {
    if (now < this.#wakeAt) return;
    const { neighbours, known } = this.#deps;
    const byDatagrams = [...neighbours.connections].filter(({ sessionPeer }) => sessionPeer !== undefined);
    const connected = new Set(byDatagrams.map(({ sessionPeer }) => sessionPeer as PeerKey));
    const peers = [...new Set([...known.answering.keys(), ...connected])];
    const apart = known.needingDatagrams(peers);
    this.#wakeAt = apart.size + connected.size > 0 ? now + searchEveryMs : never;
    for (const peer of this.#wanted.keys()) if (!apart.has(peer)) this.#wanted.delete(peer);
    for (const peer of apart) if (!connected.has(peer)) this.#openIfDue(now, peer);
    for (const connection of byDatagrams)
      if (connection.outbound) this.#keepOrClose(now, connection, apart.has(connection.sessionPeer as PeerKey));
  }

  #openIfDue(now: Millis, peer: PeerKey): void {
    const { self, random, known } = this.#deps;
    const waitMs = (known.wasLinkedByTcp(peer) ? tcpFirstMs : 0) + (self < peer ? 0 : higherKeyDelayMs);
    const wanted = this.#wanted.get(peer) ?? { dueAt: now + waitMs, attempts: 0 };
    this.#wanted.set(peer, wanted);
    if (now < wanted.dueAt) this.#wakeAt = Math.min(this.#wakeAt, wanted.dueAt);
    else if (this.#hasRoomFor(peer)) {
      wanted.dueAt = now + dialBackoffMs(++wanted.attempts, randomFraction(random), retry);
      this.#deps.open(peer);
    }
  }

  /**
   * Whether another connection may be opened. The connection limit may be exceeded by a small headroom, but only for a
   * peer that is unreachable. For any other peer the existing route is good enough, even if it has links over
   * datagrams.
   */
  #hasRoomFor(peer: PeerKey): boolean {
    const { connectionLimit, neighbours, known } = this.#deps;
    const opening = [...neighbours.connections].filter(({ isTcp, state }) => !isTcp && state !== "active").length;
    const limit = known.reaches(peer) ? connectionLimit : connectionLimit + headroomFor(connectionLimit);
    return opening < dialsMax && (connectionLimit === 0 || neighbours.active.size + opening < limit);
  }

  #keepOrClose(now: Millis, connection: Connection, isNeeded: boolean): void {
    if (isNeeded || !this.#neededAt.has(connection)) this.#neededAt.set(connection, now);
    if (now - (this.#neededAt.get(connection) as Millis) >= keepMs) connection.close(now, "not-needed");
    // A connection that has lasted for `keepMs` resets the back-off.
    if (now - connection.activeSince >= keepMs) this.#wanted.delete(connection.sessionPeer as PeerKey);
  }
}
