/**
 * Our own programs, by name: `router/main` is TypeScript in a clone and JavaScript in a package, whose bundler puts
 * files together but keeps programs, and the files beside them, one folder below the root.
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
 * The heap doubles at most before V8 collects old objects, and the router may collect them itself (router/heap.ts). The baseline
 * compiler would take 3 MB (decision 0101). With such flags Node discards the compiled code of its own modules, which would
 * cost each command a quarter of its time.
 */
export const routerFlags = ["--heap-growing-percent=100", "--expose-gc", "--no-sparkplug"] as const;

/** Node's arguments for a program in the folder `router`. All have the same flags, so they share one compile cache. */
export function routerProgram(name: string): readonly string[] {
  return [...new Set([...process.execArgv, ...routerFlags]), programPath(`router/${name}`)];
}

/** Whether a word of a command line is the path of that program, of any installation and release. */
export function isProgram(word: string, name: string): boolean {
  return ["", ".ts", ".js", ".sh"].some((extension) => word.endsWith(`/${name}${extension}`));
}
