/**
 * Locates weave's own programs by name. `router/main`, for example, is a TypeScript file in a clone and a JavaScript
 * file in a package. The package's bundler merges files, but puts each program and its chunks one folder below the
 * root. So the root is the parent of this file's folder in both cases.
 */
import { extname } from "node:path";
import { fileURLToPath } from "node:url";

/** The root of the installation that this process runs from, without a slash at the end. */
export const installation = fileURLToPath(new URL("..", import.meta.url)).replace(/\/$/, "");

/** The path of a program of this installation. */
export function programPath(name: string): string {
  return `${installation}/${name}${extname(import.meta.url)}`;
}

/**
 * The V8 flags of the router. The heap may at most double before V8 collects old objects, and the router may start a
 * collection itself (router/process/heap.ts). The baseline compiler is off, because it would take 3 MB (decision 0101).
 * V8's own compaction of an idle heap is off, because it would only repeat the router's.
 * CLI commands run without these flags: with them, Node discards the cached code of its built-in modules, which would
 * cost each command a quarter of its time.
 */
export const routerFlags = [
  "--heap-growing-percent=100",
  "--expose-gc",
  "--no-sparkplug",
  "--no-memory-reducer",
] as const;

/** Returns Node's arguments for a program in `router/`. They all get the same flags, so they share a compile cache. */
export function routerProgram(name: string): readonly string[] {
  return [...new Set([...process.execArgv, ...routerFlags]), programPath(`router/${name}`)];
}

/** Whether a command-line argument is the path of the program `name`, in any installation and release of weave. */
export function isProgram(word: string, name: string): boolean {
  return ["", ".ts", ".js", ".sh"].some((extension) => word.endsWith(`/${name}${extension}`));
}
