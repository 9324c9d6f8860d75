/**
 * Paces an action that many changes trigger. The first run begins at once and the next after `leastMs`. While changes
 * continue, each wait doubles, up to `mostMs`. A pause of two waits (each at least `leastMs`) resets the wait. So a
 * single change travels fast, and a forming mesh, where each link changes two records, handles many changes in one
 * run. If the cost of a run grows with the number of peers, so do the waits: a small mesh stays fast.
 */
import type { Millis } from "./time.ts";

const floorMs = 50;

export interface PacingLimits {
  readonly leastMs: Millis;
  /** In a small mesh, this times the number of peers replaces `leastMs`, down to `floorMs`. */
  readonly leastPerPeerMs?: Millis;
  readonly mostMs: Millis;
  /** In a large mesh, this times the number of peers replaces `mostMs`. */
  readonly mostPerPeerMs?: Millis;
}

export class Pacing {
  readonly #limits: PacingLimits;
  #waitMs: Millis;
  #lastAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(limits: PacingLimits) {
    this.#limits = limits;
    this.#waitMs = this.#least(0);
  }

  /** The earliest time of the next run. */
  get notBefore(): Millis {
    return this.#lastAt + this.#waitMs;
  }

  took(now: Millis, peers = 0): void {
    const { leastMs, mostMs, mostPerPeerMs = 0 } = this.#limits;
    const rushes = now - this.#lastAt <= 2 * Math.max(leastMs, this.#waitMs);
    this.#waitMs = rushes ? Math.min(2 * this.#waitMs, Math.max(mostMs, mostPerPeerMs * peers)) : this.#least(peers);
    this.#lastAt = now;
  }

  #least(peers: number): Millis {
    const { leastMs, leastPerPeerMs } = this.#limits;
    return leastPerPeerMs === undefined ? leastMs : Math.min(leastMs, Math.max(floorMs, leastPerPeerMs * peers));
  }
}
