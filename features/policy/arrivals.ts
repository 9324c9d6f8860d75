/** Waits for objects that another process sends. */
import type { Clock, Millis } from "../../base/time.ts";

/** How often waiting callers check the other conditions that end the wait. */
const checkEveryMs: Millis = 1_000;

export class Arrivals {
  readonly #waiting = new Set<() => void>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Wakes all waiters, which check whether their object has arrived. */
  came(): void {
    for (const wake of this.#waiting) wake();
  }

  /** False when `isThere` was not to be within `patienceMs`, or before `signal`. */
  async until(isThere: () => boolean, patienceMs: Millis, signal: AbortSignal | undefined): Promise<boolean> {
    for (const deadline = this.#clock.now() + patienceMs; !isThere(); ) {
      const left = deadline - this.#clock.now();
      if (left <= 0 || signal?.aborted === true) return false;
      await this.#next(Math.min(left, checkEveryMs));
    }
    return true;
  }

  #next(ms: Millis): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        cancel();
        this.#waiting.delete(wake);
        resolve();
      };
      const cancel = this.#clock.after(ms, wake);
      this.#waiting.add(wake);
    });
  }
}
