/**
 * The longest time for which the router was blocked. While it does one long step, or gets no CPU time, it cannot answer
 * neighbours, callers and probes. There are two sources: the duration of each step of the state machines (`took`), and
 * the duration of each turn of the event loop. Neither wakes an idle router. So if the router is suspended while it
 * sleeps, only the time after its next timer was due counts.
 *
 * Keeps the longest delay of each of the last ten minutes.
 */
import { maxOf } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../../host/addon.ts";

const minuteMs: Millis = 60_000;
const minutesKept = 10;

export interface Stalls {
  /** Forgets the delays so far. Call it when the router is ready, because a launch may block for long. */
  begin(): void;
  took(ms: Millis): void;
  /** Returns the longest stall of the last ten minutes. */
  longestMs(): Millis;
}

/** Measures the longest delay of the event loop since the last `reset`. */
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

function eventLoopDelay(): LoopDelay {
  const addon = loadAddon();
  let longestMs = addon.takeLoopDelay();
  return {
    longestMs() {
      longestMs = Math.max(longestMs, addon.takeLoopDelay());
      return longestMs;
    },
    reset() {
      addon.takeLoopDelay();
      longestMs = 0;
    },
  };
}
