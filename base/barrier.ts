/**
 * The barrier: waits until a router has finished reacting to everything that it had received when the call was made.
 * It keeps no timer and does no work until it is called.
 */
import type { RestrictionKind } from "./restriction-kinds.ts";
import type { Clock, Millis } from "./time.ts";

/** A part of the router that works in the background: a controller, or a queue such as the kernel's writes. */
export interface Activity {
  /** The state that the activity maintains, as a noun phrase: "the source checks". */
  readonly name: string;
  /** Why its last attempt failed. Undefined if it succeeded. */
  readonly problem: string | undefined;
  /**
   * Returns undefined if it has nothing to do. Otherwise it skips any pause, and returns a promise that settles when
   * the work that is due now has succeeded or failed. The promise must not wait for work that arrives later.
   * @param round the number of rounds that this call of the barrier has completed
   */
  pending(round: number): Promise<unknown> | undefined;
  /**
   * The kinds of restriction that may not hold while the activity is behind or has failed. The default is all of them,
   * so that a new activity cannot be overlooked.
   */
  readonly enforces?: readonly RestrictionKind[] | undefined;
  /** Ends a pause in which the activity waits for the rest of a change, and which `pending` does not skip. */
  endPause?(): void;
}

/** The router has applied everything if both lists are empty. */
export interface BarrierResult {
  /** The names of the activities that were still working when the time ran out. */
  readonly pending: readonly string[];
  readonly failed: readonly { readonly name: string; readonly reason: string }[];
}

export function barrierFailureText({ name, reason }: BarrierResult["failed"][number]): string {
  return `cannot update ${name}: ${reason}`;
}

/**
 * How often one change may pass through the same activity. More than once is normal: a controller allocates an
 * address, and then runs again because the allocation is one of its inputs.
 */
const visitsMax = 4;

export class Barrier {
  readonly #clock: Pick<Clock, "after">;
  readonly #activities: Activity[] = [];

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  track(activity: Activity): void {
    this.#activities.push(activity);
  }

  /** Whether no activity has work to do. Activities may still have failed: see `failures`. */
  isIdle(): boolean {
    return this.#pendingWork(0).size === 0;
  }

  /** Returns the names of the activities that have work to do. With `kind`, only those that enforce it count. */
  busy(kind?: RestrictionKind): readonly string[] {
    return Array.from(this.#pendingWork(0, kind).keys(), ({ name }) => name);
  }

  /** With `kind`, only the activities that enforce it count. The activities in `except` are not asked. */
  failures(kind?: RestrictionKind, except: readonly Activity[] = []): BarrierResult["failed"] {
    return this.#enforcing(kind)
      .filter((activity) => !except.includes(activity))
      .flatMap(({ name, problem }) => (problem === undefined ? [] : { name, reason: problem }));
  }

  /** Tells the activities that the changes which have arrived are complete. */
  endPauses(): void {
    for (const activity of this.#activities) activity.endPause?.();
  }

  /**
   * Resolves when all earlier changes have been applied or have failed, or after `timeoutMs`. It never rejects.
   *
   * Activities feed each other, so a change travels along a chain of them. Each round waits for the work that is due,
   * which moves every change at least one step along its chain, whatever the order of the activities. Usually a round
   * finds no work, and the wait ends. Under continuous changes that never happens. But a chain can only consist of the
   * activities that were seen working, so after `visitsMax` rounds for each of them, the remaining work is newer than
   * the call.
   */
  async settled(timeoutMs: Millis): Promise<BarrierResult> {
    const timeout = Promise.withResolvers<"timeout">();
    const cancel = this.#clock.after(timeoutMs, () => timeout.resolve("timeout"));
    const seen = new Set<Activity>();
    for (let rounds = 0; ; rounds++) {
      const work = this.#pendingWork(rounds);
      for (const activity of work.keys()) seen.add(activity);
      if (work.size === 0 || rounds >= visitsMax * seen.size) break;
      const round = Promise.all(Array.from(work, ([activity, done]) => done.then(() => work.delete(activity))));
      if ((await Promise.race([round, timeout.promise])) === "timeout")
        return { pending: Array.from(work.keys(), ({ name }) => name), failed: this.failures() };
    }
    cancel();
    return { pending: [], failed: this.failures() };
  }

  #enforcing(kind: RestrictionKind | undefined): readonly Activity[] {
    return kind === undefined
      ? this.#activities
      : this.#activities.filter(({ enforces }) => enforces?.includes(kind) !== false);
  }

  /** The promises never reject: an activity reports its failure as its `problem`. */
  #pendingWork(round: number, kind?: RestrictionKind): Map<Activity, Promise<unknown>> {
    const work = new Map<Activity, Promise<unknown>>();
    for (const activity of this.#enforcing(kind)) {
      const done = activity.pending(round);
      if (done !== undefined) work.set(activity, Promise.allSettled([done]));
    }
    return work;
  }
}
