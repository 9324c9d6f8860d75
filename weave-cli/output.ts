/**
 * Prints text or, with --json, a JSON document. Errors go to standard error in the same form. All output of the command
 * goes through this file, which escapes control characters.
 */
import { problemOf } from "../api/error.ts";
import { WeaveError } from "../base/error.ts";
import { escapeControls, escapeLines } from "../base/printable.ts";
import { sourceStack } from "../host/system/source-stack.ts";
import { exitStatuses, exitStatusOf } from "./exit-code.ts";

export interface OutputOptions {
  readonly json?: boolean;
}

/** Prints `value` as JSON, or the text that `render` makes of it; an empty text prints nothing. */
export function print<T>(options: OutputOptions, value: T, render: (value: T) => string): void {
  const text = options.json ? JSON.stringify(value, null, 2) : render(withoutControls(value));
  if (text !== "") printLines(text);
}

/** Like `print`, for the next items of a stream: JSON has one line for each item. */
export function printNext<T>(
  options: OutputOptions,
  items: readonly T[],
  render: (items: readonly T[]) => string,
): void {
  if (options.json) for (const item of items) printLines(JSON.stringify(item));
  else print(options, items, render);
}

/** Prints text with line breaks. */
export function printLines(text: string): void {
  process.stdout.write(`${escapeLines(text)}\n`);
}

/** Shows `text` on a terminal while `work` takes longer than a second, and erases it afterwards. */
export async function withProgress<T>(text: string, work: Promise<T>): Promise<T> {
  if (!process.stderr.isTTY) return work;
  const timer = setTimeout(() => process.stderr.write(`${text} ...`), 1_000);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
    process.stderr.write("\r\x1b[K");
  }
}

/** Prints progress or a warning to standard error. */
export function note(text: string): void {
  process.stderr.write(`${escapeLines(text)}\n`);
}

/** Prints an error and returns the exit status. */
export function reportError(error: unknown, json: boolean): number {
  const known = error instanceof WeaveError;
  if (json) {
    const shown = known ? error : new WeaveError("CLI_FAULT", String(error));
    note(JSON.stringify(problemOf(shown)));
  } else if (known) note(errorText(error));
  else note(`weave: ${sourceStack(error)}`);
  return known ? exitStatusOf(error.code) : exitStatuses.fault.status;
}

/**
 * Formats an error. Indents its further lines, which may come from other programs and must not look like weave's own.
 */
export function errorText({ message, code }: WeaveError): string {
  return `weave: ${message.replaceAll("\n", "\n  ")} (${code})`;
}

/** Escapes control characters in all texts of a value, names of fields included. */
function withoutControls<T>(value: T): T {
  const shown = (part: unknown): unknown => {
    if (typeof part === "string") return escapeControls(part);
    if (Array.isArray(part)) return part.map(shown);
    if (typeof part !== "object" || part === null) return part;
    return Object.fromEntries(Object.entries(part).map(([name, field]) => [escapeControls(name), shown(field)]));
  };
  return shown(value) as T;
}
