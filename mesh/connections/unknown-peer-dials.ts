/**
 * Limits dials to unknown peers: peers of the topology that never answered here. A member can invent such peers and addresses
 * for them. `failuresBurst` dials may fail at once, and then `failuresPerSecond` (GCRA, the leaky bucket as a meter). A dial
 * that is answered costs nothing, so a new mesh forms without delay. Dials that must wait are spread over a time that grows
 * with their failures, so that each gets its turn.
 */
import { type Random, randomFraction } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";

export const failuresBurst = 64;
export const failuresPerSecond = 4;
/** Fewer than the limit of all dials, so that known peers can always be dialled. */
const underWayMax = 12;
const waitMs = 10_000;
/** Waits end on multiples of this, so that the router wakes seldom. */
const beatMs = 250;

export class UnknownPeerDials {
  readonly #random: Random;
  /** When the bucket of failures is empty again. */
  #emptyAt: Millis = Number.NEGATIVE_INFINITY;
  /** How many dials had to wait. */
  delayed = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  failed(now: Millis): void {
    this.#emptyAt = Math.max(now, this.#emptyAt) + 1_000 / failuresPerSecond;
  }

  /** The time at which a destination with `failures` may be dialled, or undefined if it may be dialled now. */
  waitsUntil(now: Millis, underWay: number, failures: number): Millis | undefined {
    const from = this.#emptyAt - (failuresBurst * 1_000) / failuresPerSecond;
    if (from <= now && underWay < underWayMax) return undefined;
    if (from > now) this.delayed++;
    const spread = from > now ? randomFraction(this.#random) * waitMs * (1 + failures) : 0;
    return Math.ceil((Math.max(now, from) + beatMs + spread) / beatMs) * beatMs;
  }
}
