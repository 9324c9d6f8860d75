/**
 * Limits handshakes with hosts that are not authenticated yet. A handshake costs milliseconds of processor time, and
 * any host can open TCP connections. So there is a rate limit (GCRA, the leaky bucket as a meter) and a limit for
 * unfinished handshakes, both per source and in total. A connection beyond a limit is closed at once, unread. An IPv6
 * source is its /64. Memory: `sourcesMax` numbers.
 *
 * A few addresses can exhaust the total limit, and would then lock out members. So sources from which members have
 * connected have a separate total (`HandshakeSlots`). These limits count connections; tls-guard/handshake-queue.ts
 * limits their CPU time.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { familyOf, masked, parseIp, prefixOf } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import type { Trust } from "../mesh-types.ts";
import { MemberAddresses } from "./member-addresses.ts";

export interface HandshakeLimits {
  readonly perSourceBurst: number;
  readonly perSourcePerSecond: number;
  readonly totalBurst: number;
  readonly totalPerSecond: number;
  readonly halfOpenPerSourceMax: number;
  readonly halfOpenMax: number;
}

export const defaultHandshakeLimits: HandshakeLimits = {
  perSourceBurst: 32,
  perSourcePerSecond: 8,
  totalBurst: 256,
  totalPerSecond: 100,
  halfOpenPerSourceMax: 32,
  halfOpenMax: 256,
};

export const sourcesMax = 4_096;

export type Admitted = "admitted" | "rate-limited" | "half-open-limit";

export class HandshakeLimit {
  readonly #limits: HandshakeLimits;
  /** For each source, the time at which its leaky bucket is empty again. The most recent source is last. */
  readonly #sources = new Map<string, Millis>();
  readonly #halfOpen = new Map<string, number>();
  #total: Millis = Number.NEGATIVE_INFINITY;
  #halfOpenTotal = 0;

  constructor(limits: HandshakeLimits) {
    this.#limits = limits;
  }

  get sources(): number {
    return this.#sources.size;
  }

  get halfOpen(): number {
    return this.#halfOpenTotal;
  }

  /** Counts a connection attempt from `host`. An admitted attempt counts as half open until `finished` is called. */
  admit(now: Millis, host: string): Admitted {
    const source = sourceOf(host);
    const limits = this.#limits;
    const open = this.#halfOpen.get(source) ?? 0;
    if (this.#halfOpenTotal >= limits.halfOpenMax || open >= limits.halfOpenPerSourceMax) return "half-open-limit";
    const ownNext = conform(now, this.#sources.get(source), limits.perSourceBurst, limits.perSourcePerSecond);
    if (ownNext === undefined) return "rate-limited";
    const totalNext = conform(now, this.#total, limits.totalBurst, limits.totalPerSecond);
    if (totalNext === undefined) return "rate-limited";
    this.#remember(now, source, ownNext);
    this.#total = totalNext;
    this.#halfOpen.set(source, open + 1);
    this.#halfOpenTotal++;
    return "admitted";
  }

  /** Frees the half-open slot of an attempt from `host` that was authenticated or has ended. */
  finished(host: string): void {
    const source = sourceOf(host);
    const open = this.#halfOpen.get(source);
    if (open === undefined) return;
    this.#halfOpenTotal--;
    if (open > 1) this.#halfOpen.set(source, open - 1);
    else this.#halfOpen.delete(source);
  }

  /** Refunds the rate that an admitted attempt used. Call it when another limit takes over counting the attempt. */
  refund(host: string): void {
    const source = sourceOf(host);
    const emptyAt = this.#sources.get(source);
    if (emptyAt !== undefined) this.#sources.set(source, emptyAt - 1000 / this.#limits.perSourcePerSecond);
    this.#total -= 1000 / this.#limits.totalPerSecond;
  }

  /** Stores the source's bucket, and evicts the oldest sources while their buckets are empty or there are too many. */
  #remember(now: Millis, source: string, emptyAt: Millis): void {
    this.#sources.delete(source);
    this.#sources.set(source, emptyAt);
    for (const [oldest, at] of this.#sources) {
      if (this.#sources.size <= sourcesMax && at > now) return;
      if (oldest === source) return;
      this.#sources.delete(oldest);
    }
  }
}

/** Keeps two handshake limits: one for addresses from which members have connected, and one for all other sources. */
export class HandshakeSlots {
  readonly #ofMembers = new HandshakeLimit(defaultHandshakeLimits);
  readonly #ofStrangers = new HandshakeLimit(defaultHandshakeLimits);
  readonly #memberSources: MemberAddresses;

  constructor(isMember: (peer: PeerKey) => boolean) {
    this.#memberSources = new MemberAddresses(isMember);
  }

  limitFor(host: string): { readonly limit: HandshakeLimit; readonly trust: Trust } {
    return this.#memberSources.has(sourceOf(host))
      ? { limit: this.#ofMembers, trust: "member-address" }
      : { limit: this.#ofStrangers, trust: "stranger" };
  }

  /** Records that a member was connected at this address, whose handshakes then count against the members' limit. */
  addMember(peer: PeerKey, host: string): void {
    this.#memberSources.add(peer, sourceOf(host));
  }
}

/** GCRA: the new theoretical arrival time, or undefined when the attempt is beyond the rate. */
function conform(now: Millis, emptyAt: Millis | undefined, burst: number, perSecond: number): Millis | undefined {
  const interval = 1000 / perSecond;
  const next = Math.max(emptyAt ?? now, now) + interval;
  return next - now > burst * interval + 1e-6 ? undefined : next;
}

function sourceOf(host: string): string {
  const ip = parseIp(host.replace(/%.*/, ""));
  return ip !== undefined && familyOf(ip) === "IPv6" ? masked(prefixOf(ip, 64)) : host;
}
