/**
 * Keeps the number of control connections at the limit, whatever the size of the mesh. It asks connection-choice.ts
 * which peers we need, reports to neighbours how much we need their connection (`Need`), closes the least needed ones
 * beyond the limit, and decides which new peers to accept at the limit.
 *
 * Each end of a connection knows the other end's need, so both agree: the end that is above its limit closes a
 * connection that neither needs, and neither dials it again. Below the limit nothing is closed, so in a mesh that grows
 * past the limit each host loses one connection at a time. To prevent flapping, a connection is closed no sooner than
 * `dropAgeMs` after it came up, only a few are closed every `dropEveryMs`, and the only path to a peer is never closed.
 *
 * When discovery is off, no peers are chosen, and only the limit itself (if any) is enforced.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Need } from "../wire.ts";
import type { Connection } from "./connection.ts";
import { type Choice, ConnectionChoice, headroomFor, type PeerFacts } from "./connection-choice.ts";
import type { ConnectionMaker } from "./connection-maker.ts";
import type { Neighbours } from "./neighbours.ts";
import { affinity } from "./random-cycles.ts";

const dropAgeMs: Millis = 2_000;
const dropEveryMs: Millis = 500;
/**
 * The most connections closed at once. It is low, so that no peer loses many neighbours when several hosts close
 * connections at the same time.
 */
const dropsAtOnceMax = 4;
/** The order in which excess connections are closed, by the need that the peer reported for them. */
const dropOrder: readonly Need[] = ["none", "named", "wanted"];
/**
 * A host with this many neighbours is well connected. It dials a further peer only after it has needed that peer for
 * `dialDelayMs`.
 */
const connectedFrom = 3;
const dialDelayMs: Millis = 1_000;
/**
 * Each host that joins or leaves changes which peers the others need. While such changes continue, a well connected
 * host chooses its peers again only after `settleMaxMs`, or when there was no change for `calmMs`.
 */
const settleMaxMs: Millis = 20_000;
const calmMs: Millis = 1_000;
/** The delay between a change of neighbours and the next choice of peers, because such changes come in bursts. */
const spacingMs: Millis = 250;
/** How often the peers are chosen again without any change, because a replaced peer may have become available. */
const chooseEachMs: Millis = 5_000;

export interface ConnectionLimitDeps {
  readonly neighbours: Neighbours;
  readonly maker: ConnectionMaker;
  readonly known: PeerFacts & {
    others(): ReadonlySet<PeerKey>;
    reaches(peer: PeerKey): boolean;
    reachesWithout(peer: PeerKey): boolean;
    dropStaleLink(peer: PeerKey): void;
  };
}

export interface ConnectionLimitOptions {
  readonly self: PeerKey;
  readonly connectionLimit: number;
  readonly discovery: boolean;
}

export class ConnectionLimit {
  readonly #deps: ConnectionLimitDeps;
  readonly #options: ConnectionLimitOptions;
  readonly #chooser: ConnectionChoice | undefined;
  #choice: Choice = { needed: new Set(), tried: new Set() };
  #chosenAt: Millis = Number.NEGATIVE_INFINITY;
  /** When a peer last joined or left. */
  #membersChangedAt: Millis = Number.NEGATIVE_INFINITY;
  #chooseAt: Millis = never;
  #dropNotBefore: Millis = 0;

  constructor(deps: ConnectionLimitDeps, options: ConnectionLimitOptions) {
    this.#deps = deps;
    this.#options = options;
    const { connectionLimit, discovery, self } = options;
    if (discovery) this.#chooser = new ConnectionChoice(self, connectionLimit, deps.known);
  }

  get isSparse(): boolean {
    return this.#chooser?.isSparse ?? false;
  }

  wakeAt(): Millis {
    return this.#chooseAt;
  }

