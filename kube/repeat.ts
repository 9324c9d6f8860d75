/** Runs one part of the agent in a loop, with back-off after a failure. */
import { backoffMs, type Pacing } from "./collection.ts";
import type { Say } from "./surroundings.ts";

interface Part {
  readonly name: string;
  readonly look: () => Promise<void>;
  /** The wait after a successful run. */
  readonly pause: () => Promise<unknown>;
}

interface Surroundings extends Pacing {
  readonly say: Say;
}

/** Runs until `signal` aborts. Logs each distinct error once, and the recovery. */
export async function repeat(part: Part, { sleep, random, say }: Surroundings, signal: AbortSignal): Promise<void> {
  let said = "";
  for (let failures = 0; !signal.aborted; ) {
    try {
      await part.look();
      if (said !== "") say("info", "works-again", { part: part.name });
      [said, failures] = ["", 0];
      await part.pause();
    } catch (error) {
      const { message } = error as Error;
      if (message !== said) say("warn", "part-failed", { part: part.name, reason: message });
      said = message;
      await sleep(backoffMs(failures++, random));
    }
  }
}
