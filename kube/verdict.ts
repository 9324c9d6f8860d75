/**
 * Debounces the health of this host's network for kubelet and the scheduler. The first success counts at once. Later a
 * change must last for a while, a failure longer than a recovery, so that a short outage moves no pods.
 */
import type { Millis } from "../base/time.ts";

/** A datapath process that is restarted or upgraded is back by then. */
export const badAfterMs: Millis = 30_000;
export const goodAfterMs: Millis = 4_000;

export class Verdict {
  #works: boolean | undefined;
  /** The time since which all checks have contradicted the verdict. */
  #otherwiseSince: Millis | undefined;

  /** @returns the verdict after this check; undefined if the network has never worked and has not failed for long yet */
  update(now: Millis, works: boolean): boolean | undefined {
    if (works === this.#works) this.#otherwiseSince = undefined;
    else {
      this.#otherwiseSince ??= now;
      const dueMs = works ? (this.#works === undefined ? 0 : goodAfterMs) : badAfterMs;
      if (now - this.#otherwiseSince >= dueMs) {
        this.#works = works;
        this.#otherwiseSince = undefined;
      }
    }
    return this.#works;
  }
}
