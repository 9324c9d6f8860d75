/**
 * The control machine's state for one peer of the overlay: its sessions, the current and the next handshake, its
 * counters, and whether its datapath answers. In a large mesh most peers have no traffic, so the state of the handshake is
 * created on first use.
 */
import type { Endpoint } from "../base/address.ts";
import { keyBytes, type PeerKey } from "../base/host-id.ts";
import { type Millis, never } from "../base/time.ts";
import type { DatapathOptions, OverlayPeer } from "./datapath-types.ts";
import { Liveness } from "./liveness.ts";
import type { PeerCounters } from "./process-messages.ts";
import { PeerSessions, rekeyAfterBytes, rekeyAt } from "./session.ts";
import { type HandshakeDeps, SessionHandshake } from "./session-handshake.ts";

/** Sessions without traffic for this time are closed, unless the peer needs a permanent session. */
const idleAfterMs = 5 * 60_000;

/** The value in native/liveness.h, plus the delay of the process's report. */
const restingAfterMs = 62_000;

/**
 * A silent peer may have lost its sessions, or we may hold those of its clone. So a new session is tried after this
 * time, if the peer has traffic or needs a permanent session. The wait doubles after each failure, up to the maximum,
 * because there may be no direct path, or traffic in one direction only.
 */
const silentAfterMs = 10_000;
const silentAfterMsMax = 160_000;
/** A session that we answered and that its initiator has not used for this time does not prevent rekeying. */
const abandonedAfterMs = 30_000;

/** The most idle paths that are probed for a status request. A host's description lists as many. */
const watchedMax = 32;

export class ControlPeer {
  readonly sessions = new PeerSessions();
  readonly liveness = new Liveness();
  peer: OverlayPeer;
  /** It is a neighbour, or we meet it (reunion.ts). */
  isNeeded = false;
  /** We keep a direct path to it (kept-paths.ts), or it keeps one to us. */
  isKept = false;
  keepsUs = false;
  /** See crypto/pair-keys.ts; undefined before a handshake. */
  pairShare: Uint8Array | undefined;
  /** Why there can be no session, until there is one. */
  refusal: string | undefined;
  /** After a refused handshake, waiting frames start no new one until this time. */
  refusedUntil: Millis = 0;
  /** Whether the peer relays unicast for others, according to its newest session in use. */
  relays = true;
  /** When a handshake of ours shall begin, for another reason than age. */
  handshakeAt: Millis = never;
  counters: PeerCounters | undefined;
  /** Our settings as the peer has them, encoded; undefined: there was no handshake. */
  announced: Uint8Array | undefined;
  /** When a frame was last sent or received. */
  trafficAt: Millis;
  /** When the peer was first found silent after its last frame or answer. */
  #silentSince: Millis = never;
  #silentAfterMs = silentAfterMs;
  #wasDeaf = false;
  readonly #deps: HandshakeDeps;
  readonly #options: DatapathOptions;
  #handshake: SessionHandshake | undefined;

  constructor(deps: HandshakeDeps, options: DatapathOptions, peer: OverlayPeer, now: Millis) {
    this.#deps = deps;
    this.#options = options;
    this.peer = peer;
    this.trafficAt = now;
  }

  /** A session is kept with it whether there is traffic or not. */
  get eager(): boolean {
    return this.isNeeded || this.isKept;
  }

  /** Its direct path is alive, and is not the TCP fallback. */
  get isReachedByUdp(): boolean {
    return this.counters?.path === "alive" && !this.counters.isTcpFallback;
  }

  get handshake(): SessionHandshake {
    const { identity } = this.#options;
    this.#handshake ??= new SessionHandshake(this.#deps, { identity, remotePublicKey: keyBytes(this.peer.key) });
    return this.#handshake;
  }

  /** Where the process sends its datagrams. */
  get endpoint(): Endpoint | undefined {
    return this.counters?.endpoint ?? this.peer.underlay;
  }

  get isHandshaking(): boolean {
    return this.#handshake?.underWay ?? false;
  }

  /** True if the peer has no session, needs none, and its datapath was never heard. Then it has no timers. */
  get isIdle(): boolean {
    const isWanted = this.eager || this.handshakeAt !== never;
    return !isWanted && this.#handshake === undefined && this.sessions.all.length === 0 && !this.liveness.wasHeard;
  }

