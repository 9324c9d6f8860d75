/**
 * Features use promises, and the simulator is one synchronous loop. So it runs Node's queue of promise callbacks itself after each
 * event. The queue's order is fixed, and no callback waits for real I/O, so a seed still repeats exactly
 * (test/simulation/README.md#running-real-features).
 */
import { assert } from "../../base/assert.ts";

/** Runs promise callbacks until none is left. Works only inside `inOwnTask`. */
export function runPromises(): void {
  (process as unknown as { _tickCallback(): void })._tickCallback();
}

/** Calls `body` from the event loop, because V8 does not run the queue from inside one of its callbacks. */
export function inOwnTask<T>(body: () => T): Promise<T> {
  return new Promise((resolve, reject) =>
    setImmediate(() => {
      try {
        assertPromisesRun();
        resolve(body());
      } catch (error) {
        reject(error);
      }
    }),
  );
}

function assertPromisesRun(): void {
  let hasRun = false;
  void Promise.resolve().then(() => {
    hasRun = true;
  });
  runPromises();
  assert(hasRun, "process._tickCallback runs promise callbacks");
}
