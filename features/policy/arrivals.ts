/** Waits for objects that another process sends. */
import type { Millis } from "../../base/time.ts";

/** How often waiting callers check the other conditions that end the wait. */
const lookMs: Millis = 1_000;

export class Arrivals {
  readonly #waiting = new Set<() => void>();

  /** Something came: all who wait look whether it is theirs. */
  came(): void {
    for (const wake of this.#waiting) wake();
  }

  /** False when `isThere` was not to be within `patienceMs`, or before `signal`. */
  async until(isThere: () => boolean, patienceMs: Millis, signal: AbortSignal | undefined): Promise<boolean> {
    for (const deadline = performance.now() + patienceMs; !isThere(); ) {
      const left = deadline - performance.now();
      if (left <= 0 || signal?.aborted === true) return false;
      await this.#next(Math.min(left, lookMs));
    }
    return true;
  }

  #next(ms: Millis): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, ms);
      this.#waiting.add(wake);
    });
  }
}
