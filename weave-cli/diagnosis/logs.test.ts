/** The lines that the flags of `weave logs` select. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterAll, expect, test } from "vitest";
import { logLevels } from "../../api/log-line.ts";
import { type LogsOptions, readLog } from "./logs.ts";

const directory = mkdtempSync(`${tmpdir()}/weave-logs-`);
afterAll(() => rmSync(directory, { recursive: true }));

const file = `${directory}/router.log`;
const now = Date.now();
const line = (msg: string, level: string, ageMs: number) =>
  `${JSON.stringify({ level: logLevels[level], time: now - ageMs, msg })}\n`;
writeFileSync(`${file}.2`, line("a", "error", 9_000) + line("b", "info", 8_000));
writeFileSync(`${file}.1`, line("c", "warn", 7_000));
writeFileSync(file, line("d", "error", 3_000) + line("e", "warn", 2_000) + line("f", "debug", 1_000));

test.each<[LogsOptions, string]>([
  [{}, "def"],
  [{ tail: 0 }, ""],
  [{ tail: 2 }, "ef"],
  [{ tail: Number.POSITIVE_INFINITY }, "def"],
  [{ level: "warn" }, "de"],
  [{ level: "error", tail: 1 }, "d"],
  [{ since: 2_500 }, "ef"],
  [{ since: 8_500 }, "bcdef"],
  [{ since: 60_000, level: "warn" }, "acde"],
])("%o selects %j", (options, messages) => {
  const { lines } = readLog(file, options, now);
  expect(lines.map((text) => JSON.parse(text).msg).join("")).toBe(messages);
});

test("a line that is not a log record is never filtered out", () => {
  const damaged = `${directory}/damaged.log`;
  writeFileSync(damaged, "last words\n");
  expect(readLog(damaged, { level: "error", since: 0 }, now).lines).toEqual(["last words"]);
});
