/** The file of the week's record. It is written rarely, because many hosts run from SD cards, which wear out. */
import { open, readFile, rename, rm } from "node:fs/promises";
import type { Millis } from "../../base/time.ts";

const hourMs: Millis = 3_600_000;
/** Some hosts run for less than an hour, and then lose their power. */
const firstPauseMs: Millis = 600_000;
/** A large record is written less often, so that it stays within this rate. */
const bytesPerDayMax = 8 * 1_024 * 1_024;

/** The time from one write to the next, or from the router's start to the first. */
export function writePauseMs(bytes: number, isFirst: boolean): Millis {
  return Math.max(isFirst ? firstPauseMs : hourMs, (24 * hourMs * bytes) / bytesPerDayMax);
}

/** Undefined: there is no file. @throws the system's other errors */
export async function readRecordFile(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/**
 * Replaces the file atomically, and only root can read it. Unlike `placeFile` it does not block the router, for which a slow card could
 * take seconds. Calls must not overlap. @throws the system's errors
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