  /** A neighbour connected or disconnected, or its need changed. */
  neighboursChanged(now: Millis): void {
    if (this.#chooser) this.#chooseAt = Math.min(this.#chooseAt, now + spacingMs);
  }

  /** Chooses the peers again if that is due. `changed` is true if the known or reachable peers may have changed. */
  wake(now: Millis, changed: boolean): void {
    const { maker, known } = this.#deps;
    if (!changed && this.#chooseAt > now) return;
    if (changed) {
      maker.tryUnreached(now);
      maker.noticeVacancies(now);
    }
    if (!this.#chooser) return;
    this.#chooseAt = never;
    if (changed && this.#chooser.update(known.others(), (peer) => known.reaches(peer))) this.#membersChangedAt = now;
    const restsUntil = this.#restsUntil();
    if (restsUntil > now) {
      this.#chooseAt = restsUntil;
      this.#dropExcess(now);
      return;
    }
    this.#chosenAt = now;
    this.#choice = this.#chooser.choose((peer) => maker.isUnavailable(now, peer), this.#connectedTargets());
    maker.discover(now, this.#triedNow(), this.#dialDelay());
    if (this.#chooser.isSparse) this.#chooseAt = now + chooseEachMs;
    for (const [peer, connection] of this.#deps.neighbours.active) connection.sendNeed(this.#needOf(peer));
    this.#dropUnchosenLinks();
    this.#dropExcess(now);
  }

  /** Whether this host alone decides on a connection to the peer, and can take another peer instead. */
  isOptional(peer: PeerKey): boolean {
    return this.isSparse && this.#deps.known.hasHigherLimit(peer);
  }

  /** Removes the stale links that neither end will restore. There are many after a restart with a lower limit. */
  #dropUnchosenLinks(): void {
    const { known, maker } = this.#deps;
    if (!this.isSparse) return;
    for (const peer of known.others())
      if (this.isOptional(peer) && !this.#choice.tried.has(peer) && !maker.isTarget(peer)) known.dropStaleLink(peer);
  }

  /** Returns true if the connection limit leaves no room for the inbound connection of the authenticated `peer`. */
  isFullFor(connection: Connection, peer: PeerKey): boolean {
    const { connectionLimit } = this.#options;
    const { neighbours, maker, known } = this.#deps;
    if (connectionLimit === 0 || connection.outbound) return false;
    const others = neighbours.acceptedPeersBut(peer);
    if (others < connectionLimit || this.#choice.tried.has(peer) || maker.isTarget(peer)) return false;
    const most = connectionLimit + headroomFor(connectionLimit);
    // A peer to which this host has no route may be new to the mesh. For such a peer, connections to targets (peers
    // that the user named) do not count towards the limit, because they are never closed. Otherwise hosts that all have
    // each other as targets would lock a new host out.
    if (!known.reaches(peer)) return others - this.#connectedTargets().length >= most;
    if (others >= most) return true;
    let idle = 0;
    for (const { ourNeed, theirNeed } of neighbours.active.values())
      if (ourNeed === "none" && theirNeed === "none") idle++;
    return others - idle >= connectionLimit;
  }

  /**
   * How many more peers may be dialled. Connections to targets (peers that the user named) do not count. Neither do
   * those to confined hosts, which could otherwise fill all places and so keep this host from dialling any other.
   */
  room(): number {
    const { connectionLimit } = this.#options;
    if (connectionLimit === 0) return Number.POSITIVE_INFINITY;
    const { neighbours, maker, known } = this.#deps;
    let counted = neighbours.count;
    for (const peer of neighbours.active.keys()) if (maker.isTarget(peer) || known.isConfined(peer)) counted--;
    return connectionLimit + headroomFor(connectionLimit) - counted;
  }

  #connectedTargets(): readonly PeerKey[] {
    const { neighbours, maker } = this.#deps;
    return [...neighbours.active.keys()].filter((peer) => maker.isTarget(peer));
  }

  /** Returns the time until which the current choice of peers is kept, even if peers join or leave. */
  #restsUntil(): Millis {
    if (!this.#isWellConnected) return 0;
    return Math.min(this.#membersChangedAt + calmMs, this.#chosenAt + settleMaxMs);
  }

  /** Whether the mesh has more peers than the connection limit, and this host already has enough neighbours in it. */
  get #isWellConnected(): boolean {
    return this.isSparse && this.#deps.neighbours.active.size >= Math.min(connectedFrom, this.#options.connectionLimit);
  }

  /**
   * Returns the peers to dial now. A new host joins a large mesh with a few connections, and makes the others later.
   * Peers that the choice lists as `tried` but not as `needed` may be the only path to another partition, so they are
   * always included.
   */
  #triedNow(): ReadonlySet<PeerKey> {
    const { tried, needed } = this.#choice;
    if (!this.isSparse || this.#isWellConnected) return tried;
    const hopeful = [...needed].filter((peer) => !this.#deps.maker.hasFailed(peer));
    const later = new Set(hopeful.slice(connectedFrom + 1));
    return new Set([...tried].filter((peer) => !later.has(peer)));
  }

  /** Returns how long to wait before dialling a newly needed peer. The choice changes fast while many hosts start. */
  #dialDelay(): Millis {
    return this.#isWellConnected ? dialDelayMs : 0;
  }

  #needOf(peer: PeerKey): Need {
    const { maker, known } = this.#deps;
    if (!this.isSparse) return "wanted";
    if (maker.isTarget(peer)) return "named";
    return this.#choice.needed.has(peer) || !known.reaches(peer) ? "wanted" : "none";
  }

  /** Above the limit, closes connections that we do not need, beginning with those that their peers need least. */
  #dropExcess(now: Millis): void {
    const { neighbours, known } = this.#deps;
    const excess = neighbours.active.size - this.#options.connectionLimit;
    if (!this.isSparse || excess <= 0) return;
    this.#chooseAt = Math.min(this.#chooseAt, Math.max(now + dropEveryMs, this.#dropNotBefore));
    if (now < this.#dropNotBefore) return;
    const candidates = [...neighbours.active]
      .filter(([, { ourNeed, activeSince }]) => ourNeed === "none" && now - activeSince >= dropAgeMs)
      .map(([peer, connection]) => ({
        peer,
        connection,
        rank: dropOrder.indexOf(connection.theirNeed),
        worth: affinity(this.#options.self, peer),
      }))
      .sort((a, b) => a.rank - b.rank || a.worth - b.worth);
    let left = Math.min(excess, dropsAtOnceMax);
    for (const { peer, connection, rank } of candidates) {
      if (left === 0) return;
      // This is checked before each close: if two peers reach the mesh only through each other and this host, one of
      // the two connections must stay.
      if (!known.reachesWithout(peer)) continue;
      connection.close(now, rank === 0 ? "not-needed" : "connection-limit");
      this.#dropNotBefore = now + dropEveryMs;
      left--;
    }
  }
}
