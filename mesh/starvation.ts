/**
 * Measures how long this router was starved of CPU time, so that it does not blame its peers for late answers
 * (Lifeguard's local health awareness, Dadgar et al. 2018). A router that gets a little CPU time again and again is
 * never late by much, but it reads its sockets far too slowly. When many hosts share a CPU, their false timeouts
 * would cause new dials and roll calls, and so keep up the overload.
 */
import type { Millis } from "../base/time.ts";

/** A wake-up that is later than this means that the router has stalled. */
export const stalledMs: Millis = 1_000;
/** A router that waits for a CPU for a larger share of the time is starved. */
const starvedShare = 0.25;
/** Time limits grow at most fivefold, so dead peers are still noticed and strangers cannot keep their sockets. */
const lostShareMax = 0.8;

export class Starvation {
  readonly #cpuWaitMs: () => Millis;
  #last: { readonly at: Millis; readonly waitedMs: Millis } | undefined;

  /** `cpuWaitMs` returns the total time for which the router was ready to run, but had no CPU. */
  constructor(cpuWaitMs: () => Millis = () => 0) {
    this.#cpuWaitMs = cpuWaitMs;
  }

  /** Returns the time that the router has lost since the last call. Call it when timers are due, `lateMs` ago. */
  take(now: Millis, lateMs: Millis): Millis {
    const sample = { at: now, waitedMs: this.#cpuWaitMs() };
    const last = this.#last ?? sample;
    this.#last = sample;
    const waitedMs = sample.waitedMs - last.waitedMs;
    const elapsedMs = now - last.at;
    const starvedMs = waitedMs > starvedShare * elapsedMs ? Math.min(waitedMs, lostShareMax * elapsedMs) : 0;
    return Math.max(lateMs > stalledMs ? lateMs : 0, starvedMs);
  }
}
