/** The objects of a kind by name, as a watch reports them. Most updates change nothing that is kept, and end here. */
import type { Listener } from "./collection.ts";

export interface Named<Kept> {
  /** Unique among its kind: `shop/web-1`, or a namespace's own. */
  readonly name: string;
  /** Undefined: it counts as absent. */
  readonly object: Kept | undefined;
}

export class Mirror<Kept, Given = Named<Kept>> implements Listener<Given> {
  /** The objects were listed. */
  isKnown = false;
  readonly #named: (given: Given) => Named<Kept>;
  readonly #byName = new Map<string, Kept>();
  readonly #listeners: ((names: readonly string[]) => void)[] = [];

  constructor(named = (given: Given) => given as Named<Kept>) {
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

  #change(one: Named<Kept>): void {
    if (this.#put(one)) for (const noted of this.#listeners) noted([one.name]);
  }

  /** False: it is no change. Comparing JSON is enough, because the API server always writes the same object the same way. */
  readonly #put = ({ name, object }: Named<Kept>): boolean => {
    if (JSON.stringify(object) === JSON.stringify(this.#byName.get(name))) return false;
    if (object === undefined) this.#byName.delete(name);
    else this.#byName.set(name, object);
    return true;
  };
}
