/**
 * Formats the router's log for display. On disk each line is JSON: `time` is wall time in milliseconds, `level` is
 * pino's number for the level, and `msg` is the event's name or a sentence. The other fields are the event's facts.
 */
import { escapeControls } from "../base/printable.ts";

export const logLevelNames = ["debug", "info", "warn", "error"] as const;
export const logLevels: Readonly<Record<string, number>> = { debug: 20, info: 30, warn: 40, error: 50 };

/**
 * Formats a JSON line of the log as one line of text. Control characters are escaped, so a terminal cannot obey them.
 * @example `2026-05-01 12:00:00.123 warn  dial-failed target=h2 reason="no route"`
 */
export function formatLogLine(line: string): string {
  return escapeControls(textOf(line));
}

/** Formats a JSON log record as text. Any other line is returned unchanged. */
function textOf(line: string): string {
  let record: Record<string, unknown>;
  try {
    record = JSON.parse(line) as Record<string, unknown>;
  } catch {
    return line;
  }
  const { time, level, msg, ...facts } = record;
  if (typeof time !== "number" || typeof msg !== "string") return line;
  const when = new Date(time).toISOString().replace("T", " ").replace("Z", "");
  const name = Object.entries(logLevels).find(([, number]) => number === level)?.[0] ?? String(level);
  const text = Object.entries(facts).map(([key, value]) => `${key}=${formatFact(value)}`);
  return [when, name.padEnd(5), msg, ...text].join(" ");
}

function formatFact(value: unknown): string {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return /^[\w.:/@+,()[\]-]+$/.test(text) ? text : JSON.stringify(text);
}
