/**
 * The controller loop: keeps something in step with declared inputs. It owns coalescing, retries, back-off, the warning
 * and shutdown, so that features only say what to do with the inputs' values.
 */
import { assert } from "./assert.ts";
import type { Activity, Barrier } from "./barrier.ts";
import { WeaveError } from "./error.ts";
import { ignoreError } from "./ignored-errors.ts";
import { areSameValues, type Inputs, readInputs, readyInputs, watchInputs } from "./input.ts";
import { type EventOutput, event } from "./machine.ts";
import type { Clock, Millis } from "./time.ts";
import type { Warning, WarningKind } from "./warning-kinds.ts";

export interface ControllerSpec<Values> extends Pick<Activity, "enforces"> {
  /** The state that the controller maintains, as a noun phrase. It completes the warning "cannot update ...". */
  readonly name: string;
  readonly warningKind: WarningKind;
  /** They are first read and watched by `start`, so they may belong to a feature that is created later. */
  readonly inputs: Inputs<Values>;
  /**
   * Puts the values into effect, and resolves when they are. Calls never overlap, and changes during a call are merged
   * into the next one. If it throws, it is called again. It must not wait for its own `applied` or for the barrier.
   */
  apply(values: Values): unknown;
  /** The minimum time from the end of one run to the next. `applied` and the barrier skip it. The default is 0. */
  readonly pauseMs?: Millis;
}

export interface Controller {
  /** Begins to follow the inputs, and resolves after the first attempt. It never rejects: a failure is retried. */
  start(): Promise<void>;
  readonly isStarted: boolean;
  /** Whether the current values of the inputs are in effect. */
  isApplied(): boolean;
  /**
   * Resolves when the values that the inputs have now, or newer ones, are in effect. After a failure it tries again at
   * once. Call it only after `start`.
   * @throws what `apply` throws, API_ROUTER_ENDING
   */
  applied(): Promise<void>;
  /** Why the last attempt failed. Undefined if it succeeded. */
  readonly problem: string | undefined;
}

interface ControllerDeps {
  readonly clock: Pick<Clock, "now" | "after">;
  readonly event: (event: EventOutput) => void;
  readonly barrier: Pick<Barrier, "track">;
}

/** The delay before a retry. It doubles with each failure in a row. */
const retryMs = { first: 500, max: 5_000 } as const;

/** The controllers of one router. */
export class Controllers {
  readonly #deps: ControllerDeps;
  readonly #loops: Loop<unknown>[] = [];
  #isClosed = false;

  constructor(deps: ControllerDeps) {
    this.#deps = deps;
  }

