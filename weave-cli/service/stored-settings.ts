/** Edits `/etc/weave/weave.conf`. The user's comments and other lines stay as they are. */
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { invalidSetting, splitLine } from "../../api/config-file.ts";
import { defaultStateDirectory } from "../../api/defaults.ts";
import { configFile } from "../../api/launch-options.ts";
import { WeaveError } from "../../base/error.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { cliError } from "../error.ts";

/** Maps the name of an option, or `peers`, to its new value. Undefined returns the option to its default. */
export type Changes = ReadonlyMap<string, string | undefined>;

/** Returns the text of weave.conf, or an empty string if the file does not exist. @throws CONFIG_FILE_UNREADABLE */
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

/**
 * Returns an option's value in weave.conf. It works even if the file has errors, because `weave reset` must work then.
 */
export function storedValue(option: string, text = readSettings()): string | undefined {
  const lines = text.split("\n").map(splitLine);
  return lines.findLast(({ name }) => name === option)?.value;
}

/**
 * Applies the changes to the text of weave.conf, and returns the new text.
 * @throws CONFIG_INVALID if a value cannot be written so that it is read back unchanged
 */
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
  throw invalidSetting(
    `--${name}`,
    `cannot store ${JSON.stringify(value)}. Remove any line breaks, leading or trailing spaces, and # characters`,
  );
}

/**
 * Writes weave.conf, or deletes it if `text` is empty. If the file already has this text, returns false and writes
 * nothing, so that case works even on a full disk.
 * @throws SETUP_NOT_POSSIBLE
 */
export function storeSettings(text: string): boolean {
  if (text === readSettings()) return false;
  try {
    mkdirSync(dirname(configFile), { recursive: true, mode: 0o755 });
    if (text === "") rmSync(configFile);
    else if (existsSync(configFile)) placeFile(realpathSync(configFile), statSync(configFile).mode & 0o777, text);
    else placeFile(configFile, 0o644, text);
    return true;
  } catch (cause) {
    const message = `cannot write ${configFile}: ${(cause as Error).message}. Make it writable, or edit it manually`;
    throw cliError("SETUP_NOT_POSSIBLE", message, { file: configFile }, cause);
  }
}
