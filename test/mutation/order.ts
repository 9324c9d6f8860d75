/** What `main.ts` and the runner in vitest's worker tell each other. Both find the same mutants, and name them by their index. */
import { readFileSync } from "node:fs";
import { areas } from "./areas.ts";
import { instrument, type Mutant } from "./mutants.ts";

export interface Order {
  readonly area: string;
  /** The mutants that need no run. */
  readonly skipped: readonly number[];
  readonly outcomeFile: string;
}

export interface Outcome {
  /** The mutants that changed a value in some test. */
  readonly reached: number[];
  readonly killed: number[];
  /** With these mutants a test did not end. */
  readonly timedOut: number[];
  /** The tests that fail without a mutant when they run again. Their kills do not count. */
  readonly unrepeatable: string[];
  /** By test, with all its repetitions. */
  readonly cpuMs: Record<string, number>;
}

/** The mutants of an area, and its rewritten files by their URL. @throws if the area lists a file or function that is gone */
export function instrumented(area: string): { mutants: readonly Mutant[]; sources: ReadonlyMap<string, string> } {
  const mutants: Mutant[] = [];
  const sources = new Map<string, string>();
  for (const [file, functions] of Object.entries(areas[area]?.code ?? {})) {
    const url = new URL(`../../${file}`, import.meta.url);
    sources.set(url.href, instrument(file, readFileSync(url, "utf8"), functions, mutants));
  }
  return { mutants, sources };
}
