/**
 * Remembers which test files have passed, so that a later run can skip them. A pass holds only for the same clone, the
 * same contents of the working tree and the same settings. The records are in `build/passes`, which a fresh clone lacks.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { release } from "node:os";
import { join } from "node:path";
import type { FileResult } from "./report.ts";

const records = "build/passes";
const keptMs = 14 * 86_400_000;

const git = (...words: string[]) => execFileSync("git", words, { encoding: "utf8", maxBuffer: 2 ** 26 });

/** The passes of the clone in the working directory, as it is when this object is created. */
export class Passes {
  readonly #files = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    .split("\0")
    .filter((file) => file !== "" && lstatSync(file, { throwIfNoEntry: false }) !== undefined)
    .sort();
  readonly #changeTimes = changeTimesOf(this.#files);
  readonly #directory = join(records, keyOf(this.#files));

  /** Returns the result with which a test file has passed. `id` names the file and its project. */
  get(id: string): FileResult | undefined {
    const path = this.#pathOf(id);
    return existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as FileResult) : undefined;
  }

  /** Records a pass, unless a file has been edited meanwhile, in which case the test may have run other code. */
  add(id: string, result: FileResult): void {
    if (changeTimesOf(this.#files) !== this.#changeTimes) return;
    mkdirSync(this.#directory, { recursive: true });
    // A run that is killed must not leave half a record.
    const draft = `${this.#pathOf(id)}.${process.pid}`;
    writeFileSync(draft, JSON.stringify(result));
    renameSync(draft, this.#pathOf(id));
  }

  delete(id: string): void {
    rmSync(this.#pathOf(id), { force: true });
  }

  #pathOf(id: string): string {
    return join(this.#directory, `${id.replaceAll("/", "+")}.json`);
  }
}

/** Deletes the records of each tree that has had no new pass for two weeks. */
export function deleteOldPasses(): void {
  for (const key of existsSync(records) ? readdirSync(records) : []) {
    const modifiedAt = lstatSync(join(records, key), { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (Date.now() - modifiedAt > keptMs) rmSync(join(records, key), { recursive: true, force: true });
  }
}

function changeTimesOf(files: readonly string[]): string {
  return files.map((file) => lstatSync(file, { throwIfNoEntry: false })?.ctimeMs).join();
}

/** Hashes everything that is known to change results. The commit is left out, so committing a tree keeps its passes. */
function keyOf(files: readonly string[]): string {
  const settings = {
    clone: process.cwd(),
    variables: Object.entries(process.env)
      .filter(([name]) => /^(WEAVE_.*|CI|LD_PRELOAD|NODE_OPTIONS)$/.test(name))
      .map(([name, value]) => `${name}=${value}`)
      .sort(),
    machine: [release(), process.arch, process.version, process.getuid?.()],
    hasBoringSsl: existsSync("build/boringssl"),
    // The tests of compatibility find the previous release by its tag.
    tags: git("for-each-ref", "refs/tags"),
  };
  const hash = createHash("sha256").update(JSON.stringify(settings));
  for (const file of files) {
    const stats = lstatSync(file);
    hash.update(`\0${file}\0${stats.mode}\0${stats.size}\0`);
    if (stats.isFile()) hash.update(readFileSync(file));
  }
  return hash.digest("hex").slice(0, 32);
}
