/** Finds the sources that the checks of names apply to. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";

/** Lists the product's files that match `pattern`, including new ones. Omits tests, their helpers and generated code. */
export function productSources(pattern: RegExp): readonly string[] {
  const excluded = [":!test", ":!*.test.ts", ":!*/testing/*", ":!base/generated"];
  const listed = ["ls-files", "--cached", "--others", "--exclude-standard", ...excluded];
  return execFileSync("git", listed, { encoding: "utf8" })
    .split("\n")
    .filter((file) => pattern.test(file) && existsSync(file));
}
