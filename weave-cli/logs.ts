/** `weave logs`: prints the router's log as text or, with `--json`, as stored; `-f` follows it through rotation. */

import { closeSync, fstatSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../api/client.ts";
import { defaultLogFile } from "../api/defaults.ts";
import { formatLogLine } from "../api/log-line.ts";
import type { RequestOf } from "../api/routes.ts";
import { cliError } from "./error.ts";
import { printLines } from "./output.ts";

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

/** The running router's log file, or else the configured one. @throws LOG_UNREADABLE */
export async function logFile(): Promise<string> {
  const status = await new WeaveClient({ timeoutMs: 2_000 }).call("GET /v1/status").catch(() => undefined);
  if (status === undefined) return defaultLogFile;
  if (status.router.logFile !== null) return status.router.logFile;
  throw cliError(
    "LOG_UNREADABLE",
    "the router logs to standard error, not to a file; see journalctl -u weave, its container's log or its terminal",
  );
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
  // Until standard output is closed.
  while (process.stdout.writable) {
    const chunk = Buffer.alloc(chunkBytes);
    const read = readSync(descriptor, chunk, 0, chunkBytes, position);
    if (read > 0) {
      position += read;
      const lines = (rest + chunk.toString("utf8", 0, read)).split("\n");
      rest = lines.pop() as string;
      lines.forEach(write);
      continue;
    }
    // For a moment there is no file.
    const rotated = statSync(file, { throwIfNoEntry: false })?.ino;
    if (rotated !== undefined && rotated !== fstatSync(descriptor).ino) {
      closeSync(descriptor);
      descriptor = openSync(file, "r");
      position = 0;
      rest = "";
      continue;
    }
    await sleep(pollMs);
  }
}
