/**
 * Budgets limit the work that another host can cause (gossip/README.md#budgets). Each is a leaky bucket. Costs are in
 * bytes, and other work counts as the number of bytes that take about as long to process. CPU time is not measured,
 * because that would make the state machines nondeterministic.
 */
import type { Millis } from "../base/time.ts";

export interface Rate {
  /** The cost that a host may cause at once, after it has been quiet. */
  readonly burst: number;
  readonly perSecond: number;
}

const kiB = 1_024;
const miB = 1_048_576;

export const rates = {
  /** One author's new records in one record set. */
  author: { burst: 128 * miB, perSecond: 128 * kiB },
  /** The same for a confined host's shared values, and for any host's topology record. */
  smallAuthor: { burst: 16 * miB, perSecond: 128 * kiB },
  /** The unicasts from one source to one destination. */
  unicasts: { burst: 32 * miB, perSecond: miB },
  /** The records of one channel that a router sends in answer to one neighbour's digests. */
  answers: { burst: 8 * miB, perSecond: miB },
  /** What a router forwards for one neighbour although no author pays for it. */
  unverified: { burst: 4 * miB, perSecond: 256 * kiB },
  /** The same for all neighbours together. It is so low that a relay cannot exceed `neighbour` at the next router. */
  allUnverified: { burst: 8 * miB, perSecond: 512 * kiB },
  /** Everything on a neighbour's control connections for which no author pays. */
  neighbour: { burst: 64 * miB, perSecond: 4 * miB },
} as const satisfies Record<string, Rate>;

/** The cost of checking a signature, and so the minimum cost of a new record. */
export const signatureCost = 4_096;

const sweepFromMin = 64;

/** One budget for each key. A call takes O(1), amortized. `now` must never decrease. */
export class Budgets<Key> {
  readonly #buckets = new Map<Key, { readonly emptyAt: Millis; readonly fullUntil: Millis }>();
  /** The number of buckets at which the empty ones are deleted. */
  #sweepFrom = sweepFromMin;

  isExceeded(now: Millis, key: Key): boolean {
    return now < this.exceededUntil(key);
  }

  /** Returns the time from which `key` is within its budget, which may be in the past. */
  exceededUntil(key: Key): Millis {
    return this.#buckets.get(key)?.fullUntil ?? Number.NEGATIVE_INFINITY;
  }

  /** Adds a cost, even if it overdraws the budget. So no message is too large to pass at some time. */
  charge(now: Millis, key: Key, cost: number, { burst, perSecond }: Rate): void {
    const emptyAt = Math.max(now, this.#buckets.get(key)?.emptyAt ?? now) + (1_000 * cost) / perSecond;
    this.#buckets.set(key, { emptyAt, fullUntil: emptyAt - (1_000 * burst) / perSecond });
    if (this.#buckets.size < this.#sweepFrom) return;
    for (const [other, bucket] of this.#buckets) if (bucket.emptyAt <= now) this.#buckets.delete(other);
    this.#sweepFrom = Math.max(sweepFromMin, 2 * this.#buckets.size);
  }
}
