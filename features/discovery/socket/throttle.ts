/**
 * Limits the share of the router's time that the sockets' clients get. It only delays work, because a proxy may drop
 * its sites when a request fails.
 */
import type { Clock, Millis } from "../../../base/time.ts";

/** The long-term share of one CPU. */
const share = 0.2;
/** How much time can be saved up. Traefik inspects every container after each event. */
const burstMs: Millis = 100;
/** The charge for each job beyond its measured time, for the HTTP parser and the system calls. */
const overheadMs: Millis = 0.1;

export class Throttle {
  readonly #clock: Pick<Clock, "now" | "after">;
  /** The jobs that wait, in order of arrival. A connection has at most one, so clients take turns. */
  readonly #waiting = new Set<() => void>();
  #creditMs = burstMs;
  #creditedAt: Millis;
  #isScheduled = false;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
    this.#creditedAt = clock.now();
  }

  /** Runs `job` now or later, but once only if it is waiting already. `job` must not throw. */
  run(job: () => void): void {
    this.#waiting.add(job);
    if (!this.#isScheduled) this.#drain();
  }

  cancel(job: () => void): void {
    this.#waiting.delete(job);
  }

  #drain(): void {
    this.#isScheduled = true;
    for (const job of this.#waiting) {
      const startedAt = this.#clock.now();
      this.#creditMs = Math.min(burstMs, this.#creditMs + (startedAt - this.#creditedAt) * share);
      this.#creditedAt = startedAt;
      if (this.#creditMs <= 0) {
        this.#clock.after(Math.ceil(-this.#creditMs / share) + 1, () => this.#drain());
        return;
      }
      this.#waiting.delete(job);
      job();
      this.#creditMs -= this.#clock.now() - startedAt + overheadMs;
    }
    this.#isScheduled = false;
  }
}
