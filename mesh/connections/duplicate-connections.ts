/**
 * Several connections to one peer: which one survives.
 *
 * Two connections to the same launch of a peer are duplicates. TCP beats datagrams, and otherwise the lower nonces
 * win; both ends know both nonces of each connection, so they choose alike. If the survivor has been active for a while it is pinged first,
 * because the peer may have lost it without our notice. A peer that accepts the new connection has lost the old one for
 * certain, so then no answer is awaited.
 *
 * Two connections to different launches mean that the peer restarted, or that two living hosts have one identity
 * (twins). Both connections are pinged. If both answer within `answerMs` they are twins, and each is sent the other's
 * launch proof (launch-proof.ts). If only the new one answers the peer restarted, and the old connection ends.
 */
import { formatEndpoint } from "../../base/address.ts";
import { bytesEqual, compareBytes, concatBytes } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { LaunchProof } from "../wire.ts";
import type { Connection } from "./connection.ts";

const answerMs = 2_000;
/** Two connections that became active within this time crossed: the peer knows both. */
const crossingMs = 1_000;

/** Two connections to one peer while we wait for their answers to a ping. */
interface Probe {
  readonly old: Connection;
  readonly fresh: Connection;
  readonly pingNumber: number;
  until: Millis;
  /** With the launch proof in the answer, if the ping asked for one. */
  readonly answered: Map<Connection, LaunchProof | undefined>;
  /** The twins have each other's first proofs. */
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

  /** Our own wake-up was late by this much. */
  extendDeadlines(byMs: number): void {
    for (const probe of this.#probes.values()) probe.until += byMs;
  }

  /** `fresh` is authenticated; `others` are the further connections to the same peer. */
  authenticated(now: Millis, fresh: Connection, others: readonly Connection[]): void {
    const earlierLaunch = others.find((other) => !sameLaunch(other, fresh));
    if (earlierLaunch?.state === "active") {
      this.#probe(now, earlierLaunch, fresh);
      return;
    }
    if (earlierLaunch) {
      earlierLaunch.close(now, "lost", "the peer restarted");
      this.#deps.accept(now, fresh);
      return;
    }
    const survivor = others.find((other) => compareDuplicates(other, fresh) < 0);
    if (!survivor) this.#deps.accept(now, fresh);
    else if (survivor.state === "active" && now - survivor.activeSince >= crossingMs) this.#probe(now, survivor, fresh);
    else fresh.close(now, "duplicate-connection");
  }

  /** The peer accepted a connection that we have not accepted. If it had the old one it would have refused this one. */
  remoteAccepted(now: Millis, connection: Connection): void {
    const probe = connection.remote && this.#probes.get(connection.remote.key);
    if (probe?.fresh === connection && sameLaunch(probe.old, connection)) this.#replace(now, probe);
  }

  /** A connection to the peer is active: there is nothing left to choose. */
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
   * Pings the old connection; the fresh one waits for the answer. One to another launch is pinged as well, because the last
   * connection of a router that ended may arrive after the first one of its successor.
   */
  #probe(now: Millis, old: Connection, fresh: Connection, isRepeated = false): void {
    const peer = (fresh.remote as { key: PeerKey }).key;
    if (this.#probes.has(peer)) {
      fresh.close(now, "rate-limited", "another connection of the same identity is being examined");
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
    // `ended` then removes the probe.
    else fresh.close(now, "lost", "it does not answer");
  }

  /** The old connection did not answer, or ended. */
  #replace(now: Millis, { old, fresh }: Probe): void {
    const peer = fresh.remote?.key;
    if (peer !== undefined) this.#probes.delete(peer);
    const hasRestarted = !sameLaunch(old, fresh);
    if (hasRestarted) old.close(now, "lost", "the peer restarted");
    // For the same launch accept first, so that the peer stays a neighbour throughout.
    if (fresh.state === "authenticated") this.#deps.accept(now, fresh);
    if (!hasRestarted) old.close(now, "lost", "the peer made another connection");
  }

  #foundTwins(now: Millis, peer: PeerKey, { old, fresh, answered, isRepeated }: Probe): void {
    const firstAddress = formatEndpoint(old.remoteEndpoint);
    const secondAddress = formatEndpoint(fresh.remoteEndpoint);
    for (const [to, twin] of [
      [old, answered.get(fresh)],
      [fresh, answered.get(old)],
    ] as const)
      if (twin) to.send({ kind: "fence", firstAddress, secondAddress, twin });
    // The twin with the higher incarnation ignores the first proof. The other twin is above it now, so its second proof counts.
    if (!isRepeated) {
      this.#probe(now, old, fresh, true);
      return;
    }
    this.#deps.twinsFound(peer, [firstAddress, secondAddress]);
    fresh.close(now, "cloned-identity");
  }
}

/** Whether both connections proved the same boot nonce. */
export function sameLaunch(a: Connection, b: Connection): boolean {
  return a.hello !== undefined && b.hello !== undefined && bytesEqual(a.hello.bootNonce, b.hello.bootNonce);
}

/** Negative if `a` survives: TCP first, then by the nonces of both ends, the dialler's first. */
export function compareDuplicates(a: Connection, b: Connection): number {
  return Number(b.isTcp) - Number(a.isTcp) || compareBytes(noncesOf(a), noncesOf(b));
}

function noncesOf(connection: Connection): Uint8Array {
  const remote = connection.hello?.connectionNonce ?? new Uint8Array();
  return connection.outbound ? concatBytes(connection.ownNonce, remote) : concatBytes(remote, connection.ownNonce);
}
