/**
 * Splits long work into slices, between which the event loop runs. The router answers DNS queries on the thread that
 * also decodes the kernel's tables, and traffic or other programs decide how large those are.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

/** The most entries that are processed in one turn of the event loop. Decoding this many takes a few milliseconds. */
export const entriesPerSlice = 256;

/**
 * Passes the items to `visit` in slices of at most `entriesPerSlice`, one call at a time. A short list is visited at
 * once. A lazy iterable is read one slice at a time.
 */
export async function forEachSlice<Item>(
  items: Iterable<Item>,
  visit: (slice: readonly Item[]) => unknown,
): Promise<void> {
  let slice: Item[] = [];
  for (const item of items) {
    if (slice.length === entriesPerSlice) {
      await visit(slice);
      await nextTurn();
      slice = [];
    }
    slice.push(item);
  }
  if (slice.length > 0) await visit(slice);
}

/** Like `Array.prototype.forEach`, in slices. */
export function forEachInSlices<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
  return forEachSlice(items, (slice) => {
    for (const item of slice) visit(item);
  });
}

/** Like `Array.prototype.map`, in slices. */
export async function mapInSlices<Item, Result>(items: Iterable<Item>, map: (item: Item) => Result): Promise<Result[]> {
  const results: Result[] = [];
  await forEachInSlices(items, (item) => results.push(map(item)));
  return results;
}
