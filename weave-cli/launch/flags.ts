/** Reads the flags that `weave launch`, `join` and `set` share. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { launchOptions } from "../../api/launch-options.ts";

/** Converts commander's options back to flags. The router checks the values. */
export function flagsOf(options: Readonly<Record<string, unknown>>): Map<string, string> {
  const flags = new Map<string, string>();
  for (const { name } of launchOptions) {
    const given = options[propertyOf(name)];
    if (typeof given === "string") flags.set(name, namesFile(name, given) ? resolve(given) : given);
    else if (typeof given === "boolean") flags.set(name, String(given));
  }
  return flags;
}

/**
 * Whether the value of an option is a file's path, which must become absolute because the router runs in another
 * directory. A damaged token is not taken for a path, so that no error message repeats it.
 */
function namesFile(option: string, value: string): boolean {
  if (option !== "join") return option === "password-file";
  return !isToken(value) && (existsSync(value) || /[./]/.test(value));
}

/** Commander's name of an option's property: `log-file` is `logFile`. */
function propertyOf(name: string): string {
  return name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

/**
 * Whether an argument is a token. Only its first characters are tested, so that a truncated token is not taken for a
 * host name. Every token starts with the same bytes: the tag and the length of the field with the mesh's key.
 */
export function isToken(word: string): boolean {
  return word.startsWith("weave-Ci");
}
