/**
 * Keeps a copy of the shared values (the mesh-wide settings that gossip replicates) under /run, which has the lifetime
 * of the containers and is in no backup. Without the copy, a store that is restored from a backup would bring back
 * older policies and labels. A host that is offline cannot fetch the newer ones, so its running containers would lose
 * their protection (decision 0110).
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { valuesDomain } from "../../gossip/shared-values.ts";

export type Writable = DurableState & { write(writes: readonly DurableWrite[]): void };

const freeBytesMin = 32 << 20;
const prefix = `${valuesDomain.kind}/`;

/**
 * Copies records in both directions, so that `store` and `copies` each get those that only the other has. Call it
 * before the core reads the store. If that leaves two versions of a value in the store, the core takes the newer.
 */
export function exchangeValues(store: Writable, copies: Writable): void {
  const lackedBy = (target: DurableState, source: DurableState): readonly DurableWrite[] => {
    const known = new Set(target.keys(prefix));
    return source.keys(prefix).flatMap((key) => (known.has(key) ? [] : { key, value: source.get(key), mayWait: true }));
  };
  store.write(lackedBy(store, copies));
  copyValues(lackedBy(copies, store), copies);
}

/** Applies those of the core's writes that concern shared values to the copies. Call it with every batch of writes. */
export function copyValues(writes: readonly DurableWrite[], copies: Writable): void {
  try {
    copies.write(writes.filter(({ key }) => key.startsWith(prefix)));
  } catch {
    // Nothing is lost: the store has the values, and the next launch copies them.
    ignoreError("value-copy-is-retried");
  }
}

/**
 * Returns a store that keeps each record in a file of `directory`. Any member can write values, so a write fails rather
 * than leave less than `freeBytesMin` for the endpoint table and other users of the file system.
 */
export function valueFilesIn(directory: string): Writable {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const fileOf = (key: string) => `${directory}/${encodeURIComponent(key)}`;
  return {
    keys: () => readdirSync(directory).map(decodeURIComponent),
    get: (key) => readFileSync(fileOf(key)),
    write(writes) {
      for (const { key, value } of writes) {
        if (value === undefined) rmSync(fileOf(key), { force: true });
        else {
          const { bavail, bsize } = statfsSync(directory);
          if (bavail * bsize < freeBytesMin) throw new Error(`not enough free space in ${directory}`);
          writeFileSync(`${directory}.new`, value);
          renameSync(`${directory}.new`, fileOf(key));
        }
      }
    },
  };
}
