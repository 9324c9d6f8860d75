/**
 * Reads and writes the file that records last week's connections. It is written rarely, because many hosts run from SD
 * cards, which wear out.
 */
import { open, readFile, rename, rm } from "node:fs/promises";
import type { Millis } from "../../base/time.ts";

const hourMs: Millis = 3_600_000;
/**
 * The delay before the first write. It is under an hour, because some hosts lose power after running for only an hour,
 * and would otherwise never save their record.
 */
const firstPauseMs: Millis = 600_000;
/** The limit on the bytes written to disk per day. A large record is written less often to stay within the limit. */
const bytesPerDayMax = 8 * 1_024 * 1_024;

/** The time from one write to the next, or from the router's start to the first. */
export function writePauseMs(bytes: number, isFirst: boolean): Millis {
  return Math.max(isFirst ? firstPauseMs : hourMs, (24 * hourMs * bytes) / bytesPerDayMax);
}

/**
 * Returns the file's text, or undefined if the file does not exist.
 * @throws the system's error for any other failure
 */
export async function readRecordFile(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/**
 * Replaces the file atomically with a file that only root can read. Unlike `placeFile`, this function is asynchronous,
 * because a slow SD card could block the router for seconds. Calls must not overlap.
 * @throws the system's error if the file cannot be written
 */
export async function writeRecordFile(path: string, text: string): Promise<void> {
  try {
    await using file = await open(besideOf(path), "w", 0o600);
    await file.writeFile(text);
    await file.sync();
    await rename(besideOf(path), path);
  } finally {
    await rm(besideOf(path), { force: true });
  }
}

export async function removeRecordFile(path: string): Promise<void> {
  for (const file of [path, besideOf(path)]) await rm(file, { force: true });
}

function besideOf(path: string): string {
  return `${path}.new`;
}
