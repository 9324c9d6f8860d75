/**
 * Decides which connection survives when there are several to the same peer.
 *
 * Two connections to the same launch (run of the router) of a peer are duplicates. TCP beats datagrams, and otherwise
 * the lower nonces win; both ends know both nonces of each connection, so they choose alike. If the survivor has been
 * active for a while, it is pinged first, because the peer may have lost it unnoticed. A peer that accepts the new
 * connection has certainly lost the old one, so then no answer is awaited.
 *
 * Two connections to different launches mean that the peer restarted, or that two running hosts have one identity
 * (twins). Both connections are pinged. If both answer within `answerMs`, the hosts are twins, and each is sent the
 * other's launch proof (launch-proof.ts). If only the new connection answers, the peer restarted, and the old one ends.
 */
import { formatEndpoint } from "../../base/address.ts";
import { bytesEqual, compareBytes, concatBytes } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { LaunchProof } from "../wire.ts";
import type { Connection } from "./connection.ts";

const answerMs = 2_000;
/** Two connections that come up within this time result from simultaneous dials, so the peer knows about both. */
const crossingMs = 1_000;
/**
 * The most admitted connections of one peer. Duplicates end only when one of them becomes active, so a peer that never
 * accepts could otherwise take all sockets, and all room for dials.
 */
export const connectionsPerPeerMax = 8;

/** Two connections to one peer while we wait for their answers to a ping. */
interface Probe {
  readonly old: Connection;
  readonly fresh: Connection;
  readonly pingNumber: number;
  until: Millis;
  /** The connections that have answered, each with the launch proof from its pong if the ping asked for one. */
  readonly answered: Map<Connection, LaunchProof | undefined>;
  /** True in the second round, after each of two hosts with the same identity was sent the other's launch proof. */
  readonly isRepeated: boolean;
}

export interface DuplicateDeps {
  accept(now: Millis, connection: Connection): void;
  twinsFound(peer: PeerKey, addresses: readonly string[]): void;
}

export class DuplicateConnections {
  readonly #deps: DuplicateDeps;
  readonly #probes = new Map<PeerKey, Probe>();

  constructor(deps: DuplicateDeps) {
    this.#deps = deps;
  }

  wakeAt(): Millis {
    let earliest = never;
    for (const { until } of this.#probes.values()) earliest = Math.min(earliest, until);
    return earliest;
  }

  wake(now: Millis): void {
    for (const probe of Array.from(this.#probes.values())) if (probe.until <= now) this.#timedOut(now, probe);
  }

  /** Postpones the deadlines after this router has stalled for `byMs`, so that no peer is blamed for the delay. */
  extendDeadlines(byMs: number): void {
    for (const probe of this.#probes.values()) probe.until += byMs;
  }

  /** Accepts, closes or probes the newly authenticated `fresh`. `others` are the other connections to the same peer. */
  authenticated(now: Millis, fresh: Connection, others: readonly Connection[]): void {
    if (others.length >= connectionsPerPeerMax) {
      fresh.close(now, "rate-limited", "too many connections with the same identity are open");
      return;
    }
    const earlierLaunch = others.find((connection) => !sameLaunch(connection, fresh));
    if (earlierLaunch?.state === "active") {
      this.#probe(now, earlierLaunch, fresh);
      return;
    }
    if (earlierLaunch) {
      earlierLaunch.close(now, "lost", "the peer restarted");
      this.#deps.accept(now, fresh);
      return;
    }
    const survivor = others.find((connection) => compareDuplicates(connection, fresh) < 0);
    if (!survivor) this.#deps.accept(now, fresh);
    else if (survivor.state === "active" && now - survivor.activeSince >= crossingMs) this.#probe(now, survivor, fresh);
    else fresh.close(now, "duplicate-connection");
  }

  /**
   * Handles the peer's acceptance of a connection that this host has not accepted yet. The peer would have refused the
   * connection if it still had the old one, so the old connection is replaced without waiting for its pong.
   */
  remoteAccepted(now: Millis, connection: Connection): void {
    const probe = connection.remote && this.#probes.get(connection.remote.key);
    if (probe?.fresh === connection && sameLaunch(probe.old, connection)) this.#replace(now, probe);
  }

  /** Cancels the peer's probe, because a connection to the peer became active and nothing is left to choose. */
  activated(peer: PeerKey): void {
    this.#probes.delete(peer);
  }

  ended(now: Millis, connection: Connection): void {
    const peer = connection.remote?.key;
    const probe = peer === undefined ? undefined : this.#probes.get(peer);
    if (peer !== undefined && probe?.fresh === connection) this.#probes.delete(peer);
    else if (probe?.old === connection) this.#replace(now, probe);
  }

  ponged(now: Millis, connection: Connection, number: number, launch: LaunchProof | undefined): void {
    const peer = connection.remote?.key;
    const probe = peer === undefined ? undefined : this.#probes.get(peer);
    const isAwaited = probe?.fresh === connection || (probe?.old === connection && number === probe.pingNumber);
    if (peer === undefined || !probe || !isAwaited) return;
    const { old, fresh, answered } = probe;
    answered.set(connection, launch);
    if (!answered.has(old)) return;
    if (sameLaunch(old, fresh)) {
      this.#probes.delete(peer);
      fresh.close(now, "duplicate-connection");
    } else if (answered.has(fresh)) {
      this.#probes.delete(peer);
      this.#foundTwins(now, peer, probe);
    }
  }

  /**
   * Pings the old connection, and holds the fresh connection back until the answer. If the fresh connection leads to
   * another launch of the peer, it is pinged as well: the last connection of a router that has exited may arrive after
   * the first connection of its successor.
   */
  #probe(now: Millis, old: Connection, fresh: Connection, isRepeated = false): void {
    const peer = (fresh.remote as { key: PeerKey }).key;
    if (this.#probes.has(peer)) {
      fresh.close(now, "rate-limited", "another connection with the same identity is being checked");
      return;
    }
    const wantsLaunch = !sameLaunch(old, fresh);
    old.ping(now, { wantsLaunch });
    this.#probes.set(peer, {
      old,
      fresh,
      pingNumber: old.heartbeat.number,
      until: now + answerMs + Math.max(old.heartbeat.marginMs, fresh.heartbeat.marginMs),
      answered: new Map(),
      isRepeated,
    });
    if (wantsLaunch) fresh.ping(now, { wantsLaunch });
  }

  #timedOut(now: Millis, probe: Probe): void {
    const { old, fresh, answered } = probe;
    const isFreshAlive = sameLaunch(old, fresh) || answered.has(fresh);
    if (isFreshAlive && !answered.has(old)) this.#replace(now, probe);
    // Closing the fresh connection calls `ended`, which removes the probe.
    else fresh.close(now, "lost", "the peer is not responding");
  }

