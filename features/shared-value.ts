/**
 * Declares a kind of shared value (`gossip/shared-values.ts`): its names, its schema, and what a confined host may
 * write. Values are JSON. Any member may have written one, so the schema must set limits; its output has only known
 * fields. Pure.
 */

import * as v from "valibot";
import { bytesEqual, utf8Encode } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { derived, type Input, Revision } from "../base/input.ts";
import { jsonIn } from "../base/json/values.ts";
import type { RestrictionKind } from "../base/restriction-kinds.ts";
import type { NameAndValue, SharedValuesView } from "../gossip/shared-values.ts";
import type { GrantedNetwork } from "../mesh/members/terms.ts";
import { type Scope, unwrapContent } from "./requirement.ts";

interface Declaration<Name, Value> {
  /**
   * The pattern of the values' names. `KEY` stands for a host's key. As the last part, `NUMBER` stands for digits and
   * `NAME` for any text. A name that begins with `KEY` can be written only by that host. All other names can be written
   * only by admins.
   */
  readonly name: Name;
  readonly schema: v.GenericSchema<unknown, Value>;
  /**
   * Converts the value to JSON, as the inverse of the schema. It is needed only if the two differ. Returning undefined
   * withdraws the value.
   */
  toJson?(value: NoInfer<Value>): unknown;
  /**
   * Whether a host that is confined to `networks` may share the value (mesh/members/README.md#terms-of-membership).
   * Without this function, a confined host may not share it.
   */
  isWithin?(value: NoInfer<Value>, networks: readonly GrantedNetwork[]): boolean;
  /**
   * Returns how many items readers index when `before` becomes `after`, beside the author's `others` of this kind. The
   * author pays for them (gossip/README.md#budgets). It is needed only if they can far outnumber the JSON elements.
   */
  itemsOf?(
    after: NoInfer<Value> | undefined,
    before: NoInfer<Value> | undefined,
    others: readonly NoInfer<Value>[],
  ): number;
  /**
   * Set this for a value that changes often and restricts nothing. Other hosts then write it to disk up to 30 s late
   * (docs/design/router.md#delayed-writes).
   */
  readonly isCache?: true;
  /** Set this if writing or withdrawing the value can restrict access. Admins then check that hosts enforce it. */
  readonly restricts?: RestrictionKind;
  /**
   * Validates a value that restricts access, by processing it as its readers will. If this throws, the value is not
   * stored. If it returns a fault, the value is stored, and this host blocks the traffic in the fault's scope.
   */
  check?(name: string, value: Uint8Array): Fault | undefined;
}

/** Why a value cannot be enforced as it was written, and the traffic that it could affect. */
export interface Fault {
  readonly reason: string;
  readonly scope: Scope;
}

/** The variable parts of a name. */
type KeyOf<Name> = (Name extends `${string}KEY${string}` ? { readonly host: PeerKey } : unknown) &
  (Name extends `${string}/${"NUMBER" | "NAME"}` ? { readonly id: string } : unknown);

export interface SharingDeps {
  readonly values: SharedValuesView;
  /** Calls `changed` with the names of the values that hosts have changed or withdrawn. */
  readonly watchValues: (changed: (names: ReadonlySet<string>) => void) => void;
  /**
   * Shares a value with all hosts, or withdraws it. Resolves when it is durable.
   * @throws NOT_AN_ADMIN, SHARED_VALUES_FULL
   */
  readonly share: (name: string, value: Uint8Array | undefined) => Promise<unknown>;
}

export class SharedValue<const Name extends string, Value> {
  readonly declaration: Declaration<Name, Value>;
  readonly #pattern: RegExp;
  readonly #read = new WeakMap<Uint8Array, Value | undefined>();
  readonly #maps = new WeakMap<SharingDeps["watchValues"], SharedValueMap<Name, Value>>();

  constructor(declaration: Declaration<Name, Value>) {
    this.declaration = declaration;
    const pattern = declaration.name.replace("KEY", "(?<host>[0-9a-f]{64})").replace("NUMBER", "(?<id>\\d+)");
    this.#pattern = new RegExp(`^${pattern.replace("NAME", "(?<id>.*)")}$`);
  }

  nameOf(key: KeyOf<Name>): string {
    const { host = "", id = "" } = key as { readonly host?: string; readonly id?: string };
    return this.declaration.name.replace(/KEY|NUMBER|NAME/g, (part) => (part === "KEY" ? host : id));
  }

  /** Returns the variable parts of a name, or undefined if the name belongs to another kind of shared value. */
  keyOf(name: string): KeyOf<Name> | undefined {
    return this.#pattern.exec(name)?.groups as KeyOf<Name> | undefined;
  }

