/** Helpers for maps that limit their size. */
import type { Millis } from "./time.ts";

/** Sets the entry as the map's newest, and evicts the oldest entry if there are more than `sizeMax`. */
export function setLatest<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, sizeMax: number): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > sizeMax) map.delete(map.keys().next().value as Key);
}

/** A map of the newest `sizeMax` entries, ordered from old to new. An entry expires `keepMs` after it was last set. */
export class RecentMap<Key, Value> {
  readonly #sizeMax: number;
  readonly #keepMs: Millis;
  readonly #entries = new Map<Key, { readonly value: Value; readonly at: Millis }>();

  constructor(sizeMax: number, keepMs: Millis) {
    this.#sizeMax = sizeMax;
    this.#keepMs = keepMs;
  }

  set(now: Millis, key: Key, value: Value): void {
    setLatest(this.#entries, key, { value, at: now }, this.#sizeMax);
  }

  /** Removes the entry and returns its value. Returns undefined if the entry is absent or has expired. */
  take(now: Millis, key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    this.#entries.delete(key);
    return entry && now - entry.at <= this.#keepMs ? entry.value : undefined;
  }

  deleteWhere(matches: (key: Key, value: Value) => boolean): void {
    for (const [key, { value }] of this.#entries) if (matches(key, value)) this.#entries.delete(key);
  }

  values(now: Millis): readonly Value[] {
    return [...this.#entries.values()].flatMap(({ value, at }) => (now - at <= this.#keepMs ? [value] : []));
  }
}
