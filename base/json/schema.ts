/**
 * The building blocks of all schemas for JSON: API requests, policies, the mesh file, and what Docker, podman and CNI runtimes
 * send. `read.ts` applies a schema, and says how its messages are worded.
 *
 * For JSON that others wrote, use `fieldsOf` and `mapOf` in place of Valibot's `object` and `record`. `object` accepts
 * a list as if it were an empty object, and `record` drops the key `constructor`. Either mistake could leave a label
 * selector empty, and an empty selector selects everything.
 */
import * as v from "valibot";
import { mustBe } from "./read.ts";
import { type Fields, isFields, shown } from "./values.ts";

type Schema<Output = unknown> = v.GenericSchema<unknown, Output>;

/** A JSON object with any content. */
export const anyObject = v.custom<Fields>(isFields, "an object") as Schema<Fields>;

/**
 * An object with these fields. Other fields are dropped. A field that is null counts as absent, because programs in Go
 * write null for a value that is not set (nil).
 */
export function fieldsOf<const Entries extends v.ObjectEntries>(entries: Entries) {
  const known = (given: Fields): unknown =>
    Object.fromEntries(Object.keys(entries).map((name) => [name, given[name] ?? undefined]));
  return v.pipe(anyObject, v.transform(known), v.object(entries));
}

/** Works like `fieldsOf`, but keeps other fields unchecked. For documents that weave passes on. */
export function atLeastFieldsOf<const Entries extends v.ObjectEntries>(entries: Entries) {
  const present = (given: Fields): unknown =>
    Object.fromEntries(Object.entries(given).filter(([, value]) => value !== null));
  return v.pipe(anyObject, v.transform(present), v.looseObject(entries));
}

/** Works like `fieldsOf`, but any other field is an error. For documents in which a misspelt field would change the meaning. */
export function onlyFieldsOf<const Entries extends v.ObjectEntries>(entries: Entries) {
  const others = (given: unknown) => Object.keys(given as Fields).filter((name) => !Object.hasOwn(entries, name));
  const hasNoOthers = v.check(
    (given: unknown) => others(given).length === 0,
    ({ input }) => `unknown field ${shown(others(input)[0])}`,
  );
  return v.pipe(anyObject as Schema, hasNoOthers, fieldsOf(entries));
}

/** An optional value. `empty` counts as absent too, because Go writes it for a field that is not set. */
export function unless<Output>(empty: "" | 0, schema: Schema<Output>) {
  const given = (value: unknown): unknown => (value === empty || value === null ? undefined : value);
  return v.optional(v.pipe(v.unknown(), v.transform(given), v.optional(schema)));
}

/** A string that a program in Go wrote. The output is undefined if the field is absent, null or empty. */
export const optionalText = unless("", v.string());

/** An object with any content. The output is an empty object if the field is absent. */
export const optionalObject = v.optional(anyObject, {});

/** A list of at most `lengthMax` items, in a form that the generators of OpenAPI and JSON Schema can describe. */
export function listOf<const Item extends v.GenericSchema>(item: Item, lengthMax: number) {
  return v.pipe(v.array(item), v.maxLength(lengthMax));
}

/** A list that is empty if the field is absent. Without `lengthMax`, only the size of the whole document bounds the list. */
export function optionalListOf<Item>(item: Schema<Item>, lengthMax = Number.POSITIVE_INFINITY) {
  // The length is checked first, because a small document can hold a great many items that are costly to check.
  const items = v.pipe(listOf(v.unknown(), lengthMax), v.array(item));
  return v.optional(items as Schema<readonly Item[]>, []);
}

/** An object whose keys the author chooses, such as labels. */
export function mapOf<Value>(key: Schema<string>, value: Schema<Value>): Schema<Readonly<Record<string, Value>>> {
  const toMap = v.transform((given: Fields): unknown => new Map(Object.entries(given)));
  const toObject = v.transform((map: Map<string, Value>) => Object.fromEntries(map));
  return v.pipe(anyObject, toMap, v.map(key, value), toObject);
}

/** Accepts the same as `mapOf(v.string(), v.string())`, in one step, which the generator of `openapi.yaml` can describe. */
export const textMap = v.custom<Record<string, string>>(
  (given) => isFields(given) && Object.values(given).every((value) => typeof value === "string"),
  "an object whose values are strings",
);

/**
 * A string whose output is the result of `parse`, which returns undefined for an invalid string.
 * @param wanted completes "must be ...": "an IPv4 address"
 */
export function parsed<Output>(
  parse: (text: string) => Output | undefined,
  wanted: string,
): v.GenericSchema<string, Output> {
  const parseOrFail = v.rawTransform<string, Output>(
    ({ dataset, addIssue, NEVER }) => parse(dataset.value) ?? addIssue({ message: wanted }) ?? NEVER,
  );
  return v.pipe(v.string(wanted), parseOrFail);
}

/** A string that `isValid` accepts. `wanted` completes "must be ...". */
export function textThat(isValid: (text: string) => boolean, wanted: string): v.GenericSchema<string> {
  const check = v.check(isValid, ({ input }) => mustBe(wanted, input));
  return v.pipe(v.string(wanted), check);
}

export function oneOf<const Word extends string>(...words: readonly Word[]): Schema<Word> {
  return v.picklist(words, `one of ${words.join(", ")}`);
}

/** An integer from `least` to `most`, both included. */
export function wholeNumber(least: number, most: number) {
  const range = `a whole number from ${least} to ${most}`;
  return v.pipe(v.number(range), v.integer(range), v.minValue(least, range), v.maxValue(most, range));
}
