/** Builds the thread bench (datapath/testing/thread-bench.ts) once with all C++ mutants, and switches between them (decision 0165). */
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, resolve } from "node:path";
import { isCpp } from "./cpp-sites.ts";

const folder = resolve("build/mutation");

/** `sources`: the rewritten files by their URL. Without C++ among them it does nothing. @throws if the build fails */
export function buildMutatedCpp(sources: ReadonlyMap<string, string>): void {
  const rewritten = [...sources].filter(([url]) => isCpp(url)).map(([url, text]) => [basename(url), text] as const);
  if (rewritten.length === 0) return;
  // A copy of the folder, so that each `#include` finds the rewritten header.
  rmSync(`${folder}/native`, { recursive: true, force: true });
  cpSync("datapath/native", `${folder}/native`, { recursive: true });
  for (const [name, text] of rewritten) writeFileSync(`${folder}/native/${name}`, text);
  // One translation unit reads the standard library's headers only once. So the files' local names must differ.
  const includes = rewritten.filter(([name]) => name.endsWith(".cc")).map(([name]) => `#include "native/${name}"\n`);
  writeFileSync(`${folder}/mutated.cc`, includes.join(""));
  execFileSync("make", ["-s", "mutated"], { stdio: ["ignore", "ignore", "inherit"] });
}

/** The runner's end of switches.h. Tests that start the thread bench from now on get the mutated one. */
export class CppSwitches {
  readonly #file = `${folder}/switches`;
  readonly #count: number;

  constructor(count: number) {
    this.#count = count;
    writeFileSync(this.#file, "");
    this.reset(undefined);
    process.env["WEAVE_MUTANT_SWITCHES"] = this.#file;
    process.env["WEAVE_THREAD_BENCH"] = `${folder}/thread-bench`;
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
