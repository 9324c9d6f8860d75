/** Edits `/etc/weave/weave.conf`. The user's comments and other lines stay as they are. */
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { invalidSetting, splitLine } from "../api/config-file.ts";
import { defaultStateDirectory } from "../api/defaults.ts";
import { configFile } from "../api/launch-options.ts";
import { WeaveError } from "../base/error.ts";
import { placeFile } from "../host/place-file.ts";
import { cliError } from "./error.ts";

/** New values by the names of options, or `peers`. Undefined: back to the default. */
export type Changes = ReadonlyMap<string, string | undefined>;

/** Empty if there is no file. @throws CONFIG_FILE_UNREADABLE */
export function readSettings(): string {
  try {
    return readFileSync(configFile, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw new WeaveError("CONFIG_FILE_UNREADABLE", `cannot read ${configFile}: ${(error as Error).message}`);
  }
}

/** Whether this host is in a mesh, or has begun to join one. */
export function hasIdentity(): boolean {
  return existsSync(`${storedValue("state-dir") ?? defaultStateDirectory}/identity.json`);
}

/** Works also with a file that has errors, because `weave reset` is how a user recovers from them. */
export function storedValue(option: string, text = readSettings()): string | undefined {
  const lines = text.split("\n").map(splitLine);
  return lines.findLast(({ name }) => name === option)?.value;
}

/** Returns the file's new text. @throws CONFIG_INVALID if a value would be read back as another one */
export function withChanges(text: string, changes: Changes): string {
  const missing = new Map(changes);
  const kept = (text === "" ? [] : text.replace(/\n$/, "").split("\n")).flatMap((line) => {
    const { name = "", value: old, comment } = splitLine(line);
    if (!changes.has(name)) return [line];
    const value = missing.get(name);
    missing.delete(name);
    if (value === undefined) return comment === "" ? [] : [comment.trim()];
    return [value === old ? line : lineOf(name, value) + comment];
  });
  const added = [...missing].flatMap(([name, value]) => (value === undefined ? [] : [lineOf(name, value)]));
  return [...kept, ...added].map((line) => `${line}\n`).join("");
}

/** Returns the text with only its comments. */
export function withoutSettings(text: string): string {
  const names = text.split("\n").flatMap((line) => splitLine(line).name ?? []);
  return withChanges(text, new Map(names.map((name) => [name, undefined])));
}

function lineOf(name: string, value: string): string {
  const line = `${name} = ${value}`;
  if (!value.includes("\n") && splitLine(line).value === value) return line;
  throw invalidSetting(`--${name}`, `cannot store ${JSON.stringify(value)}. Remove line breaks, outer blanks and #`);
}

/** Returns false if the file has this text already; that works with a full disk too. @throws SETUP_NOT_POSSIBLE */
export function storeSettings(text: string): boolean {
  if (text === readSettings()) return false;
  try {
    mkdirSync(dirname(configFile), { recursive: true, mode: 0o755 });
    if (text === "") rmSync(configFile);
    else if (existsSync(configFile)) placeFile(realpathSync(configFile), statSync(configFile).mode & 0o777, text);
    else placeFile(configFile, 0o644, text);
    return true;
  } catch (cause) {
    const message = `cannot write ${configFile}: ${(cause as Error).message}. Make it writable, or change it by hand`;
    throw cliError("SETUP_NOT_POSSIBLE", message, { file: configFile }, cause);
  }
}
