/**
 * Limits the time that queries take in each turn of the event loop, so that a flood of them cannot stall the router. A query
 * is answered at once while there is time. The others wait for later turns, in which their clients are served round-robin.
 */
import type { Millis } from "../../base/time.ts";
import { ClientQuota } from "./client-quota.ts";

/** A turn has at most two slices: one for new queries, and one for those that wait. */
const sliceMs: Millis = 2;
const waitingMax = 1_024;

export class FairQueue {
  /** By client, the next one first. No list is empty. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #quota = new ClientQuota(waitingMax);
  /** The end of the current slice. Undefined: no query has come in this turn, and none waits. */
  #deadline: Millis | undefined;

  /** Whether a query may be answered at once. If not, `add` it. */
  hasTime(): boolean {
    if (this.#deadline !== undefined) return performance.now() < this.#deadline;
    this.#deadline = performance.now() + sliceMs;
    setImmediate(this.#drain);
    return true;
  }

  /** Drops the query if the client has its share of the queue. `answer` must not throw. */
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
