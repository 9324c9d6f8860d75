/**
 * Gives measured programs priority over other login sessions. With `sched_autogroup_enabled` the kernel shares the processor
 * equally between sessions, whatever the nice values inside them are (sched(7)). Each program that we start has a session of
 * its own, so all of them get the same share. There is no effect inside a cgroup with the CPU controller.
 */
import { writeFileSync } from "node:fs";
import { type RunOptions, type RunResult, run } from "../../host/run.ts";

const highest = "-20";

/** The process must have a session of its own. Returns `pid`. */
export function prioritize(pid: number): number {
  try {
    writeFileSync(`/proc/${pid}/autogroup`, highest);
  } catch {
    // The kernel has no autogroups, or the process has ended.
  }
  return pid;
}

/** Like `run`. */
export function runPrioritized(program: string, words: readonly string[], options: RunOptions): Promise<RunResult> {
  return run("sh", ["-c", `echo ${highest} >/proc/self/autogroup; exec "$@"`, "sh", program, ...words], options);
}
