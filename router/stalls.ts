/**
 * The longest time for which the router was blocked. While it does one long step, or gets no processor time, it cannot
 * answer neighbours, callers and probes. There are two sources: the duration of each step of the state machines
 * (`took`), and a timer of libuv for all other delays. The timer fires only every `beatMs` to save power, so it finds
 * all longer delays and some of the shorter ones.
 *
 * Keeps the longest delay of each of the last ten minutes. A suspended host counts as blocked, because its neighbours
 * had to wait.
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import type { Millis } from "../base/time.ts";

const beatMs: Millis = 250;
const minuteMs: Millis = 60_000;
const minutesKept = 10;

export interface Stalls {
  /** Forgets earlier delays: a launch may take long. */
  begin(): void;
  took(ms: Millis): void;
  /** The longest of the last ten minutes. */
  longestMs(): Millis;
}

/** The longest delay of the event loop since the last `reset`, which itself may miss one beat. */
export interface LoopDelay {
  longestMs(): Millis;
  reset(): void;
}

/** Watches this process's event loop by default. */
export function watchStalls(now: () => Millis, loop: LoopDelay = eventLoopDelay()): Stalls {
  /** By minute. */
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
      return Math.max(0, ...[...longest].flatMap(([minute, ms]) => (minute > oldest ? [ms] : [])));
    },
  };
}

/** The histogram holds the beat itself, too. */
function eventLoopDelay(): LoopDelay {
  const histogram = monitorEventLoopDelay({ resolution: beatMs });
  histogram.enable();
  return {
    longestMs: () => (histogram.count === 0 ? 0 : Math.max(0, histogram.max / 1e6 - beatMs)),
    reset: () => histogram.reset(),
  };
}
