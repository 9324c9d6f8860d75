/** Parses durations as users type them. */
import type { Millis } from "./time.ts";

const unitMs: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const term = /(\d{1,9}(?:\.\d{1,6})?)(us|ms|s|m|h|d)/g;

/**
 * Parses a duration such as `30s`, `1.5h` or `1h30m`. Every number needs a unit, except a lone `0`. The result has a
 * fraction if the text has microseconds. Returns undefined if the text is not a duration.
 */
export function parseDuration(text: string): Millis | undefined {
  if (text === "0") return 0;
  const terms = [...text.matchAll(term)];
  if (text === "" || terms.map(([whole]) => whole).join("") !== text) return undefined;
  return terms.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (unitMs[unit] ?? 0), 0);
}
