/** Generates shared values from their schemas, so that a new kind or field is sent without a change here. */
import * as v from "valibot";
import { formatCidr, formatIpv4 } from "../../../base/address.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import type { sharedValueKinds } from "../../../router/core/shared-values.ts";
import { between, chance, pick } from "../draw.ts";
import type { Knowledge } from "./knowledge.ts";

export type ValueKind = (typeof sharedValueKinds)[number];

/** The properties by which valibot's schemas describe themselves. */
interface Schema extends v.GenericSchema {
  readonly entries?: Readonly<Record<string, Schema>>;
  readonly wrapped?: Schema;
  readonly item?: Schema;
  readonly options?: readonly unknown[];
  readonly pipe?: readonly { readonly metadata?: { readonly item?: Schema } }[];
}

/** A length that the lists inside an item may have. */
const innerLength = 256;

/** Returns the schema of a list's items. `validItems` keeps it in its metadata. */
function itemOf(schema: Schema): Schema | undefined {
  return schema.pipe?.find(({ metadata }) => metadata?.item)?.metadata?.item ?? schema.item;
}

/** Returns the fields of a value, or of its items, that hold lists. */
export function listFieldsOf({ declaration: { schema } }: ValueKind): readonly string[] {
  const { entries = {} }: Schema = itemOf(schema) ?? schema;
  return Object.entries(entries).flatMap(([name, field]) => (itemOf(field.wrapped ?? field) ? name : []));
}

export class Values {
  readonly #known: Knowledge;
  /** Candidates for any field. Those that the attacker's terms allow come first. */
  readonly #words: readonly unknown[];
  readonly #accepted = new Map<Schema, readonly unknown[]>();
  #serial = 0;

  constructor(known: Knowledge) {
    const { granted, target, addresses, names, underlay, victims, ownAddress, range } = known;
    this.#known = known;
    this.#words = [
      [granted.name, granted.number, formatCidr(granted.subnet), formatIpv4(ownAddress), false, true],
      [target.name, target.number, formatCidr(target.subnet), formatCidr(range), "192.168.1.0/24"],
      [0, 1, 65_535, Number.MAX_SAFE_INTEGER, "default", "00000000", "0000000000000000", "239.1.1.1"],
      [{ app: "db" }, { podSelector: {} }, {}, "*.weave.internal", "cluster.local"],
      addresses.map(formatIpv4),
      victims.flatMap(({ key, id }) => [key, id]),
      names,
      underlay,
    ].flat();
  }

  /** Returns a small value that refers to the victims. @throws if the kind's schema accepts no attempt */
  hostile(kind: ValueKind): Uint8Array {
    for (let attempt = 0; attempt < 100; attempt++) {
      const bytes = utf8Encode(JSON.stringify(this.#draw(kind.declaration.schema)));
      if (kind.read(bytes) !== undefined) return bytes;
    }
    throw new Error(`cannot generate a valid ${kind.declaration.name}`);
  }

  /** Returns a value of up to about `bytes`, in which the list `field` has many different items and the rest is plain. */
  large({ declaration: { schema } }: ValueKind, field: string | undefined, bytes: number): Uint8Array {
    const item = itemOf(schema);
    if (item === undefined) return utf8Encode(JSON.stringify(this.#plain(schema, field)));
    const texts: string[] = [];
    for (let length = 0; length < bytes; length += texts.at(-1)?.length ?? 0)
      texts.push(JSON.stringify(this.#plain(item, field, field === undefined)));
    return utf8Encode(`[${texts.join()}]`);
  }

  #draw(schema: Schema): unknown {
    const { random } = this.#known;
    const item = itemOf(schema);
    if (schema.wrapped) return chance(random, 0.5) ? this.#draw(schema.wrapped) : undefined;
    if (item) return Array.from({ length: between(random, 0, 3) }, () => this.#draw(item));
    if (schema.entries)
      return Object.fromEntries(Object.entries(schema.entries).map(([name, field]) => [name, this.#draw(field)]));
    const words = this.#wordsFor(schema);
    return chance(random, 0.5) ? words[0] : pick(random, words);
  }

  #plain(schema: Schema, longField?: string, isUnique = false): unknown {
    if (schema.type === "optional") return undefined;
    if (itemOf(schema)) return [];
    if (!schema.entries) return (isUnique ? this.#unique(schema) : undefined) ?? this.#wordsFor(schema)[0];
    const fields = Object.entries(schema.entries).map(([name, field]) => {
      const item = name === longField && itemOf(field.wrapped ?? field);
      if (!item) return [name, this.#plain(field, undefined, isUnique)];
      return [name, Array.from({ length: innerLength }, () => this.#plain(item, undefined, true))];
    });
    return Object.fromEntries(fields);
  }

  #unique(schema: Schema): string | undefined {
    const serial = this.#serial++;
    const hex = serial.toString(16).padStart(8, "0");
    const address = formatIpv4(this.#known.ownAddress + serial);
    return [`n${serial}.weave.internal`, address, `02:00${hex.replace(/../g, ":$&")}`, hex].find((text) =>
      v.is(schema, text),
    );
  }

  #wordsFor(schema: Schema): readonly unknown[] {
    const words =
      this.#accepted.get(schema) ?? [...(schema.options ?? []), ...this.#words].filter((word) => v.is(schema, word));
    if (words.length === 0) throw new Error(`no word of values.ts fits the schema ${JSON.stringify(schema)}`);
    this.#accepted.set(schema, words);
    return words;
  }
}
