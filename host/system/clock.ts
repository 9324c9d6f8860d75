/** The clock of this process. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Clock } from "../../base/time.ts";

export const systemClock: Clock = {
  now: () => performance.now(),
  after(ms, run) {
    const timer = setTimeout(run, ms).unref();
    return () => clearTimeout(timer);
  },
  sleep: (ms) => sleep(ms),
};
