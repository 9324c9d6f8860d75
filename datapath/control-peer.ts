/**
 * The control machine's state for one peer of the overlay: its sessions, the current and the next handshake, its
 * counters, and whether its datapath answers. In a large mesh most peers have no traffic, so the state of the handshake
 * is created on first use.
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

/**
 * The time without traffic after which a direct path counts as idle: the value in native/liveness/liveness.h, plus the delay
 * of the datapath process's report.
 */
const pathIdleAfterMs = 62_000;

/**
 * How long a peer may be silent before a new session is tried, if the peer has traffic or needs a permanent session.
 * The peer may have lost its sessions, or our sessions may be with its clone (another host with the same identity key).
 * The wait doubles after each failure, up to `silentAfterMsMax`, because the silence may have a cause that no new
 * session mends: there may be no direct path, or traffic in one direction only.
 */
const silentAfterMs = 10_000;
const silentAfterMsMax = 160_000;
/**
 * After we answer the peer's handshake, our own rekey waits for the peer to begin using the new session. If the peer
 * has not done so after this time, the session counts as abandoned and the rekey goes ahead.
 */
const abandonedAfterMs = 30_000;

/** The maximum number of idle paths probed for a status request. A host reports as many paths to the web map. */
const watchedMax = 32;

export class ControlPeer {
  readonly sessions = new PeerSessions();
  readonly liveness = new Liveness();
  peer: OverlayPeer;
  /**
   * Whether the peer needs a permanent session: it is a neighbour (it has a control connection to this host), or a lost
   * member that was just found again (reunion.ts).
   */
  isNeeded = false;
  /** Whether this host keeps a direct path to the peer open even without traffic (kept-paths.ts). */
  isKept = false;
  /** Whether the peer keeps a direct path to this host open even without traffic. */
  keepsUs = false;
  /**
   * The peer's public X25519 key, from which the two hosts derive their common secret (crypto/pair-keys.ts). Undefined
   * before a handshake.
   */
  pairShare: Uint8Array | undefined;
  /** Why the last handshake was refused, as a sentence for users. It is cleared when a session is established. */
  refusal: string | undefined;
  /** After a refused handshake, frames that wait for the peer start no new handshake until this time. */
  refusedUntil: Millis = 0;
  /** Whether the peer relays unicast for others, according to its newest session in use. */
  relays = true;
  /** When this host plans to start a handshake, for a reason other than the age of the keys. */
  handshakeAt: Millis = never;
  counters: PeerCounters | undefined;
  /** The encoded session settings that the peer last received from this host. Undefined before a handshake. */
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

  /** Whether a session with the peer is kept even without traffic. */
  get eager(): boolean {
    return this.isNeeded || this.isKept;
  }

  /** Whether the direct path to the peer is alive and uses UDP, not the TCP fallback. */
  get isReachedByUdp(): boolean {
    return this.counters?.path === "alive" && !this.counters.isTcpFallback;
  }

  get handshake(): SessionHandshake {
    const { identity } = this.#options;
    this.#handshake ??= new SessionHandshake(this.#deps, { identity, remotePublicKey: keyBytes(this.peer.key) });
    return this.#handshake;
  }

  /** The address and port to which the datapath process sends the peer's datagrams. */
  get endpoint(): Endpoint | undefined {
    return this.counters?.endpoint ?? this.peer.underlay;
  }

  get isHandshaking(): boolean {
    return this.#handshake?.inProgress ?? false;
  }

  /** True if the peer has no session, needs none, and its datapath process was never heard from. It has no timers. */
  get isIdle(): boolean {
    const isWanted = this.eager || this.handshakeAt !== never;
    return !isWanted && this.#handshake === undefined && this.sessions.all.length === 0 && !this.liveness.wasHeard;
  }

  /** Schedules a handshake with the peer no later than `at`. */
  plan(at: Millis): void {
    this.handshakeAt = Math.min(this.handshakeAt, at);
  }

  /** Returns when this host must start its next handshake: at the planned time, or when the keys need renewal. */
  handshakeDue(): Millis {
    if (this.isHandshaking) return never;
    const { own, awaited } = this.sessions;
    const successorAt = awaited ? awaited.since + abandonedAfterMs : 0;
    return Math.min(this.handshakeAt, own ? Math.max(rekeyAt(own, this.counters?.bytesOut ?? 0), successorAt) : never);
  }

  /** Whether the direct path has had no traffic for so long that the datapath process considers it idle. */
  isPathIdle(now: Millis): boolean {
    return now - this.trafficAt > pathIdleAfterMs;
  }

  /** Returns when the peer's sessions are closed for lack of traffic, or `never` if they are permanent. */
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
    this.#checkUnanswered(now);
    const own = this.sessions.own;
    if (own && counters.bytesOut - own.bytesOutBefore >= rekeyAfterBytes) this.plan(now);
  }

  #checkSilence(now: Millis, sent: boolean, received: boolean): void {
    // The peer is heard, but it does not answer us and has not used our newest session. Then a clone of the peer may
    // have answered our last handshake, and the peer itself lacks the new keys.
    const lacksOurKeys = this.liveness.isUnanswered && this.sessions.own?.confirmed === false;
    if ((received || this.liveness.alive) && !lacksOurKeys) {
      this.#silentSince = never;
      this.#silentAfterMs = silentAfterMs;
      return;
    }
    if (!sent && !this.eager) return;
    this.#silentSince = Math.min(this.#silentSince, now);
    // The peer may have started a handshake meanwhile, so the wait also counts from the newest session.
    const triedAt = this.sessions.all.at(-1)?.since ?? 0;
    if (now - Math.max(triedAt, this.#silentSince) < this.#silentAfterMs) return;
    this.#silentSince = never;
    this.#silentAfterMs = Math.min(2 * this.#silentAfterMs, silentAfterMsMax);
    this.plan(now);
  }

  /**
   * Plans a handshake when the peer's datagrams arrive but ours stay unanswered. It does so only once for each failure
   * of the path, because a new session does not help if one direction is blocked.
   */
  #checkUnanswered(now: Millis): void {
    const { isUnanswered } = this.liveness;
    if (isUnanswered && !this.#wasDeaf) this.plan(now);
    this.#wasDeaf = isUnanswered;
  }

  /** Returns the time of the peer's next timer. A due handshake counts only while the datapath process is connected. */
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

/**
 * Returns up to `watchedMax` peers without recent traffic, whose paths are probed when a user asks for their state. A
 * peer with a low connection limit is left out, because it would pay for every scrape of its neighbours' metrics.
 */
export function idlePathsAmong(peers: ReadonlyMap<PeerKey, ControlPeer>, now: Millis): readonly ControlPeer[] {
  return [...peers.values()]
    .filter((control) => control.isPathIdle(now) && !control.peer.isSelective)
    .slice(0, watchedMax);
}

/**
 * With more neighbours than this, sessions are created on demand instead of permanently.
 * A host with the default connection limit stays below this number.
 */
export const eagerPeersMax = 128;

/** Selects the peers that keep a session even without traffic: the neighbours, unless there are too many. */
export function eagerness(peers: readonly OverlayPeer[]): (peer: OverlayPeer) => boolean {
  const isNeighbour = ({ linked }: OverlayPeer) => linked;
  return peers.filter(isNeighbour).length <= eagerPeersMax ? isNeighbour : () => false;
}
