/** Keeps the journal of delayed writes (write-cache.ts) in a file under /run. Each batch is one line of JSON. */
import { appendFileSync, rmSync } from "node:fs";
import * as v from "valibot";
import { ignoreError } from "../../base/ignored-errors.ts";
import { jsonIn } from "../../base/json/values.ts";
import type { DurableWrite } from "../../base/machine.ts";
import { readText } from "../../host/files/text-file.ts";
import type { Journal } from "./write-cache.ts";

/** Limits the file, the delayed writes in memory, and the transaction that stores them. */
export const journalBytesMax = 1_048_576;

/** Pairs of a key and its value in base64. The value null deletes the key. */
const Batch = v.array(v.tuple([v.string(), v.nullable(v.string())]));

export class JournalFile implements Journal {
  readonly #file: string;
  /** The bytes appended since the last `clear`. */
  #bytes = 0;

  constructor(file: string) {
    this.#file = file;
  }

  /** Skips a line that a crash has cut short. The router had not acted on that batch yet. */
  read(): readonly DurableWrite[] {
    return (readText(this.#file) ?? "").split("\n").flatMap((line) => {
      const batch = v.safeParse(Batch, jsonIn(Buffer.from(line)));
      if (!batch.success) return [];
      return batch.output.map(([key, text]) => ({
        key,
        value: text === null ? undefined : Buffer.from(text, "base64"),
      }));
    });
  }

  append(writes: readonly DurableWrite[]): boolean {
    const batch = writes.map(({ key, value }) => [key, value ? Buffer.from(value).toString("base64") : null]);
    // The line break comes first, so that it also ends the remains of a failed append.
    const line = `\n${JSON.stringify(batch)}`;
    if (this.#bytes + line.length > journalBytesMax) return false;
    try {
      appendFileSync(this.#file, line, { mode: 0o600 });
    } catch {
      ignoreError("unjournaled-write-is-stored-at-once");
      return false;
    }
    this.#bytes += line.length;
    return true;
  }

  clear(): void {
    rmSync(this.#file, { force: true });
    this.#bytes = 0;
  }
}
