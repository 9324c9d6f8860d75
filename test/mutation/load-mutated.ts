/** Makes this process load rewritten files in place of the real ones. */
import { registerHooks } from "node:module";
import type { Switches } from "./mutants.ts";

/** `sources`: by URL. `isOn` is called where a mutant would change a value; -1: the place has no such mutant. */
export function loadMutated(sources: ReadonlyMap<string, string>, isOn: (mutant: number) => boolean): void {
  const switches: Switches = {
    condition: (alwaysTrue, alwaysFalse, value) => (isOn(value ? alwaysFalse : alwaysTrue) ? !value : value),
    isDropped: isOn,
  };
  Object.assign(globalThis, { $switches: switches });
  registerHooks({
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context);
      return sources.has(url) ? { ...loaded, source: sources.get(url) } : loaded;
    },
  });
}
