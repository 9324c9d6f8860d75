/** `weave logs`: prints the router's log as text or, with `--json`, as stored; `-f` follows it through rotation. */

import { closeSync, fstatSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { defaultLogFile } from "../../api/defaults.ts";
import { formatLogLine } from "../../api/log-line.ts";
import type { RequestOf } from "../../api/routes.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { cliError } from "../error.ts";
import { printLines } from "../output.ts";
import { storedValue } from "../service/stored-settings.ts";

const pollMs = 200;
const chunkBytes = 64 * 1024;

export interface LogsOptions extends Partial<RequestOf<"PUT /v1/log-level">> {
  readonly json?: boolean;
  readonly follow?: boolean;
  readonly lines?: string;
}

export async function logs(options: LogsOptions): Promise<void> {
  if (options.level !== undefined) await new WeaveClient().call("PUT /v1/log-level", { level: options.level });
  const file = await logFile();
  const write = (line: string) => printLines(options.json ? line : formatLogLine(line));
  const { text, size } = readWhole(file);
  const lines = text.split("\n").filter((line) => line !== "");
  const count = options.lines === undefined ? lines.length : Math.max(0, Number.parseInt(options.lines, 10) || 0);
  for (const line of lines.slice(lines.length - Math.min(count, lines.length))) write(line);
  if (options.follow) await follow(file, size, write);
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
    "the router logs to standard error, not to a file; see journalctl -u weave, its container's log or its terminal",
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
