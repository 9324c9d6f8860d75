/** The release with which this tree must stay compatible (docs/design/compatibility.md), from the repository's history. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";

/** False in a shallow clone, which lacks the previous release. */
export const hasHistory = git("rev-parse", "--is-shallow-repository") === "false";

/**
 * The tag of the newest release before HEAD, so that no release is compared with itself. Without one, the baseline of the
 * formats: the last commit that changed this file. So until the first tag, a commit that breaks a format also edits this file.
 * The baseline is the release candidate of 0.3.0, the first release, with its stable core and feature level 1.
 */
export function previousRelease(): string {
  const tags = git("tag", "--merged=HEAD", "--no-contains=HEAD", "--sort=-version:refname").split("\n");
  return (
    tags.find((name) => /^v\d+\.\d+\.\d+$/.test(name)) ??
    git("log", "-1", "--format=%H", "--", "test/previous-release.ts")
  );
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

/** Extracts that release's files into `directory`. */
export function extractRelease(directory: string): void {
  const script = 'git archive "$1" -- . ":!docs" ":!*.test.ts" | tar -xC "$2"';
  execFileSync("sh", ["-c", script, "sh", previousRelease(), directory], { cwd: join(import.meta.dirname, "..") });
}

function git(...words: readonly string[]): string {
  return execFileSync("git", words, {
    cwd: join(import.meta.dirname, ".."),
    encoding: "utf8",
    maxBuffer: 2 ** 26,
  }).trim();
}
