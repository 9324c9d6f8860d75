/**
 * Stack traces that name our source files, although a package's code is minified. Node's `--enable-source-maps` would keep all maps
 * in memory; here they are read only after a fault.
 */
import { readFileSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import { installation } from "./program.ts";

/** Never throws: a frame without a map stays as it is. Only our own maps are read, because a message may look like a frame. */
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
