/**
 * Limits the time that DNS queries take in each iteration of the event loop, so that a flood cannot stall the router.
 * A query is answered at once while the iteration's time slice lasts. Further queries wait for later iterations, in
 * which their clients are served round-robin.
 */
import type { Millis } from "../../base/time.ts";
import { ClientQuota } from "./client-quota.ts";

/** The length of a time slice. An event loop iteration has at most two: one for new and one for queued queries. */
const sliceMs: Millis = 2;
const waitingMax = 1_024;

export class FairQueue {
  /** The queued queries of each client. The first client in the map is served next. No list is empty. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #quota = new ClientQuota(waitingMax);
  /** The end of the current time slice. Undefined if no query has arrived in this iteration and none is queued. */
  #deadline: Millis | undefined;

  /** Whether a new query may be answered at once. If not, the caller must queue it with `add`. */
  hasTime(): boolean {
    if (this.#deadline !== undefined) return performance.now() < this.#deadline;
    this.#deadline = performance.now() + sliceMs;
    setImmediate(this.#drain);
    return true;
  }

  /** Queues a query, or drops it if the client has used up its share of the queue. `answer` must not throw. */
  add(client: string, answer: () => void): void {
    const leave = this.#quota.take(client);
    if (leave === undefined) return;
    const own = this.#waiting.get(client) ?? [];
    this.#waiting.set(client, own);
    own.push(() => {
      leave();
      answer();
    });
  }

  readonly #drain = (): void => {
    const deadline = performance.now() + sliceMs;
    for (const [client, own] of this.#waiting) {
      own.shift()?.();
      this.#waiting.delete(client);
      if (own.length > 0) this.#waiting.set(client, own);
      if (performance.now() >= deadline) break;
    }
    if (this.#waiting.size > 0) setImmediate(this.#drain);
    else this.#deadline = undefined;
  };
}
