/**
 * How observations are distributed, in constant memory: each is counted under the least bound that it does not exceed.
 * O(bounds) an observation. Units are the bounds' own.
 */
export interface Distribution {
  /** Cumulative: each bound with the number of observations up to it. */
  readonly upTo: readonly (readonly [bound: number, count: number])[];
  readonly count: number;
  readonly sum: number;
}

export class Histogram {
  readonly #bounds: readonly number[];
  readonly #counts: number[];
  #count = 0;
  #sum = 0;

  /** `bounds` ascend. */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = bounds.map(() => 0);
  }

  observe(value: number): void {
    this.#count++;
    this.#sum += value;
    const at = this.#bounds.findIndex((bound) => value <= bound);
    if (at !== -1) this.#counts[at] = (this.#counts[at] as number) + 1;
  }

  read(): Distribution {
    let below = 0;
    const upTo = this.#bounds.map((bound, at) => {
      below += this.#counts[at] as number;
      return [bound, below] as const;
    });
    return { upTo, count: this.#count, sum: this.#sum };
  }
}
