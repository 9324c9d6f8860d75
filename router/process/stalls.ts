/**
 * The longest time for which the router was blocked. While it does one long step, or gets no processor time, it cannot
 * answer neighbours, callers and probes. There are two sources: the duration of each step of the state machines
 * (`took`), and a timer of libuv for all other delays. The timer fires only every `beatMs` to save power, so it finds
 * all delays that are longer than `beatMs`, and only some of the shorter ones.
 *
 * Keeps the longest delay of each of the last ten minutes. A suspended host counts as blocked, because its neighbours
 * had to wait.
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { maxOf } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";

const beatMs: Millis = 250;
const minuteMs: Millis = 60_000;
const minutesKept = 10;

export interface Stalls {
  /** Forgets the delays so far. Call it when the router is ready, because a launch may block for long. */
  begin(): void;
  took(ms: Millis): void;
  /** Returns the longest stall of the last ten minutes. */
  longestMs(): Millis;
}

/** Measures the longest delay of the event loop since the last `reset`. A reset may lose one tick of the timer. */
export interface LoopDelay {
  longestMs(): Millis;
  reset(): void;
}

/** Starts recording stalls. `loop` measures this process's event loop unless a test replaces it. */
export function watchStalls(now: () => Millis, loop: LoopDelay = eventLoopDelay()): Stalls {
  /** The longest stall in each minute, by the number of the minute on the monotonic clock. */
  const longest = new Map<number, Millis>();
  const note = (ms: Millis) => {
    const minute = Math.floor(now() / minuteMs);
    if (ms <= (longest.get(minute) ?? 0)) return;
    longest.set(minute, ms);
    for (const old of longest.keys()) if (old <= minute - minutesKept) longest.delete(old);
  };
  const turn = () => {
    note(loop.longestMs());
    loop.reset();
  };
  setInterval(turn, minuteMs).unref();
  return {
    begin() {
      loop.reset();
      longest.clear();
    },
    took: note,
    longestMs() {
      note(loop.longestMs());
      const oldest = Math.floor(now() / minuteMs) - minutesKept;
      return maxOf(
        [...longest].flatMap(([minute, ms]) => (minute > oldest ? [ms] : [])),
        0,
      );
    },
  };
}

/** Measures the event loop's delay with Node's histogram, whose samples include the timer's interval, `beatMs`. */
function eventLoopDelay(): LoopDelay {
  const histogram = monitorEventLoopDelay({ resolution: beatMs });
  histogram.enable();
  return {
    longestMs: () => (histogram.count === 0 ? 0 : Math.max(0, histogram.max / 1e6 - beatMs)),
    reset: () => histogram.reset(),
  };
}
