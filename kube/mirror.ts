/**
 * A cache of the objects of one kind, by name, which a watch keeps current. Most updates change none of the cached
 * fields, and are not passed on to the listeners.
 */
import { isSameJson } from "../base/json/values.ts";
import type { CollectionListener } from "./collection.ts";

export interface NamedObject<Kept> {
  /** A name that is unique within the kind: `shop/web-1`, or just `shop` for an object without a namespace. */
  readonly name: string;
  /** The fields to cache. If undefined, the object is treated as absent. */
  readonly object: Kept | undefined;
}

export class Mirror<Kept, Given = NamedObject<Kept>> implements CollectionListener<Given> {
  /** Whether the first complete list of the objects has arrived. */
  isKnown = false;
  readonly #named: (given: Given) => NamedObject<Kept>;
  readonly #byName = new Map<string, Kept>();
  readonly #listeners: ((names: readonly string[]) => void)[] = [];

  constructor(named = (given: Given) => given as NamedObject<Kept>) {
    this.#named = named;
  }

  /** `noted` is called after each list, and when an object was added, changed or removed. */
  onChange(noted: (names: readonly string[]) => void): void {
    this.#listeners.push(noted);
  }

  replace(listed: readonly Given[]): void {
    const all = listed.map((given) => this.#named(given));
    const gone = new Set(this.#byName.keys()).difference(new Set(all.map(({ name }) => name)));
    const changed = [...Array.from(gone, (name) => ({ name, object: undefined })), ...all].filter(this.#put);
    this.isKnown = true;
    for (const noted of this.#listeners) noted(changed.map(({ name }) => name));
  }

  set(given: Given): void {
    this.#change(this.#named(given));
  }

  remove(given: Given): void {
    this.#change({ name: this.#named(given).name, object: undefined });
  }

  get(name: string): Kept | undefined {
    return this.#byName.get(name);
  }

  all(): readonly Kept[] {
    return [...this.#byName.values()];
  }

  #change(entry: NamedObject<Kept>): void {
    if (this.#put(entry)) for (const noted of this.#listeners) noted([entry.name]);
  }

  /** Stores or deletes the object, and returns whether that changed the cache. */
  readonly #put = ({ name, object }: NamedObject<Kept>): boolean => {
    if (isSameJson(object, this.#byName.get(name))) return false;
    if (object === undefined) this.#byName.delete(name);
    else this.#byName.set(name, object);
    return true;
  };
}
