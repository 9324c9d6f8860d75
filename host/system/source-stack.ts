/**
 * Maps stack traces back to the source files, because a package's code is minified. Node's `--enable-source-maps` would
 * keep all source maps in memory. Here they are read only when an error is reported.
 */
import { readFileSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import { installation } from "../program.ts";

/**
 * Returns an error's stack trace with source positions. It never throws, and leaves a frame without a source map as it
 * is. It reads source maps only from weave's installation, because an error message can imitate a stack frame.
 */
export function sourceStack(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const maps = new Map<string, SourceMap>();
  const place = /(?<=[ (])[^\s(]*(\/[\w-]+\/[\w.-]+\.js):(\d+):(\d+)/g;
  return (error.stack ?? error.message).replace(place, (whole, file: string, line: string, column: string) => {
    try {
      const map =
        maps.get(file) ??
        new SourceMap(JSON.parse(readFileSync(`${installation}${file}.map`, "utf8")) as SourceMapPayload);
      maps.set(file, map);
      const origin = map.findOrigin(Number(line), Number(column));
      return "fileName" in origin ? `${origin.fileName}:${origin.lineNumber}:${origin.columnNumber}` : whole;
    } catch {
      return whole;
    }
  });
}
