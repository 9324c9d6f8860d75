/** Reads small files that are optional: hints, and facts under /proc and /sys. */
import { readFileSync } from "node:fs";

/** Returns a file's text, or undefined if the file is missing or cannot be read. */
export function readText(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}
