/**
 * NAT keepalive: the interval at which idle paths are probed. NATs and firewalls forget a mapping after some silence, some after
 * half a minute, others after two. The router measures how long, with one peer at a time that answers only after a silence
 * (native/nat_keepalive.h). All paths use the longest interval that worked. It grows in steps, and shrinks when a step no longer
 * works or when a peer observes us at another address than before.
 *
 * Pure; the control machine passes the process's reports in and the commands out.
 */
import { formatEndpoint } from "../base/address.ts";
import { type Random, randomBelow } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { FromProcess, PeerCounters, ToProcess } from "./process-messages.ts";

/**
 * The first is safe everywhere. 25 s keeps a path through a NAT that forgets after 30 s below 1 MB a day. Beyond the last little
 * would be gained, and status would be outdated.
 */
export const keepaliveSteps: readonly Millis[] = [2_000, 5_000, 10_000, 15_000, 20_000, 25_000, 30_000];
/** The silence measured is longer than the interval, because an idle process checks its timers only twice a second. */
const marginMs: Millis = 1_000;
/** Networks change, and one lost datagram looks like a forgotten mapping. */
const againAfterMs: Millis = 10 * 60_000;
const otherPeerAfterMs: Millis = 10_000;
/** Longer than any measurement: the process was replaced in the meantime. */
const givenUpAfterMs: Millis = 60_000;

type Outcome = Extract<FromProcess, { readonly kind: "nat-timeout" }>;

export class NatKeepalive {
  readonly #random: Random;
  /** The index in `keepaliveSteps` of the longest interval that worked. */
  #step = 0;
  /** The index of the interval that is measured now, or next. */
  #tried = 1;
  #measureAt: Millis = 0;
  /** The interval that the process has. */
  #pushedMs: Millis | undefined;
  /** Our address as each peer observes it. */
  #seenAt = new Map<number, string>();

  constructor(random: Random) {
    this.#random = random;
  }

  get intervalMs(): Millis {
    return keepaliveSteps[this.#step] as Millis;
  }

  /** A process connected. It may have the interval of an earlier router. */
  begin(now: Millis): readonly ToProcess[] {
    this.#restart(now);
    this.#pushedMs = undefined;
    return this.#push();
  }

  /** The counters of all peers, each second. `isIdle`: there was no traffic for so long that the path is probed seldom. */
  counted(now: Millis, peers: readonly PeerCounters[], isIdle: (peer: number) => boolean): readonly ToProcess[] {
    if (this.#hasOurAddressChanged(peers)) this.#restart(now);
    const measurement = now < this.#measureAt ? undefined : this.#measurement(peers, isIdle);
    if (measurement) this.#measureAt = now + givenUpAfterMs;
    return [...this.#push(), ...(measurement ? [measurement] : [])];
  }

  measured(now: Millis, { silenceMs, outcome }: Outcome): void {
    if (silenceMs !== this.#silenceMs) return; // of before a restart
    if (outcome === "unknown") this.#measureAt = now + otherPeerAfterMs;
    else if (outcome === "kept") {
      this.#step = this.#tried;
      this.#goOn(now, this.#step + 1);
    } else if (this.#tried > this.#step) this.#rest(now);
    else this.#goOn(now, --this.#step);
  }

  get #silenceMs(): Millis {
    return (keepaliveSteps[this.#tried] as Millis) + marginMs;
  }

  /** Prefers a peer beyond a NAT, because paths to the others do not cross the NAT. */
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

  /** The next measurement begins with the interval in use. */
  #rest(now: Millis): void {
    this.#tried = Math.max(1, this.#step);
    this.#measureAt = now + againAfterMs;
  }

  #restart(now: Millis): void {
    this.#step = 0;
    this.#goOn(now, 1);
  }

  /** When a peer observes us at another address, there is another NAT between us, or the NAT forgot the mapping. */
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
