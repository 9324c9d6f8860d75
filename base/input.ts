/** Inputs: values that change over time, and that controllers (controller.ts) follow. */

import type { Clock, Millis } from "./time.ts";

export interface Input<Value> {
  /** Returns the current value. It keeps its identity until it changes, so callers compare with `===`. */
  get(): Value;
  /** Calls `changed` after the value may have changed, possibly with a delay. `changed` must not throw. */
  watch(changed: () => void): void;
  /**
   * Returns a promise if other work must finish before a controller acts on the value that `get` has just returned. The
   * promise never rejects.
   */
  ready?(): Promise<unknown> | undefined;
}

/** Inputs by name. */
export type Inputs<Values> = { readonly [Name in keyof Values]: Input<Values[Name]> };

/** An input that its owner sets. Give other code only the `Input` interface. */
export class Variable<Value> implements Input<Value> {
  readonly #isSame: (a: Value, b: Value) => boolean;
  readonly #watchers: (() => void)[] = [];
  #value: Value;

  /** @param isSame decides whether `set` is a change */
  constructor(value: Value, isSame: (a: Value, b: Value) => boolean = Object.is) {
    this.#value = value;
    this.#isSame = isSame;
  }

  get(): Value {
    return this.#value;
  }

  set(value: Value): void {
    if (this.#isSame(this.#value, value)) return;
    this.#value = value;
    for (const changed of this.#watchers) changed();
  }

  watch(changed: () => void): void {
    this.#watchers.push(changed);
  }
}

/** Counts the changes of something that is too large to copy, such as an index that is updated in place. */
export class Revision extends Variable<number> {
  constructor() {
    super(0);
  }

  advance(): void {
    this.set(this.get() + 1);
  }
}

/**
 * A revision whose watchers are notified at most once in `pauseMs`. Only the notice is delayed. The value is always
 * current, so the barrier does not miss a change.
 */
export class PacedRevision implements Input<number> {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #pauseMs: Millis;
  readonly #notices = new Revision();
  #value = 0;
  #notBefore: Millis = Number.NEGATIVE_INFINITY;
  #isNoticeDue = false;

  constructor(clock: Pick<Clock, "now" | "after">, pauseMs: Millis) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
  }

  get(): number {
    return this.#value;
  }

  watch(changed: () => void): void {
    this.#notices.watch(changed);
  }

  advance(): void {
    this.#value++;
    if (this.#isNoticeDue) return;
    const notify = () => {
      this.#isNoticeDue = false;
      this.#notBefore = this.#clock.now() + this.#pauseMs;
      this.#notices.advance();
    };
    const waitMs = this.#notBefore - this.#clock.now();
    this.#isNoticeDue = true;
    if (waitMs > 0) this.#clock.after(waitMs, notify);
    else notify();
  }
}

/**
 * Returns an input that is computed from others. `compute` runs only when the value is read and an input has changed.
 * @param isSame if it holds for the old and the new result, the old one stays, so no controller runs
 */
export function derived<Values, Result>(
  inputs: Inputs<Values>,
  compute: (values: Values) => Result,
  isSame: (a: Result, b: Result) => boolean = Object.is,
): Input<Result> {
  let last: { readonly values: Values; readonly result: Result } | undefined;
  return {
    get() {
      const values = readInputs(inputs);
      if (last !== undefined && areSameValues(last.values, values)) return last.result;
      const result = compute(values);
      last = { values, result: last !== undefined && isSame(last.result, result) ? last.result : result };
      return last.result;
    },
    watch: (changed) => watchInputs(inputs, changed),
    ready: () => readyInputs(inputs),
  };
}

export function readInputs<Values>(inputs: Inputs<Values>): Values {
  const values = {} as Values;
  for (const name in inputs) values[name] = inputs[name].get();
  return values;
}

export function watchInputs<Values>(inputs: Inputs<Values>, changed: () => void): void {
  for (const name in inputs) inputs[name].watch(changed);
}

/** Combines `Input.ready` of several inputs. */
export function readyInputs<Values>(inputs: Inputs<Values>): Promise<unknown> | undefined {
  const waits = Object.values<Input<unknown>>(inputs).flatMap((input) => input.ready?.() ?? []);
  return waits.length > 0 ? Promise.all(waits) : undefined;
}

/** Compares two results of `readInputs` for the same inputs. */
export function areSameValues<Values>(a: Values, b: Values): boolean {
  for (const name in a) if (!Object.is(a[name], b[name])) return false;
  return true;
}