  /** Creates a controller, which does nothing until it is started. */
  add<Values>(spec: ControllerSpec<Values>): Controller {
    const loop = new Loop(spec, this.#deps);
    this.#loops.push(loop as Loop<unknown>);
    this.#deps.barrier.track(loop);
    if (this.#isClosed) loop.close();
    return loop;
  }

  /** Fails the launch if a feature has created a controller and not started it. */
  assertStarted(): void {
    for (const { name, isStarted } of this.#loops) assert(isStarted, `the controller of ${name} was never started`);
  }

  warnings(): readonly Warning[] {
    // A router whose identity another host uses has one warning for that, instead of one for each refused write.
    return this.#loops.flatMap(({ name, warningKind, problem, problemCode }) =>
      problem === undefined || problemCode === "ROUTER_FENCED"
        ? []
        : { kind: warningKind, text: `cannot update ${name}: ${problem}` },
    );
  }

  /** Stops all controllers. A run that has begun continues, but no other begins. */
  close(): void {
    this.#isClosed = true;
    for (const loop of this.#loops) loop.close();
  }
}

class Loop<Values> implements Controller, Activity {
  readonly name: string;
  readonly warningKind: WarningKind;
  readonly enforces: Activity["enforces"];
  problem: string | undefined;
  /** The code of the last error, or "none" if it had no code. */
  problemCode = "none";
  isStarted = false;
  readonly #spec: ControllerSpec<Values>;
  readonly #deps: ControllerDeps;
  #isClosed = false;
  /** The values of the current or the last run. Undefined before the first run, or if reading an input threw. */
  #attempted: Values | undefined;
  #running: Promise<void> | undefined;
  /** The run that follows the current one. It has not read the inputs yet. */
  #next: Promise<void> | undefined;
  #pausedUntil: Millis = Number.NEGATIVE_INFINITY;
  #retryMs: Millis = retryMs.first;
  #cancelPause: (() => void) | undefined;
  #cancelRetry: (() => void) | undefined;
  #isCheckQueued = false;

  constructor(spec: ControllerSpec<Values>, deps: ControllerDeps) {
    this.name = spec.name;
    this.warningKind = spec.warningKind;
    this.enforces = spec.enforces;
    this.#spec = spec;
    this.#deps = deps;
  }

  start(): Promise<void> {
    assert(!this.isStarted, `the controller of ${this.name} was started twice`);
    this.isStarted = true;
    watchInputs(this.#spec.inputs, () => this.#checkSoon());
    return this.#runInBackground();
  }

  isApplied(): boolean {
    return this.#running === undefined && this.problem === undefined && this.#isCurrent();
  }

  async applied(): Promise<void> {
    assert(this.isStarted, `the controller of ${this.name} is needed before it has started`);
    // A run that has not begun will read newer values. Joining it saves reading the inputs for each of many callers.
    if (this.#next !== undefined || !this.#isCurrent()) return this.#enqueue();
    return this.#running ?? (this.problem === undefined ? undefined : this.#enqueue());
  }

  pending(): Promise<unknown> | undefined {
    if (!this.isStarted || this.#isClosed) return undefined;
    return this.#isCurrent() ? (this.#running ?? this.#next) : this.#enqueue();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimers();
  }

  /** Whether the current or the last run has the inputs' present values. */
  #isCurrent(): boolean {
    try {
      return this.#attempted !== undefined && areSameValues(this.#attempted, readInputs(this.#spec.inputs));
    } catch {
      // The next run reads the input again, and reports its error.
      ignoreError("controller-is-retried");
      return false;
    }
  }

  /** Checks the inputs after the code that changed them has finished, so that no run sees half of a change. */
  #checkSoon(): void {
    if (this.#isCheckQueued) return;
    this.#isCheckQueued = true;
    void Promise.allSettled([this.#running]).then(() => {
      this.#isCheckQueued = false;
      if (this.#isClosed || this.#next !== undefined || this.#cancelPause !== undefined) return;
      const waitMs = this.#pausedUntil - this.#deps.clock.now();
      if (waitMs > 0) this.#cancelPause = this.#deps.clock.after(waitMs, () => this.#runIfChanged());
      else this.#runIfChanged();
    });
  }

  #runIfChanged(): void {
    this.#cancelPause = undefined;
    if (!this.#isCurrent()) void this.#runInBackground();
  }

  #runInBackground(): Promise<void> {
    return this.#enqueue().catch(() => ignoreError("controller-is-retried"));
  }

  #enqueue(): Promise<void> {
    this.#next ??= Promise.allSettled([this.#running]).then(() => {
      this.#next = undefined;
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      // Set this before `apply` begins, which may change an input or ask for the state synchronously.
      this.#running = promise;
      this.#run().then(resolve, reject);
      return promise;
    });
    return this.#next;
  }

  async #run(): Promise<void> {
    this.#cancelTimers();
    try {
      this.#assertOpen();
      this.#attempted = undefined;
      this.#attempted = readInputs(this.#spec.inputs);
      const ready = readyInputs(this.#spec.inputs);
      if (ready !== undefined) await ready;
      this.#assertOpen();
      await this.#spec.apply(this.#attempted);
      if (this.problem !== undefined) this.#deps.event(event("info", "applied-again", { what: this.name }));
      this.problem = undefined;
      this.#retryMs = retryMs.first;
    } catch (error) {
      this.#recordFailure(error as Error);
      throw error;
    } finally {
      this.#running = undefined;
      const { pauseMs } = this.#spec;
      if (pauseMs !== undefined) this.#pausedUntil = this.#deps.clock.now() + pauseMs;
    }
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new WeaveError("API_ROUTER_ENDING", "the router is shutting down");
  }

  #recordFailure(error: Error): void {
    const isRepeated = error.message === this.problem;
    const code = error instanceof WeaveError ? error.code : "none";
    this.problem = error.message;
    this.problemCode = code;
    // A router refuses requests shortly before it closes its controllers.
    if (this.#isClosed || code === "API_ROUTER_ENDING") return;
    if (!isRepeated) this.#deps.event(event("warn", "not-applied", { what: this.name, reason: error.message, code }));
    this.#cancelRetry = this.#deps.clock.after(this.#retryMs, () => void this.#runInBackground());
    this.#retryMs = Math.min(2 * this.#retryMs, retryMs.max);
  }

  #cancelTimers(): void {
    this.#cancelPause?.();
    this.#cancelRetry?.();
    this.#cancelPause = undefined;
    this.#cancelRetry = undefined;
  }
}
