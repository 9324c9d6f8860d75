/** Gives a Node program that a test starts the area's mutants. shared-switches.ts has Node load it first. */
import { openSync, readFileSync, writeSync } from "node:fs";
import { loadMutated } from "./load-mutated.ts";

const file = process.env["WEAVE_MUTANT_SWITCHES"] ?? "";
const [descriptor, active] = [openSync(file, "r+"), readFileSync(file).readInt32LE()];
const sources = JSON.parse(readFileSync(`${file}.json`, "utf8")) as Record<string, string>;
/** It ends a mutant's endless loop. */
let stepsLeft = 300;

loadMutated(new Map(Object.entries(sources)), (mutant) => {
  if (--stepsLeft < 0) process.exit(1);
  if (mutant < 0) return false;
  writeSync(descriptor, Uint8Array.of(1), 0, 1, 4 + mutant);
  return mutant === active;
});
