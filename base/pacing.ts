/**
 * Limits how often an action runs when many changes trigger it. The first run begins at once, and the next after
 * `leastMs`. While changes continue, the wait doubles with each run, up to `mostMs`. It is reset when the time between
 * two runs exceeds both twice the current wait and twice `leastMs`.
 *
 * So a single change is handled quickly, and a burst is handled in few runs. Bursts occur while a mesh forms, because
 * each new connection changes the records of two hosts. For an action whose cost grows with the number of peers, the
 * waits can grow with that number too, so that a small mesh stays fast.
 */
import type { Millis } from "./time.ts";

const floorMs = 50;

export interface PacingLimits {
  readonly leastMs: Millis;
  /** If set, the shortest wait is this value times the number of peers, between `floorMs` and `leastMs`. */
  readonly leastPerPeerMs?: Millis;
  readonly mostMs: Millis;
  /** If set, the longest wait is this value times the number of peers, where that exceeds `mostMs`. */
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

  /** Records that the action ran at `now`, and computes the wait before the next run. */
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

/**
 * Returns the time to allow for work that sends a message between every pair of `hosts` hosts. It grows like the number
 * of those messages: 50 ms for 4 hosts, 2 s for 25, 7.5 s for 50, and never more than 10 s.
 */
export function allPairsWaitMs(hosts: number): Millis {
  return Math.min(10_000, 3 * hosts ** 2);
}
