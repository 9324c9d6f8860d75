/** A thread that plays a mutant's story, with its line changed while the file is loaded. Posts the violations. */
import { registerHooks } from "node:module";
import { parentPort, workerData } from "node:worker_threads";
import { type Mutant, mutated } from "./mutants.ts";

const mutant = workerData as Mutant;
const file = new URL(`../../${mutant.file}`, import.meta.url).href;

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (url !== file) return loaded;
    return { ...loaded, source: mutated(mutant, new TextDecoder().decode(loaded.source as Uint8Array)) };
  },
});

const { played } = await import("./by-hand.ts");
const { scenariosOf } = await import("./stories.ts");
let violations: readonly string[] = [];
for (const scenario of scenariosOf(mutant.story))
  if (violations.length === 0) ({ violations } = await played(scenario));
parentPort?.postMessage(violations);