  /** Accepts the fresh connection in place of the old one, which has ended or did not answer. */
  #replace(now: Millis, { old, fresh }: Probe): void {
    const peer = fresh.remote?.key;
    if (peer !== undefined) this.#probes.delete(peer);
    const hasRestarted = !sameLaunch(old, fresh);
    if (hasRestarted) old.close(now, "lost", "the peer restarted");
    // If the peer has not restarted, accept before closing, so that the peer stays a neighbour throughout.
    if (fresh.state === "authenticated") this.#deps.accept(now, fresh);
    if (!hasRestarted) old.close(now, "duplicate-connection");
  }

  #foundTwins(now: Millis, peer: PeerKey, { old, fresh, answered, isRepeated }: Probe): void {
    const firstAddress = formatEndpoint(old.remoteEndpoint);
    const secondAddress = formatEndpoint(fresh.remoteEndpoint);
    const freshProof = answered.get(fresh);
    const oldProof = answered.get(old);
    if (freshProof) old.send({ kind: "fence", firstAddress, secondAddress, twin: freshProof });
    if (oldProof) fresh.send({ kind: "fence", firstAddress, secondAddress, twin: oldProof });
    // Two rounds are needed, because a host ignores a launch proof whose incarnation (launch counter) is below its own.
    // In the first round only the twin with the lower incarnation believes the proof that it gets. It then raises its
    // incarnation above the other twin's, so the other twin believes its proof in the second round.
    if (!isRepeated) {
      this.#probe(now, old, fresh, true);
      return;
    }
    this.#deps.twinsFound(peer, [firstAddress, secondAddress]);
    fresh.close(now, "cloned-identity");
  }
}

/** Whether both connections lead to the same run of the peer's router, as the boot nonces in their hellos show. */
export function sameLaunch(a: Connection, b: Connection): boolean {
  return a.hello !== undefined && b.hello !== undefined && bytesEqual(a.hello.bootNonce, b.hello.bootNonce);
}

/** Negative if `a` survives: TCP beats datagrams, and then the lower nonces win, the dialer's nonce first. */
export function compareDuplicates(a: Connection, b: Connection): number {
  if (a.isTcp !== b.isTcp) return a.isTcp ? -1 : 1;
  return compareBytes(noncesOf(a), noncesOf(b));
}

function noncesOf(connection: Connection): Uint8Array {
  const remote = connection.hello?.connectionNonce ?? new Uint8Array();
  return connection.outbound ? concatBytes(connection.ownNonce, remote) : concatBytes(remote, connection.ownNonce);
}
