/**
 * Limits dials to unknown peers: peers of the topology that never answered this host. A hostile member can invent such
 * peers and addresses for them. A burst of `failuresBurst` dials may fail, and after that `failuresPerSecond` (GCRA,
 * the leaky bucket as a meter). A dial that is answered does not count, so a new mesh forms without delay. Dials that
 * must wait are spread over a time that grows with their failures, so that none is starved.
 */
import { type Random, randomFraction } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";

export const failuresBurst = 64;
export const failuresPerSecond = 4;
/** The most concurrent dials to unknown peers. It is below `dialsMax`, so that known peers can always be dialled. */
const inProgressMax = 12;
const waitMs = 10_000;
/** Delays are rounded up to multiples of this, so that the router wakes up less often. */
const keepaliveMs = 250;

export class UnknownPeerDials {
  readonly #random: Random;
  /** The time at which the leaky bucket that counts failed dials is empty again. */
  #emptyAt: Millis = Number.NEGATIVE_INFINITY;
  /** The number of dials that the rate limit has delayed. */
  delayed = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  failed(now: Millis): void {
    this.#emptyAt = Math.max(now, this.#emptyAt) + 1_000 / failuresPerSecond;
  }

  /** The time at which a destination with `failures` may be dialled, or undefined if it may be dialled now. */
  waitsUntil(now: Millis, inProgress: number, failures: number): Millis | undefined {
    const from = this.#emptyAt - (failuresBurst * 1_000) / failuresPerSecond;
    if (from <= now && inProgress < inProgressMax) return undefined;
    if (from > now) this.delayed++;
    const spread = from > now ? randomFraction(this.#random) * waitMs * (1 + failures) : 0;
    return Math.ceil((Math.max(now, from) + keepaliveMs + spread) / keepaliveMs) * keepaliveMs;
  }
}
