/**
 * Keeps a copy of the shared values under /run, which has the lifetime of the containers and is in no backup. Otherwise a restored store
 * would bring back older policies and labels, and a host that is offline would open its running containers (decision 0110).
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { ignoreError } from "../base/ignored-errors.ts";
import type { DurableState, DurableWrite } from "../base/machine.ts";
import { valuesDomain } from "../gossip/shared-values.ts";

export type Writable = DurableState & { write(writes: readonly DurableWrite[]): void };

const freeBytesMin = 32 << 20;
const prefix = `${valuesDomain.kind}/`;

/** Call it before the core reads the store. Each side gets the records that it lacks; of two versions the core takes the newer. */
export function exchangeValues(store: Writable, copies: Writable): void {
  const lackedBy = (one: DurableState, other: DurableState): readonly DurableWrite[] => {
    const known = new Set(one.keys(prefix));
    return other.keys(prefix).flatMap((key) => (known.has(key) ? [] : { key, value: other.get(key), mayWait: true }));
  };
  store.write(lackedBy(store, copies));
  copyValues(lackedBy(copies, store), copies);
}

/** Call it with all writes of the core. */
export function copyValues(writes: readonly DurableWrite[], copies: Writable): void {
  try {
    copies.write(writes.filter(({ key }) => key.startsWith(prefix)));
  } catch {
    // The store has them, and the next launch copies them.
    ignoreError("value-copy-is-retried");
  }
}

/** A file for each record. Any member can write values, so they leave `freeBytesMin` to the endpoint table and to others. */
export function valueFilesIn(folder: string): Writable {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const fileOf = (key: string) => `${folder}/${encodeURIComponent(key)}`;
  return {
    keys: () => readdirSync(folder).map(decodeURIComponent),
    get: (key) => readFileSync(fileOf(key)),
    write(writes) {
      for (const { key, value } of writes) {
        if (value === undefined) rmSync(fileOf(key), { force: true });
        else {
          const { bavail, bsize } = statfsSync(folder);
          if (bavail * bsize < freeBytesMin) throw new Error(`${folder} is too full`);
          writeFileSync(`${folder}.new`, value);
          renameSync(`${folder}.new`, fileOf(key));
        }
      }
    },
  };
}
