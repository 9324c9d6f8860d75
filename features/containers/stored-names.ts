/**
 * Names that users gave to addresses without a container: by `weave dns add`, and by `weave expose --name`. They are in
 * the store.
 */
import * as v from "valibot";
import { utf8Encode } from "../../base/bytes.ts";
import { jsonIn } from "../../base/json/values.ts";
import type { FeatureContext } from "../feature.ts";
import { type RowName, RowNameSchema } from "./endpoint-row.ts";
import { entryOfGiven, type RecordEntry } from "./record-entry.ts";

const keyPrefix = "names/";
const keyOf = (owner: string, { name, given }: RowName) => `${keyPrefix}${owner}/${given?.network}/${name}`;

export class StoredNames {
  readonly #store: FeatureContext["store"];
  /** The names with their record entries, keyed as in the store. */
  readonly #names = new Map<string, { readonly name: RowName; readonly entry: RecordEntry }>();

  constructor(store: FeatureContext["store"]) {
    this.#store = store;
    for (const key of store.keys(keyPrefix)) {
      const { success, output } = v.safeParse(RowNameSchema, jsonIn(store.get(key)));
      if (success) this.#set(key.split("/")[1] ?? "", output);
    }
  }

  entries(): readonly RecordEntry[] {
    return Array.from(this.#names.values(), ({ entry }) => entry);
  }

  of(owner: string): readonly RowName[] {
    return [...this.#names.values()].flatMap(({ name, entry }) => (entry.id === owner ? name : []));
  }

  /**
   * Replaces the owner's names. A name object that `of` returned counts as unchanged, and is not written again.
   * @throws STORE_FULL
   */
  replace(owner: string, names: readonly RowName[]): void {
    const before = new Set(this.of(owner));
    const after = new Set(names);
    const removed = Array.from(before.difference(after), (name) => keyOf(owner, name));
    const added = [...after.difference(before)];
    this.#store.write([
      ...removed.map((key) => ({ key, value: undefined })),
      ...added.map((name) => ({ key: keyOf(owner, name), value: utf8Encode(JSON.stringify(name)) })),
    ]);
    for (const key of removed) this.#names.delete(key);
    for (const name of added) this.#set(owner, name);
  }

  #set(owner: string, name: RowName): void {
    const entry = entryOfGiven(owner, name);
    if (entry !== undefined) this.#names.set(keyOf(owner, name), { name, entry });
  }
}
