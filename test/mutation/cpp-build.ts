/**
 * Builds the thread bench (datapath/testing/thread-bench.ts) once with all C++ mutants
 * (docs/design/access-tests.md#packet-thread-mutants).
 */
import { execFileSync } from "node:child_process";
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { isCpp } from "./cpp-sites.ts";

const directory = resolve("build/mutation");

/** `sources`: the rewritten files by their URL. Without C++ among them it does nothing. @throws if the build fails */
export function buildMutatedCpp(sources: ReadonlyMap<string, string>): void {
  const rewritten = [...sources]
    .filter(([url]) => isCpp(url))
    .map(([url, text]) => [relative("datapath/native", fileURLToPath(url)), text] as const);
  if (rewritten.length === 0) return;
  // A copy of the folder, so that each `#include` finds the rewritten header.
  rmSync(`${directory}/native`, { recursive: true, force: true });
  cpSync("datapath/native", `${directory}/native`, { recursive: true });
  for (const [name, text] of rewritten) writeFileSync(`${directory}/native/${name}`, text);
  // One translation unit reads the standard library's headers only once. So the files' local names must differ.
  const includes = rewritten.filter(([name]) => name.endsWith(".cc")).map(([name]) => `#include "native/${name}"\n`);
  writeFileSync(`${directory}/mutated.cc`, includes.join(""));
  execFileSync("make", ["-s", "mutated"], { stdio: ["ignore", "ignore", "inherit"] });
}
