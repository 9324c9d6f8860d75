/** Runs one part of the agent after each event that concerns it, with back-off after a failure. */
import { type RetryTiming, watchBackoffMs } from "./collection.ts";
import type { Say } from "./surroundings.ts";

/** Wakes one waiting task. If the trigger fires while the task is busy, the task's next `wait` returns at once. */
export class Trigger {
  #next = Promise.withResolvers<void>();
  readonly fire = (): void => this.#next.resolve();

  /** Waits until the trigger fires or `signal` aborts. */
  async wait(signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", this.fire);
    if (!signal.aborted) await this.#next.promise;
    this.#next = Promise.withResolvers();
  }
}

interface Part {
  readonly name: string;
  readonly reconcile: () => Promise<void>;
  /** Called after a successful run. Resolves when the next run is due. */
  readonly pause: () => Promise<unknown>;
}

interface Surroundings extends RetryTiming {
  readonly say: Say;
}

/** Runs until `signal` aborts. Logs each distinct error once, and the recovery. */
export async function repeat(part: Part, { sleep, random, say }: Surroundings, signal: AbortSignal): Promise<void> {
  let said = "";
  for (let failures = 0; !signal.aborted;) {
    try {
      await part.reconcile();
      if (said !== "") say("info", "works-again", { part: part.name });
      said = "";
      failures = 0;
      await part.pause();
    } catch (error) {
      const { message } = error as Error;
      if (message !== said) say("warn", "part-failed", { part: part.name, reason: message });
      said = message;
      await sleep(watchBackoffMs(failures++, random));
    }
  }
}