  /** A handshake no later than `at`. */
  plan(at: Millis): void {
    this.handshakeAt = Math.min(this.handshakeAt, at);
  }

  /** When a handshake of ours is due: as planned, or since our keys grow old. */
  handshakeDue(): Millis {
    if (this.isHandshaking) return never;
    const { own, awaited } = this.sessions;
    const successorAt = awaited ? awaited.since + abandonedAfterMs : 0;
    return Math.min(this.handshakeAt, own ? Math.max(rekeyAt(own, this.counters?.bytesOut ?? 0), successorAt) : never);
  }

  /** Its direct path has had no traffic for so long that the process considers it idle. */
  isResting(now: Millis): boolean {
    return now - this.trafficAt > restingAfterMs;
  }

  /** When the sessions are closed for want of traffic. */
  idleAt(): Millis {
    return this.eager || this.keepsUs || this.sessions.all.length === 0 ? never : this.trafficAt + idleAfterMs;
  }

  countersReceived(now: Millis, counters: PeerCounters): void {
    const sent = this.counters !== undefined && this.counters.framesOut !== counters.framesOut;
    const received = this.counters !== undefined && this.counters.framesIn !== counters.framesIn;
    this.counters = counters;
    if (this.#handshake) this.#handshake.roundTripMs = counters.path === "alive" ? counters.rttMicros / 1_000 : 0;
    if (sent || received) this.trafficAt = now;
    if (counters.heardMs >= 0) this.liveness.heard(now - counters.heardMs);
    if (counters.path === "alive") this.liveness.well(now);
    if (counters.path === "dead") this.liveness.foundDead(now);
    this.#checkSilence(now, sent, received);
    this.#checkDeafness(now);
    const own = this.sessions.own;
    if (own && counters.bytesOut - own.bytesOutBefore >= rekeyAfterBytes) this.plan(now);
  }

  #checkSilence(now: Millis, sent: boolean, received: boolean): void {
    // We hear the peer on an older session only: its clone may have answered our last handshake.
    const lacksOurKeys = this.liveness.isDeaf && this.sessions.own?.confirmed === false;
    if ((received || this.liveness.alive) && !lacksOurKeys) {
      this.#silentSince = never;
      this.#silentAfterMs = silentAfterMs;
      return;
    }
    if (!sent && !this.eager) return;
    this.#silentSince = Math.min(this.#silentSince, now);
    // The remote may have tried meanwhile.
    const triedAt = this.sessions.all.at(-1)?.since ?? 0;
    if (now - Math.max(triedAt, this.#silentSince) < this.#silentAfterMs) return;
    this.#silentSince = never;
    this.#silentAfterMs = Math.min(2 * this.#silentAfterMs, silentAfterMsMax);
    this.plan(now);
  }

  /** Acts once for each failure of the path: if one direction is cut, a new session does not help. */
  #checkDeafness(now: Millis): void {
    const { isDeaf } = this.liveness;
    if (isDeaf && !this.#wasDeaf) this.plan(now);
    this.#wasDeaf = isDeaf;
  }

  /** A handshake of ours does not begin while the process is away. */
  deadline(processIsUp: boolean): Millis {
    return Math.min(
      processIsUp ? this.handshakeDue() : never,
      this.#handshake?.deadline() ?? never,
      this.sessions.deadline(),
      this.idleAt(),
      this.liveness.deadline(),
    );
  }
}

/** The peers whose paths are probed only because a user or a program asks for their state. */
export function restingAmong(peers: ReadonlyMap<PeerKey, ControlPeer>, now: Millis): readonly ControlPeer[] {
  return [...peers.values()].filter((peer) => peer.isResting(now)).slice(0, watchedMax);
}

/** With more neighbours than this, sessions are made on demand. A host with the default limit of connections stays below. */
export const eagerPeersMax = 128;

/** Selects the peers that keep a session even without traffic: the neighbours, unless there are too many. */
export function eagerness(peers: readonly OverlayPeer[]): (peer: OverlayPeer) => boolean {
  const isNeighbour = ({ linked }: OverlayPeer) => linked;
  return peers.filter(isNeighbour).length <= eagerPeersMax ? isNeighbour : () => false;
}