  /**
   * Parses a value. Returns undefined if the bytes are absent, need a newer release (`requirement.ts`) or do not fit
   * the schema. Results are cached, so the same buffer gives the same object.
   */
  read(bytes: Uint8Array | undefined): Value | undefined {
    if (bytes === undefined || this.#read.has(bytes)) return bytes && this.#read.get(bytes);
    const { success, output } = v.safeParse(this.declaration.schema, unwrapContent(jsonIn(bytes)), {
      abortEarly: true,
    });
    if (!success) ignoreError("invalid-shared-value-is-left-out");
    this.#read.set(bytes, success ? output : undefined);
    return this.#read.get(bytes);
  }

  /** Returns the declaration's `itemsOf` for a change to the `stored` values of its author. */
  itemsIn(change: NameAndValue, stored: readonly NameAndValue[]): number {
    if (this.declaration.itemsOf === undefined) return 0;
    const before = stored.find(({ name }) => name === change.name);
    const others = stored
      .filter((other) => other !== before && this.#pattern.test(other.name))
      .map(({ value }) => this.read(value))
      .filter((value) => value !== undefined);
    return this.declaration.itemsOf(this.read(change.value), this.read(before?.value), others);
  }

  write(value: Value | undefined): Uint8Array | undefined {
    const json = value !== undefined && this.declaration.toJson ? this.declaration.toJson(value) : value;
    return json === undefined ? undefined : utf8Encode(JSON.stringify(json));
  }

  /** Returns the map through which one router reads and writes the values of this kind. All its features share it. */
  on(deps: SharingDeps): SharedValueMap<Name, Value> {
    return this.#maps.getOrInsertComputed(deps.watchValues, () => new SharedValueMap(this, deps));
  }
}

export class SharedValueMap<Name extends string, Value> {
  readonly #revision = new Revision();
  /** The result of `all`, as an input for a controller. */
  readonly entries: Input<readonly (readonly [KeyOf<Name>, Value])[]> = derived({ revision: this.#revision }, () =>
    this.all(),
  );
  readonly #watchers: ((keys: readonly KeyOf<Name>[]) => void)[] = [];
  readonly #kind: SharedValue<Name, Value>;
  readonly #deps: SharingDeps;
  /** The keys of this kind's values, by name. This index saves scanning the up to 65,536 values of other kinds. */
  readonly #keys = new Map<string, KeyOf<Name>>();

  constructor(kind: SharedValue<Name, Value>, deps: SharingDeps) {
    this.#kind = kind;
    this.#deps = deps;
    this.#index(Array.from(deps.values.all(), ([name]) => name));
    deps.watchValues((names) => {
      const keys = this.#index(names);
      if (keys.length === 0) return;
      this.#revision.advance();
      for (const changed of this.#watchers) changed(keys);
    });
  }

  /** Calls `changed` with the keys of changed and withdrawn values. It is for readers that update incrementally. */
  watch(changed: (keys: readonly KeyOf<Name>[]) => void): void {
    this.#watchers.push(changed);
  }

  /** Updates the index of `all`. Returns the keys of the changed values of this kind. */
  #index(names: Iterable<string>): readonly KeyOf<Name>[] {
    return [...names].flatMap((name) => {
      const key = this.#kind.keyOf(name);
      if (key === undefined) return [];
      if (this.#deps.values.get(name) === undefined) this.#keys.delete(name);
      else this.#keys.set(name, key);
      return [key];
    });
  }

  /** Returns the value, or undefined if it is absent, withdrawn or invalid. */
  get(key: KeyOf<Name>): Value | undefined {
    return this.#kind.read(this.#deps.values.get(this.#kind.nameOf(key)));
  }

  /** Returns the result of `get` for one key, as an input for a controller. */
  at(key: KeyOf<Name>): Input<Value | undefined> {
    return derived({ revision: this.#revision }, () => this.get(key));
  }

  /** Returns the keys of all values, including those that this release cannot read. */
  keys(): readonly KeyOf<Name>[] {
    return [...this.#keys.values()];
  }

  all(): readonly (readonly [KeyOf<Name>, Value])[] {
    return this.keys().flatMap((key) => {
      const value = this.get(key);
      return value === undefined ? [] : [[key, value] as const];
    });
  }

  /** Whether the stored value equals `value`, compared in its encoded form. */
  has(key: KeyOf<Name>, value: Value | undefined): boolean {
    const stored = this.#deps.values.get(this.#kind.nameOf(key));
    const bytes = this.#kind.write(value);
    return stored && bytes ? bytesEqual(stored, bytes) : stored === bytes;
  }

  /**
   * Sends the value to all hosts, also an unchanged one; undefined withdraws it. Resolves when it is durable.
   * @throws as `SharingDeps.share`
   */
  set(key: KeyOf<Name>, value: Value | undefined): Promise<unknown> {
    return this.#deps.share(this.#kind.nameOf(key), this.#kind.write(value));
  }

  /** Like `set`, but returns whether the value differs from the previous one. */
  async change(key: KeyOf<Name>, value: Value | undefined): Promise<boolean> {
    const isSame = this.has(key, value);
    await this.set(key, value);
    return !isSame;
  }

  hasRecord(key: KeyOf<Name>): boolean {
    return hasRecordOf(this.#deps.values, this.#kind.nameOf(key));
  }
}

/**
 * Whether a value with this name exists or still has a tombstone (gossip/tombstones.ts). This tells a repeated removal
 * from a mistyped name. O(values).
 */
export function hasRecordOf(values: SharedValuesView, name: string): boolean {
  return [...values.all()].some(([shared]) => shared === name);
}

/**
 * Returns a schema for a list that keeps its first `lengthMax` items. An invalid item is dropped, and the others stay.
 * If items have the same `identity`, the last one wins. A host that reads the list drops items silently, apart from
 * incrementing a counter. So the host that writes it must refuse or report a list that is too long.
 */
export function validItems<Item>(
  item: v.GenericSchema<unknown, Item>,
  lengthMax: number,
  identity: (item: Item, at: number) => unknown = (_item, at) => at,
): v.GenericSchema<unknown, readonly Item[]> {
  const read = (items: unknown[]) => {
    const results = items.slice(0, lengthMax).map((input) => v.safeParse(item, input, { abortEarly: true }));
    const valid = results.flatMap((result) => (result.success ? [result.output] : []));
    if (valid.length < items.length) ignoreError("invalid-or-surplus-item-is-left-out");
    return [...new Map(valid.map((parsed, at) => [identity(parsed, at), parsed])).values()];
  };
  // The metadata lets test/compatibility.test.ts find the fields of the items.
  return v.pipe(v.array(v.unknown()), v.metadata({ item }), v.transform(read));
}

/** The schema of a boolean that is read as false unless it is exactly `true`. */
export const flag = v.fallback(v.boolean(), false);
