/**
 * Tasks that a router repeats, for state whose changes nothing announces. Waking up costs an idle router more than most
 * tasks do, so tasks share their wake-ups, and a task runs more often than `idleMs` only while it has work
 * (docs/design/router.md#an-idle-router).
 */
import { WeaveError } from "../../base/error.ts";
import { derived, type Input } from "../../base/input.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import { type Clock, type Millis, never } from "../../base/time.ts";

export interface Task {
  /**
   * The pause from the end of one run to the start of the next: a multiple of `idleMs`, or fewer whole seconds. A pause
   * that is an input takes effect as soon as it shrinks, and `never` suspends the task.
   */
  readonly everyMs: Millis | Input<Millis>;
  /** The first run does not wait for `everyMs`. */
  readonly startsAtOnce?: boolean;
  run(): Promise<void>;
}

/** The interval at which an idle router wakes up for its tasks. */
export const idleMs: Millis = 5_000;

/** Returns a pause for a task that runs every `everyMs` while `hasWork` holds for `input`, and otherwise every `elseMs`. */
export function everyMsWhile<Value>(
  everyMs: Millis,
  input: Input<Value>,
  hasWork: (value: Value) => boolean = Boolean,
  elseMs: Millis = never,
): Input<Millis> {
  return derived({ value: input }, ({ value }) => (hasWork(value) ? everyMs : elseMs));
}

interface TaskDeps {
  readonly clock: Pick<Clock, "now" | "after">;
  readonly report: (event: EventOutput) => void;
}

/** Repeats each task until `signal` aborts. A failure is logged. */
export function startTasks(tasks: readonly Task[], { clock, report }: TaskDeps, signal: AbortSignal): void {
  /** The runs that wait, by their time. Each time has one timer. */
  const due = new Map<Millis, Set<() => void>>();

  /** Schedules `run` at the shared time that is nearest to `pauseMs` from now. Returns a function that cancels it. */
  function schedule(pauseMs: Millis, run: () => void): () => void {
    const now = clock.now();
    const spacingMs = pauseMs < idleMs ? 1_000 : idleMs;
    const at = Math.round((now + pauseMs) / spacingMs) * spacingMs;
    const runs = due.getOrInsertComputed(at, () => {
      clock.after(Math.ceil(at - now), () => {
        due.delete(at);
        for (const one of runs) one();
      });
      return new Set();
    });
    runs.add(run);
    return () => runs.delete(run);
  }

  function start(task: Task): void {
    const { everyMs } = task;
    /** The pause that has begun. Undefined while the task runs. */
    let pause: { readonly ms: Millis; readonly cancel?: () => void } | undefined;
    const pauseMs = () => (typeof everyMs === "number" ? everyMs : everyMs.get());
    const runLater = () => {
      const ms = pauseMs();
      pause = ms === never ? { ms } : { ms, cancel: schedule(ms, () => void run()) };
    };
    const run = async () => {
      pause = undefined;
      if (signal.aborted) return;
      try {
        await task.run();
      } catch (error) {
        // End the task silently if the router is shutting down: it refuses requests before it stops its tasks.
        if (error instanceof WeaveError && error.code === "API_ROUTER_ENDING") return;
        const code = error instanceof WeaveError ? error.code : "none";
        report(event("warn", "task-failed", { reason: (error as Error).message, code }));
      }
      runLater();
    };
    // A longer pause waits for the next run, so an input that keeps changing cannot starve the task.
    const shortenPause = () => {
      if (pause === undefined || pauseMs() >= pause.ms) return;
      pause.cancel?.();
      runLater();
    };
    // Read the input after the code that changed it has finished, so that it does not see half of a change.
    if (typeof everyMs !== "number") everyMs.watch(() => queueMicrotask(shortenPause));
    if (task.startsAtOnce) void run();
    else runLater();
  }

  for (const task of tasks) start(task);
}
