/**
 * Set-once hooks for true cycles, in which two parts of the router each need the other. Everything else takes its
 * dependencies as constructor parameters.
 */
import { assert } from "./assert.ts";

/** A value that is set after the code that uses it has been created. Give that code only `get`. */
export interface Late<Value> {
  /** @throws AssertionFailure if the value has not been set */
  get(): Value;
  /**
   * Sets the value, and returns it.
   * @throws AssertionFailure if it has been set before
   */
  set(value: Value): Value;
}

/** The late values of one router. */
export class LateValues {
  readonly #unset = new Set<{ readonly name: string }>();

  /** @param name names the value in errors, as a noun phrase: "the routes" */
  add<Value>(name: string): Late<Value> {
    const entry: { readonly name: string; value?: Value } = { name };
    this.#unset.add(entry);
    return {
      get: () => {
        if (this.#unset.has(entry)) assert(false, `the hook for ${name} is used before it is set`);
        return entry.value as Value;
      },
      set: (value) => {
        assert(this.#unset.delete(entry), `the hook for ${name} is set twice`);
        entry.value = value;
        return value;
      },
    };
  }

  /** Fails the launch if a value has not been set, so that a missing connection does not wait for its first use. */
  assertSet(): void {
    for (const { name } of this.#unset) assert(false, `the hook for ${name} was never set`);
  }
}
