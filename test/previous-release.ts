/** The release with which this tree must stay compatible (docs/compatibility.md), from the repository's history. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "../host/run.ts";

const root = join(import.meta.dirname, "..");

/** The commit of the newest release from 0.2.0 on. Without such a tag, the commit that fixed the formats of 0.2.0. */
function previousRelease(): string {
  const tags = git("tag", "--merged=HEAD", "--sort=-version:refname").split("\n");
  const tag = tags.find((name) => /^v?(?!0\.1\.)\d+\.\d+\.\d+$/.test(name));
  const commit = tag ?? git("log", "-1", "--diff-filter=A", "--format=%H", "--", "docs/compatibility.md");
  return git("rev-parse", `${commit || "HEAD"}^{commit}`);
}

/** The paths of that release's files that match `pattern`. */
export function releasedFiles(pattern: RegExp): readonly string[] {
  return git("ls-tree", "-r", "--name-only", previousRelease())
    .split("\n")
    .filter((path) => pattern.test(path));
}

export function releasedText(path: string): string {
  return git("show", `${previousRelease()}:${path}`);
}

export function installPreviousRelease(): Promise<string> {
  return installCommit(previousRelease());
}

/** The path of a commit's `weave`. The first call installs it below `build/`, which takes about a minute. */
export async function installCommit(name: string): Promise<string> {
  const commit = git("rev-parse", `${name}^{commit}`);
  const folder = join(root, "build/releases", commit);
  if (!existsSync(join(folder, "build/ready"))) {
    rmSync(join(root, "build/releases"), { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    await run("sh", ["-c", 'git -C "$1" archive "$2" | tar -x --touch -C "$3"', "sh", root, commit, folder]);
    await run(join(folder, "weave"), ["--install"], { timeoutMs: 900_000 });
  }
  return join(folder, "weave");
}

function git(...words: readonly string[]): string {
  return execFileSync("git", words, { cwd: root, encoding: "utf8", maxBuffer: 2 ** 26 }).trim();
}
