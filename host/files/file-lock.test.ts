/** One holder at a time, and the next one after it. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterAll, expect, test } from "vitest";
import { takeFileLock } from "./file-lock.ts";

const directory = mkdtempSync(join(tmpdir(), "weave-lock-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("a lock has one holder, and is root's alone to take", () => {
  const file = join(directory, "lock");
  const first = takeFileLock(file);
  expect(first).toBeDefined();
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(takeFileLock(file)).toBeUndefined();
  first?.[Symbol.dispose]();
  const second = takeFileLock(file);
  expect(second).toBeDefined();
  second?.[Symbol.dispose]();
});

test("asking again in the process that holds it does not give it up to others", () => {
  const file = join(directory, "held");
  using _held = takeFileLock(file);
  expect(takeFileLock(file)).toBeUndefined();
  const asks = `import { takeFileLock } from "./host/files/file-lock.ts"; console.log(takeFileLock(${JSON.stringify(file)}))`;
  expect(execFileSync(process.execPath, ["--input-type=module-typescript", "-e", asks], { encoding: "utf8" })).toBe(
    "undefined\n",
  );
});

test("a rival that is only on its way to the lock does not block it, or both would lose", () => {
  const file = join(directory, "contested");
  using rival = new DatabaseSync(file);
  rival.exec("BEGIN; SELECT * FROM sqlite_schema");
  using held = takeFileLock(file);
  expect(held).toBeDefined();
});

test("a file that cannot be made is an error, not a lock that is taken", () => {
  expect(() => takeFileLock(join(directory, "missing/lock"))).toThrow();
});
