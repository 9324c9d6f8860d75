/**
 * The switches of mutants in other processes than the test's: the thread bench (switches.h), and Node programs (child.ts). The file has the
 * index of the active mutant or -1 in four bytes, and then a byte for each mutant that tells whether it would have changed a value.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";

const directory = resolve("build/mutation");

export class SharedSwitches {
  readonly #file = `${directory}/switches`;
  readonly #count: number;

  /** Programs that tests start from now on have the mutants. `sources`: the rewritten files by their URL. */
  constructor(count: number, sources: ReadonlyMap<string, string>) {
    this.#count = count;
    writeFileSync(this.#file, "");
    this.reset(undefined);
    writeFileSync(`${this.#file}.json`, JSON.stringify(Object.fromEntries(sources)));
    process.env["WEAVE_MUTANT_SWITCHES"] = this.#file;
    process.env["WEAVE_THREAD_BENCH"] = `${directory}/thread-bench`;
    process.env["NODE_OPTIONS"] = `--import=${new URL("child.ts", import.meta.url).href}`;
  }

  /** Switches one mutant on, or none, and forgets which ones were reached. */
  reset(active: number | undefined): void {
    const bytes = Buffer.alloc(4 + this.#count);
    bytes.writeInt32LE(active ?? -1);
    // Without truncation, because a running program has mapped the file.
    writeFileSync(this.#file, bytes, { flag: "r+" });
  }

  /** The mutants that would have changed a value since `reset`. */
  reached(): readonly number[] {
    return [...readFileSync(this.#file).subarray(4)].flatMap((isReached, mutant) => (isReached ? mutant : []));
  }
}
