/** `weave logs`: prints the router's log as text or, with `--json`, as stored; `-f` follows it through rotation. */

import { closeSync, existsSync, fstatSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { defaultLogFile } from "../../api/defaults.ts";
import { formatLogLine, logLevels } from "../../api/log-line.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { parseJson } from "../../base/json/values.ts";
import type { Millis } from "../../base/time.ts";
import { cliError } from "../error.ts";
import { printLines } from "../output.ts";
import { storedValue } from "../service/stored-settings.ts";

const pollMs = 200;
const chunkBytes = 64 * 1024;

export interface LogsOptions {
  readonly json?: boolean;
  readonly follow?: boolean;
  /** How many of the last matching lines to print. It may be infinite. */
  readonly tail?: number;
  /** The name of the lowest level to print. */
  readonly level?: string;
  /** The maximum age of the lines to print. */
  readonly since?: Millis;
}

export async function logs(options: LogsOptions): Promise<void> {
  const file = await logFile();
  const write = (line: string) => printLines(options.json ? line : formatLogLine(line));
  const { lines, size } = readLog(file, options, Date.now());
  for (const line of lines) write(line);
  if (!options.follow) return;
  await follow(file, size, (line) => {
    if (matches(line, options.level)) write(line);
  });
}

/**
 * Returns the lines that `options` select, and the size of `file` in bytes. `now` is the wall time.
 * @throws LOG_UNREADABLE
 */
export function readLog(file: string, { tail, level, since }: LogsOptions, now: Millis) {
  const start = since === undefined ? undefined : now - since;
  const older = start === undefined ? [] : rotatedSince(file, start).map((path) => readWhole(path).text);
  const { text, size } = readWhole(file);
  const all = [...older, text].flatMap((part) => part.split("\n"));
  const lines = all.filter((line) => line !== "" && matches(line, level, start));
  return { lines: lines.slice(Math.max(0, lines.length - (tail ?? lines.length))), size };
}

/** Whether a line has at least this level and time. A line that is not a log record always matches. */
function matches(line: string, level: string | undefined, start?: Millis): boolean {
  if (level === undefined && start === undefined) return true;
  const record = (parseJson(line) ?? {}) as { readonly level?: unknown; readonly time?: unknown };
  if (typeof record.level !== "number" || typeof record.time !== "number") return true;
  return record.level >= (logLevels[level ?? "debug"] ?? 0) && record.time >= (start ?? 0);
}

/** Lists the rotated files that were last written at `start` or later, oldest first. */
function rotatedSince(file: string, start: Millis): readonly string[] {
  const paths: string[] = [];
  for (let number = 1; ; number++) {
    const path = `${file}.${number}`;
    if (!existsSync(path) || statSync(path).mtimeMs < start) return paths.toReversed();
    paths.push(path);
  }
}

/**
 * Returns the path of the running router's log file, or the configured path if no router answers.
 * @throws LOG_UNREADABLE if the router logs to standard error
 */
export async function logFile(): Promise<string> {
  const status = await new WeaveClient({ timeoutMs: 2_000 })
    .call("GET /v1/status")
    .catch(fallBackTo(undefined, "configured-log-file-is-used"));
  const file = status === undefined ? configuredLogFile() : status.router.logFile;
  if (file !== null) return file;
  throw cliError(
    "LOG_UNREADABLE",
    "the router logs to standard error, not to a file; check journalctl -u weave, the router's container log, or the terminal it runs in",
  );
}

/** Null if the router is set to log to standard error. @throws CONFIG_FILE_UNREADABLE */
function configuredLogFile(): string | null {
  const file = storedValue("log-file") ?? defaultLogFile;
  return file === "-" ? null : file;
}

function readWhole(file: string): { readonly text: string; readonly size: number } {
  try {
    const bytes = readFileSync(file);
    return { text: bytes.toString("utf8"), size: bytes.length };
  } catch (cause) {
    throw cliError("LOG_UNREADABLE", `cannot read the log ${file}: ${(cause as Error).message}`, { file }, cause);
  }
}

async function follow(file: string, from: number, write: (line: string) => void): Promise<void> {
  let descriptor = openSync(file, "r");
  let position = from;
  let rest = "";
  // A chunk may end inside a character.
  const decoder = new StringDecoder("utf8");
  // Follow the log until standard output is closed.
  while (process.stdout.writable) {
    const chunk = Buffer.alloc(chunkBytes);
    const read = readSync(descriptor, chunk, 0, chunkBytes, position);
    if (read > 0) {
      position += read;
      const lines = (rest + decoder.write(chunk.subarray(0, read))).split("\n");
      rest = lines.pop() as string;
      lines.forEach(write);
      continue;
    }
    // A new inode means that the log was rotated. During the rotation, the file is missing for a moment.
    const rotated = statSync(file, { throwIfNoEntry: false })?.ino;
    if (rotated !== undefined && rotated !== fstatSync(descriptor).ino) {
      closeSync(descriptor);
      descriptor = openSync(file, "r");
      position = 0;
      rest = "";
      decoder.end();
      continue;
    }
    await sleep(pollMs);
  }
}
