/**
 * Decides which peers to connect to by datagrams (decision 0122): those whose datapath answers ours directly, and to which no chain
 * of TCP connections leads, or whose link by datagrams is stale. A neighbour that is late with an answer does not count for a chain, so
 * the connection is up seconds before a dead neighbour is dropped. Only the end that opened a connection closes it, after a chain was there for `keepMs`.
 *
 * Cost: one search of the topology for each change, while a datapath answers whose host has no TCP connection to us.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Random, randomFraction } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Connection } from "./connection.ts";
import { headroomFor } from "./connection-choice.ts";
import { dialsMax } from "./connection-maker.ts";
import { backoffMs } from "./destination.ts";
import type { Neighbours } from "./neighbours.ts";

/** A chain that lasts this long is no short return of a failing host. */
const keepMs: Millis = 20_000;
/** The time for a TCP connection that was lost, or is of our last launch, to come back. */
const tcpFirstMs: Millis = 2_000;
/** The peer with the higher key waits this long, so that usually one end opens. */
const deferenceMs: Millis = 300;
/** A peer that does not answer opens the connection itself when its router is back. */
const retry = { firstMs: 1_000, maxMs: 30_000 };
/** A late answer causes no event, so chains are searched this often while a connection is wanted or kept. */
const searchEveryMs: Millis = 1_000;

export interface DatagramDialerDeps {
  readonly self: PeerKey;
  readonly random: Random;
  /** 0: none. */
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
  /** The peers that need a connection. */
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

  /** Neighbours, routes or answering datapaths changed. */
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
    const waitMs = (known.wasLinkedByTcp(peer) ? tcpFirstMs : 0) + (self < peer ? 0 : deferenceMs);
    const wanted = this.#wanted.get(peer) ?? { dueAt: now + waitMs, attempts: 0 };
    this.#wanted.set(peer, wanted);
    if (now < wanted.dueAt) this.#wakeAt = Math.min(this.#wakeAt, wanted.dueAt);
    else if (this.#hasRoomFor(peer)) {
      wanted.dueAt = now + backoffMs(++wanted.attempts, randomFraction(random), retry);
      this.#deps.open(peer);
    }
  }

  /** At the connection limit, a chain with datagrams in it is good enough. */
  #hasRoomFor(peer: PeerKey): boolean {
    const { connectionLimit, neighbours, known } = this.#deps;
    const opening = [...neighbours.connections].filter(({ isTcp, state }) => !isTcp && state !== "active").length;
    const limit = known.reaches(peer) ? connectionLimit : connectionLimit + headroomFor(connectionLimit);
    return opening < dialsMax && (connectionLimit === 0 || neighbours.active.size + opening < limit);
  }

  #keepOrClose(now: Millis, connection: Connection, isNeeded: boolean): void {
    if (isNeeded || !this.#neededAt.has(connection)) this.#neededAt.set(connection, now);
    if (now - (this.#neededAt.get(connection) as Millis) >= keepMs) connection.close(now, "not-needed");
    // The back-off ends with a connection that lasts.
    if (now - connection.activeSince >= keepMs) this.#wanted.delete(connection.sessionPeer as PeerKey);
  }
}
