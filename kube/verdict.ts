/**
 * Debounces the health of this host's network for kubelet and the scheduler. The first success counts at once. Later a
 * change must last for a while, a failure longer than a recovery, so that a short outage moves no pods.
 */
import type { Millis } from "../base/time.ts";

/** How long checks must fail before the network counts as down. A restart or upgrade of the datapath takes less. */
export const badAfterMs: Millis = 30_000;
export const goodAfterMs: Millis = 4_000;

export class ControllerVerdict {
  #works: boolean | undefined;
  /** The time since which every check has contradicted the current verdict on whether the network works. */
  #otherwiseSince: Millis | undefined;

  /**
   * Records the result of one check, and returns whether the network counts as working. Returns undefined if the
   * network has never worked, and has not yet failed for `badAfterMs`.
   */
  update(now: Millis, works: boolean): boolean | undefined {
    if (works === this.#works) this.#otherwiseSince = undefined;
    else {
      this.#otherwiseSince ??= now;
      const recoveryMs = this.#works === undefined ? 0 : goodAfterMs;
      const dueMs = works ? recoveryMs : badAfterMs;
      if (now - this.#otherwiseSince >= dueMs) {
        this.#works = works;
        this.#otherwiseSince = undefined;
      }
    }
    return this.#works;
  }
}
