/**
 * Chooses the NAT keepalive interval, at which idle paths are probed. NATs and firewalls forget a mapping after some
 * silence: some after half a minute, others after two minutes. The router measures this timeout by asking one peer at a
 * time to answer only after a given silence (native/nat/nat_keepalive.h). All paths use the longest interval that
 * worked. The interval grows in steps. It shrinks when a step no longer works, or when a peer observes us at another
 * address than before.
 *
 * Pure; the control machine passes the process's reports in and the commands out.
 */
import { formatEndpoint } from "../base/address.ts";
import { type Random, randomBelow } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { FromProcess, PeerCounters, ToProcess } from "./process-messages.ts";

/**
 * The keepalive intervals that are tried, in order. The first is safe everywhere. With 25 s, a path through a NAT that
 * times out after 30 s costs less than 1 MB a day. Longer intervals would gain little, and make the status outdated.
 */
export const keepaliveSteps: readonly Millis[] = [2_000, 5_000, 10_000, 15_000, 20_000, 25_000, 30_000];
/** The tested silence exceeds the interval by this margin: an idle process checks its timers only twice a second. */
const marginMs: Millis = 1_000;
/** Measurements repeat after this time, because networks change and one lost datagram looks like an expired mapping. */
const againAfterMs: Millis = 10 * 60_000;
const otherPeerAfterMs: Millis = 10_000;
/** How long to wait for a measurement's result. It fails to come only if the datapath process was replaced. */
const givenUpAfterMs: Millis = 60_000;

type Outcome = Extract<FromProcess, { readonly kind: "nat-timeout" }>;

export class NatKeepalive {
  readonly #random: Random;
  /** The index in `keepaliveSteps` of the longest interval that worked. */
  #step = 0;
  /** The index of the interval that is measured now, or next. */
  #tried = 1;
  #measureAt: Millis = 0;
  /** The keepalive interval that was last sent to the datapath process. */
  #pushedMs: Millis | undefined;
  /** Our address as each peer observes it. */
  #seenAt = new Map<number, string>();

  constructor(random: Random) {
    this.#random = random;
  }

  get intervalMs(): Millis {
    return keepaliveSteps[this.#step] as Millis;
  }

  /** Restarts the measurements when a datapath process connects, which may still have an earlier router's interval. */
  begin(now: Millis): readonly ToProcess[] {
    this.#restart(now);
    this.#pushedMs = undefined;
    return this.#push();
  }

  /**
   * Takes each report of the counters of all peers, and returns the commands for the datapath process.
   * `isIdle` tells whether a peer has had no traffic for so long that its path is probed rarely.
   */
  counted(now: Millis, peers: readonly PeerCounters[], isIdle: (peer: number) => boolean): readonly ToProcess[] {
    if (this.#hasOurAddressChanged(peers)) this.#restart(now);
    const measurement = now < this.#measureAt ? undefined : this.#measurement(peers, isIdle);
    if (measurement) this.#measureAt = now + givenUpAfterMs;
    return [...this.#push(), ...(measurement ? [measurement] : [])];
  }

  measured(now: Millis, { silenceMs, outcome }: Outcome): void {
    if (silenceMs !== this.#silenceMs) return; // The result is of a measurement from before a restart.
    if (outcome === "unknown") this.#measureAt = now + otherPeerAfterMs;
    else if (outcome === "kept") {
      this.#step = this.#tried;
      this.#goOn(now, this.#step + 1);
    } else if (this.#tried > this.#step) this.#rest(now);
    else {
      this.#step--;
      this.#goOn(now, this.#step);
    }
  }

  get #silenceMs(): Millis {
    return (keepaliveSteps[this.#tried] as Millis) + marginMs;
  }

  /**
   * Returns the command for the next measurement. It prefers a peer whose path crosses a NAT, because the other paths
   * cannot show the NAT's timeout.
   */
  #measurement(peers: readonly PeerCounters[], isIdle: (peer: number) => boolean): ToProcess | undefined {
    const idle = peers.filter(({ peer, path }) => path === "alive" && isIdle(peer));
    const isBeyond = peers.some(({ isBehindNat }) => isBehindNat);
    const witnesses = isBeyond ? idle.filter(({ isBehindNat }) => isBehindNat) : idle;
    if (witnesses.length === 0) return undefined;
    const { peer } = witnesses[randomBelow(this.#random, witnesses.length)] as PeerCounters;
    return { kind: "measure-nat-timeout", peer, silenceMs: this.#silenceMs };
  }

  #goOn(now: Millis, step: number): void {
    if (step < 1 || step >= keepaliveSteps.length) this.#rest(now);
    else {
      this.#tried = step;
      this.#measureAt = now;
    }
  }

  /** Pauses the measurements for `againAfterMs`. The next measurement then tests the interval in use. */
  #rest(now: Millis): void {
    this.#tried = Math.max(1, this.#step);
    this.#measureAt = now + againAfterMs;
  }

  #restart(now: Millis): void {
    this.#step = 0;
    this.#goOn(now, 1);
  }

  /**
   * Whether a peer now sees us at another address. Then there is a different NAT between us, or the mapping expired.
   */
  #hasOurAddressChanged(peers: readonly PeerCounters[]): boolean {
    let hasMoved = false;
    const seenAt = new Map<number, string>();
    for (const { peer, observedAddress } of peers) {
      if (!observedAddress) continue;
      const endpoint = formatEndpoint(observedAddress);
      hasMoved ||= (this.#seenAt.get(peer) ?? endpoint) !== endpoint;
      seenAt.set(peer, endpoint);
    }
    this.#seenAt = seenAt;
    return hasMoved;
  }

  #push(): readonly ToProcess[] {
    const { intervalMs } = this;
    if (intervalMs === this.#pushedMs) return [];
    this.#pushedMs = intervalMs;
    return [{ kind: "keep-alive", intervalMs }];
  }
}
