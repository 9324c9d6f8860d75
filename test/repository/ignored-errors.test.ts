/** The product ignores errors only through `ignoreError` and `fallBackTo`. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { fallBackTo, ignoredErrors, ignoreError } from "../../base/ignored-errors.ts";

const emptyBlock = String.raw`\{(?:\s|//.*\n|/\*[^*]*\*/)*\}`;
const emptyHandler = String.raw`\(\w*\) => ${emptyBlock}`;
const forbidden = new RegExp(
  [
    String.raw`\bcatch (?:\(\w+\) )?${emptyBlock}`,
    String.raw`(?:\.catch\(|\.then\(\w+, |"error", )\s*${emptyHandler}`,
    // A handler that replaces every error by an empty result.
    String.raw`\.catch\(\(\) => (?:undefined|null|false|true|0|""|\[\])\)`,
    // The reason is the label of a metric, so their number must be bounded.
    String.raw`(?<!function )\bignoreError\((?!\s*"[a-z0-9]+(?:-[a-z0-9]+)+",?\s*\))`,
    String.raw`\bfallBackTo\((?![^()]*"[a-z0-9]+(?:-[a-z0-9]+)+",?\s*\))`,
  ].join("|"),
  "gm",
);

function offendingLines(text: string): readonly number[] {
  return Array.from(text.matchAll(forbidden), ({ index }) => text.slice(0, index).split("\n").length);
}

test("no error is ignored without a reason", () => {
  const files = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard", "*.ts", "*.tsx"])
    .toString()
    .split("\n")
    .filter((file) => existsSync(file) && !/^test\/|\/testing\/|\.test\.ts$/.test(file));
  expect(files.length).toBeGreaterThan(100);
  const found = files.flatMap((file) => offendingLines(readFileSync(file, "utf8")).map((line) => `${file}:${line}`));
  expect(found, 'call ignoreError("a-literal-reason") or fallBackTo of base/ignored-errors.ts').toEqual([]);
});

test("ignored errors are counted by reason", () => {
  for (const reason of ["one", "other", "one"]) ignoreError(reason);
  expect(Object.fromEntries(ignoredErrors())).toEqual({ one: 2, other: 1 });
});

test("a fallback counts each error except a missing file or process", async () => {
  const failing = (code: string) => Promise.reject(Object.assign(new Error(code), { code }));
  for (const code of ["ENOENT", "ESRCH", "EACCES", "EIO"])
    expect(await failing(code).catch(fallBackTo("empty", "file-is-unreadable"))).toBe("empty");
  expect(ignoredErrors().get("file-is-unreadable")).toBe(2);
});
