/**
 * Builds the synthetic next release: this tree with the edits of `additions.ts`, bundled as in the packages.
 * As a program, it prints the path of that release's `weave`:
 *
 *     next=$(node test/next-release/install.ts)
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { edits } from "./additions.ts";

const root = join(import.meta.dirname, "../..");

/**
 * Returns the path of the next release's `weave`. It uses this clone's native programs and packages.
 * @param directory is replaced, so no host may be running from it
 */
export function installNextRelease(directory = join(root, "build/next-release")): string {
  return installEdited(directory, edits);
}

/** Does the same for this tree with any edits. @throws if a file lacks the text that an edit replaces */
export function installEdited(directory: string, changes: typeof edits): string {
  copyEdited(directory, changes);
  execFileSync("sh", [join(directory, "test/lab/support/bundle.sh"), process.execPath], { stdio: ["ignore", 2, 2] });
  return join(directory, "build/bundle/weave");
}

/** Replaces `directory` with an edited copy of this tree's sources, which is ready to be bundled. */
export function copyEdited(directory: string, changes: typeof edits): void {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(join(directory, "build"), { recursive: true });
  const copy =
    "git ls-files -z --cached --others --exclude-standard -- . ':!docs' ':!*.test.ts' | tar --null --ignore-failed-read -cT - | tar -xC \"$1\"";
  execFileSync("sh", ["-c", copy, "sh", directory], { cwd: root });
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
  for (const name of readdirSync(join(root, "build")))
    if (/^(weave-.*|map|.*\.node|.*\.bpf\.o)$/.test(name))
      symlinkSync(join(root, "build", name), join(directory, "build", name));
  for (const { file, find, replace } of changes) {
    const text = readFileSync(join(directory, file), "utf8");
    if (!text.includes(find)) throw new Error(`${file} no longer has ${find}: adapt the test's edit`);
    writeFileSync(
      join(directory, file),
      text.replace(find, () => replace),
    );
  }
}

if (import.meta.main) process.stdout.write(`${installNextRelease(process.argv[2])}\n`);
