/**
 * Tasks that a router repeats, because other programs change the host's network too. Reading the kernel's state starts
 * programs, which costs an idle host more than everything else in the router. So each task is told what has changed in
 * the kernel, and decides whether it needs to read that state.
 */
import { WeaveError } from "../../base/error.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Clock, Millis } from "../../base/time.ts";
import { everythingChanged, type KernelChanges, type KernelWatch } from "../kernel/watch.ts";

export interface Task {
  /** The pause from the end of one run to the start of the next, rounded to half a second. Use at least a second. */
  readonly everyMs: Millis;
  /** The first run does not wait for `everyMs`. */
  readonly startsAtOnce?: boolean;
  /** Runs the task once. `changed` has the kernel's changes since the last successful run. */
  run(changed: KernelChanges): Promise<void>;
}

/**
 * Runs start at multiples of this time. So do the heartbeats of connections, so an idle router wakes up once for all of
 * them.
 */
const spacingMs: Millis = 500;

interface TaskDeps {
  readonly clock: Pick<Clock, "now" | "after">;
  readonly watchKernel: () => KernelWatch;
  readonly report: (event: EventOutput) => void;
}

/** Repeats each task until `signal` aborts. A failure is logged, and the next run is told that everything changed. */
export function startTasks(tasks: readonly Task[], deps: TaskDeps, signal: AbortSignal): void {
  for (const task of tasks) startTask(task, deps, signal);
}

function startTask(task: Task, { clock, watchKernel, report }: TaskDeps, signal: AbortSignal): void {
  const watch = watchKernel();
  let isComplete = false;
  const run = async () => {
    if (signal.aborted) return;
    const taken = watch.take();
    const changed = isComplete ? taken : everythingChanged;
    isComplete = true;
    try {
      await task.run(changed);
    } catch (error) {
      isComplete = false;
      // End the task silently if the router is shutting down: it refuses requests before it stops its tasks.
      if (error instanceof WeaveError && error.code === "API_ROUTER_ENDING") return;
      const code = error instanceof WeaveError ? error.code : "none";
      report(event("warn", "task-failed", { reason: (error as Error).message, code }));
    }
    runLater();
  };
  const runLater = () => {
    const now = clock.now();
    const dueAt = Math.round((now + task.everyMs) / spacingMs) * spacingMs;
    clock.after(Math.ceil(dueAt - now), () => void run());
  };
  if (task.startsAtOnce) void run();
  else runLater();
}
