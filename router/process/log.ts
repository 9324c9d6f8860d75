/**
 * The log: JSON lines (pino's shape) in a file that is rotated by size, or text on standard error. State machines do
 * not log; each of their `event` outputs becomes a line and a counter. The rate of each event name is limited, so that
 * a peer cannot flood the log or fill the disk. A later line reports how many lines were suppressed.
 */

import { chmodSync, closeSync, fstatSync, ftruncateSync, mkdirSync, openSync, renameSync, writeSync } from "node:fs";
import path from "node:path";
import { type Logger, pino } from "pino";
import { formatLogLine } from "../../api/log-line.ts";
import type { EventView } from "../../api/mesh-map.ts";
import type { EventOutput } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { LogLevel } from "../config/config.ts";

export interface RouterLog {
  readonly logger: Logger;
  /** Counts and logs a state machine's event. It writes at most `linesPerWindow` lines per event name in `windowMs`. */
  event(now: Millis, event: EventOutput): void;
  /** How often each event happened. */
  counters(): Readonly<Record<string, number>>;
  level(): LogLevel;
  /** Changes the log level until the router ends. */
  setLevel(level: LogLevel): void;
  /** Calls `take` for every event, without a rate limit. Returns a function that unsubscribes. */
  subscribe(take: (event: EventView) => void): () => void;
}

/**
 * The size at which the log is rotated. 10 MB last a month in a quiet mesh; six files bound the space in a noisy one.
 */
const fileBytesMax = 10 * 1024 * 1024;
const oldFiles = 5;
const linesPerWindow = 20;
const windowMs: Millis = 10_000;
/**
 * The limit on distinct event names. Names are constants, so it only guards against names built from input by mistake.
 */
const namesMax = 1_000;

export interface LogOptions {
  /** The path of the log file. If undefined, the log goes to standard error only. */
  readonly file: string | undefined;
  readonly level: LogLevel;
  /** Also writes text to standard error. */
  readonly echo: boolean;
}

/** Opens the log. @throws the system's error if the file cannot be created */
export function openLog(options: LogOptions): RouterLog {
  const sink = sinkOf(options);
  const logger = pino({ level: options.level, base: null }, sink);
  const counts = new Map<string, number>();
  const windows = new Map<string, { since: Millis; lines: number; heldBack: number }>();
  const subscribers = new Set<(event: EventView) => void>();
  return {
    logger,
    event(now, { level, name, facts }) {
      if (!counts.has(name) && counts.size >= namesMax) return;
      counts.set(name, (counts.get(name) ?? 0) + 1);
      for (const take of subscribers) take({ time: Date.now(), level, name, facts });
      const window = windows.get(name) ?? { since: now, lines: 0, heldBack: 0 };
      windows.set(name, window);
      if (now - window.since >= windowMs) {
        if (window.heldBack > 0) logger[level]({ heldBack: window.heldBack }, name);
        Object.assign(window, { since: now, lines: 0, heldBack: 0 });
      }
      if (window.lines >= linesPerWindow) window.heldBack++;
      else {
        window.lines++;
        logger[level](facts, name);
      }
    },
    level: () => logger.level as LogLevel,
    setLevel(level) {
      logger.level = level;
    },
    subscribe(take) {
      subscribers.add(take);
      return () => subscribers.delete(take);
    },
    counters: () => Object.fromEntries([...counts].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}

function sinkOf({ file, echo }: LogOptions): Sink {
  if (file === undefined) return standardError;
  const onDisk = rotatingFile(file);
  if (!echo) return onDisk;
  return {
    write(line) {
      onDisk.write(line);
      standardError.write(line);
    },
  };
}

interface Sink {
  write(line: string): void;
}

const standardError: Sink = {
  write(line) {
    process.stderr.write(`${formatLogLine(line.trimEnd())}\n`);
  },
};

/**
 * Returns a sink that appends to `file` and rotates it at `bytesMax`. Writes are synchronous, so that the last line
 * before an exit is not lost. On a full disk lines are dropped, and the router keeps running.
 */
export function rotatingFile(file: string, bytesMax: number = fileBytesMax): Sink {
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o750 });
  // The descriptor is undefined during a rotation. A closed descriptor must not be kept: by the next line, its number
  // may belong to a socket or to the store.
  let descriptor: number | undefined = open(file);
  let bytes = fstatSync(descriptor).size;
  return {
    write(line) {
      try {
        if (descriptor !== undefined && bytes > 0 && bytes + Buffer.byteLength(line) > bytesMax) {
          const full = descriptor;
          descriptor = undefined;
          closeSync(full);
          rotate(file);
        }
        if (descriptor === undefined) {
          descriptor = open(file);
          bytes = fstatSync(descriptor).size;
        }
        const written = writeSync(descriptor, line);
        if (written < Buffer.byteLength(line)) {
          // Remove the partial line. The next line would be appended to it, and neither would be valid JSON.
          ftruncateSync(descriptor, fstatSync(descriptor).size - written);
          throw new Error("not enough space for a complete line");
        }
        bytes += written;
      } catch (error) {
        process.stderr.write(`weave: cannot write ${file}: ${(error as Error).message}\n`);
      }
    },
  };
}

function open(file: string): number {
  const descriptor = openSync(file, "a", 0o640);
  chmodSync(file, 0o640);
  return descriptor;
}

/** Renames `router.log` to `router.log.1`, and so on. The oldest file is overwritten. */
function rotate(file: string): void {
  for (let number = oldFiles - 1; number >= 0; number--) {
    try {
      renameSync(number === 0 ? file : `${file}.${number}`, `${file}.${number + 1}`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
}
