/** Functions that compare, interleave, shorten, search and extend lists. */

/** Whether both lists have equal items in the same order. By default, items are compared with `===`. */
export function areSameItems<T>(a: readonly T[], b: readonly T[], areSame = (x: T, y: T) => x === y): boolean {
  return a.length === b.length && a.every((item, at) => areSame(item, b[at] as T));
}

/** Interleaves the items by group: returns the first item of each group, then the second of each, and so on. */
export function roundRobin<T>(items: Iterable<T>, groupOf: (item: T) => unknown): readonly T[] {
  const counts = new Map<unknown, number>();
  const rounds: T[][] = [];
  for (const item of items) {
    const group = groupOf(item);
    const round = counts.get(group) ?? 0;
    counts.set(group, round + 1);
    rounds[round] ??= [];
    rounds[round].push(item);
  }
  return rounds.flat();
}

/**
 * Joins at most `shownMax` names, and says how many were left out.
 * @example abridged(["a", "b", "c"], 2) // "a, b and 1 more"
 */
export function abridged(names: readonly string[], shownMax: number, separator = ", "): string {
  const more = names.length > shownMax ? ` and ${names.length - shownMax} more` : "";
  return names.slice(0, shownMax).join(separator) + more;
}

/**
 * Shortens a list to `shownMax` lines, and adds a line that says how many were left out.
 * @example abridgedLines(["a", "b", "c"], 1, "warnings") // ["a", "and 2 more warnings"]
 */
export function abridgedLines(lines: readonly string[], shownMax: number, what: string): readonly string[] {
  // If only one line is over the limit, show it: the note "and 1 more" would take a line too.
  return lines.length > shownMax + 1
    ? [...lines.slice(0, shownMax), `and ${lines.length - shownMax} more ${what}`]
    : lines;
}

/**
 * Returns the index of the first item for which `isBefore` is false, by binary search.
 * All items for which it is true must come first in the list.
 */
export function partitionPoint<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Orders strings by code unit, or integers by value, for `sort`. Unlike `localeCompare`, it is the same on every host. */
export function compare<Value extends string | bigint>(a: Value, b: Value): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Appends the items to `list`. Unlike `list.push(...items)`, it does not overflow the stack if they are many. */
export function pushAll<T>(list: T[], items: Iterable<NoInfer<T>>): void {
  for (const item of items) list.push(item);
}

const argumentsAtOnce = 8_192;

/** Replaces `count` items of `list` from index `start`, as `splice` does, but accepts any number of new items. */
export function replaceRange<T>(list: T[], start: number, count: number, items: readonly NoInfer<T>[]): void {
  list.splice(start, count);
  for (let at = 0; at < items.length; at += argumentsAtOnce)
    // biome-ignore lint/plugin: `argumentsAtOnce` limits the length.
    list.splice(start + at, 0, ...items.slice(at, at + argumentsAtOnce));
}

/** Returns the largest of any number of values, and at least `floor`. */
export function maxOf(values: Iterable<number>, floor = Number.NEGATIVE_INFINITY): number {
  let max = floor;
  for (const value of values) max = Math.max(max, value);
  return max;
}

/** Returns the smallest of any number of values, and at most `ceiling`. */
export function minOf(values: Iterable<number>, ceiling = Number.POSITIVE_INFINITY): number {
  let min = ceiling;
  for (const value of values) min = Math.min(min, value);
  return min;
}
