/**
 * Text files in one folder of the run directory, to which lines are appended. Only root can read them. All functions
 * throw the system's errors.
 */
import { appendFileSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { readText } from "./text-file.ts";

export interface JournalFiles {
  /** The text of each journal, by its key. */
  readAll(): ReadonlyMap<string, string>;
  append(key: string, text: string): void;
  /** Replaces a journal's text atomically, so that a killed process leaves either the old text or the new text. */
  replace(key: string, text: string): void;
  remove(key: string): void;
}

const suffix = ".log";

/** Opens the journals in `directory`. A key is a container id. It may contain "/", which becomes "~" in the file name. */
export function journalFilesIn(directory: string): JournalFiles {
  const fileOf = (key: string) => `${directory}/${key.replaceAll("/", "~")}${suffix}`;
  let hasDirectory = existsSync(directory);
  return {
    readAll() {
      const files = hasDirectory ? readdirSync(directory).filter((file) => file.endsWith(suffix)) : [];
      const keyOf = (file: string) => file.slice(0, -suffix.length).replaceAll("~", "/");
      return new Map(files.map((file) => [keyOf(file), readText(`${directory}/${file}`) ?? ""]));
    },
    append(key, text) {
      if (!hasDirectory) mkdirSync(directory, { recursive: true, mode: 0o700 });
      hasDirectory = true;
      appendFileSync(fileOf(key), text);
    },
    replace(key, text) {
      writeFileSync(`${directory}/draft`, text);
      renameSync(`${directory}/draft`, fileOf(key));
    },
    remove: (key) => rmSync(fileOf(key), { force: true }),
  };
}
