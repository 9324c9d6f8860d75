/** The time for which the router's main thread has waited for a CPU, from the kernel's scheduler statistics. */
import { openSync, readSync } from "node:fs";
import type { Millis } from "../../base/time.ts";

/**
 * Returns a function that reads the total so far (Documentation/scheduler/sched-stats.rst). It always returns 0 on a
 * kernel without CONFIG_SCHED_INFO, where the router then notices only its stalls.
 */
export function openCpuWait(): () => Millis {
  let descriptor: number;
  try {
    descriptor = openSync("/proc/self/schedstat", "r");
  } catch {
    return () => 0;
  }
  const buffer = Buffer.alloc(96);
  return () => {
    const [, nanoseconds] = buffer.toString("latin1", 0, readSync(descriptor, buffer, 0, buffer.length, 0)).split(" ");
    return Number(nanoseconds) / 1e6;
  };
}
