/**
 * Schemas for JSON that a person or a program in Go wrote: policies, and the configurations of CNI. A field that is null is absent. An
 * error names the field as kubectl does. The message of a schema completes "must be ...", and that of a `v.check` stands alone.
 *
 * Use these in place of Valibot's `object`, which takes a list for an empty object, and `record`, which drops the key `constructor`.
 * Either would turn a selector into one that selects everything.
 */
import * as v from "valibot";
import { WeaveError } from "./error.ts";
import { type Fields, isFields, mustBe, shown } from "./fields.ts";

type Schema<Output = unknown> = v.GenericSchema<unknown, Output>;

/** `where`: the value's place, such as `spec`. @throws FIELD_INVALID */
export function read<S extends Schema>(schema: S, value: unknown, where = ""): v.InferOutput<S> {
  return readOr(raise, schema, value, where) as v.InferOutput<S>;
}

export type Report = (error: WeaveError) => void;

export function raise(error: WeaveError): never {
  throw error;
}

/** Undefined after `report` got the first error. */
export function readOr<S extends Schema>(report: Report, schema: S, value: unknown, where = "") {
  const result = v.safeParse(schema, value, { abortEarly: true });
  if (result.success) return result.output;
  const [{ path = [], kind, message, input }] = result.issues;
  const steps = path.map(({ type, key, origin }) => {
    if (type === "map") return origin === "key" ? "" : `[${shown(key)}]`;
    return type === "array" ? `[${key}]` : `.${String(key)}`;
  });
  const field = (where + steps.join("")).replace(/^\./, "") || "the object";
  report(fieldError(field, kind === "validation" ? message : mustBe(message, input)));
  return undefined;
}

export function fieldError(key: string, what: string): WeaveError {
  return new WeaveError("FIELD_INVALID", `${key}: ${what}`, { key });
}

export const anyObject = v.custom<Fields>(isFields, "an object") as Schema<Fields>;

/** Other fields are left out. */
export function fieldsOf<const Entries extends v.ObjectEntries>(entries: Entries) {
  const known = (given: Fields): unknown =>
    Object.fromEntries(Object.keys(entries).map((name) => [name, given[name] ?? undefined]));
  return v.pipe(anyObject, v.transform(known), v.object(entries));
}

/** Other fields stay as they are. */
export function atLeastFieldsOf<const Entries extends v.ObjectEntries>(entries: Entries) {
  const present = (given: Fields): unknown =>
    Object.fromEntries(Object.entries(given).filter(([, value]) => value !== null));
  return v.pipe(anyObject, v.transform(present), v.looseObject(entries, "given"));
}

/** Another field is an error. */
export function onlyFieldsOf<const Entries extends v.ObjectEntries>(entries: Entries) {
  const others = (given: unknown) => Object.keys(given as Fields).filter((name) => !Object.hasOwn(entries, name));
  const hasNoOthers = v.check(
    (given: unknown) => others(given).length === 0,
    ({ input }) => `unknown field ${shown(others(input)[0])}`,
  );
  return v.pipe(anyObject as Schema, hasNoOthers, fieldsOf(entries));
}

/** Optional. `empty` is absent too, because Go writes it for a field that is not set. */
export function unless<Output>(empty: "" | 0, schema: Schema<Output>) {
  const given = (value: unknown): unknown => (value === empty || value === null ? undefined : value);
  return v.optional(v.pipe(v.unknown(), v.transform(given), v.optional(schema)));
}

/** Absent is empty. Without `lengthMax` only the size of the whole request or shared value bounds the list. */
export function listOf<Item>(item: Schema<Item>, lengthMax = Number.POSITIVE_INFINITY) {
  const tooLong = ({ received }: v.BaseIssue<unknown>) => `has ${received} items, of which ${lengthMax} are allowed`;
  const items = v.pipe(v.array(v.unknown(), "a list"), v.maxLength(lengthMax, tooLong), v.array(item));
  return v.optional(items as Schema<readonly Item[]>, []);
}

export function mapOf<Value>(key: Schema<string>, value: Schema<Value>): Schema<Readonly<Record<string, Value>>> {
  const toMap = v.transform((given: Fields): unknown => new Map(Object.entries(given)));
  const toObject = v.transform((map: Map<string, Value>) => Object.fromEntries(map));
  return v.pipe(anyObject, toMap, v.map(key, value), toObject);
}

/** A text as `parse` returns it. Undefined from `parse` is an error. */
export function parsed<Output>(parse: (text: string) => Output | undefined, wanted: string): Schema<Output> {
  const parseOrFail = v.rawTransform<string, Output>(
    ({ dataset, addIssue, NEVER }) => parse(dataset.value) ?? addIssue({ message: wanted }) ?? NEVER,
  );
  return v.pipe(v.string(wanted), parseOrFail);
}

export function textThat(isValid: (text: string) => boolean, wanted: string): Schema<string> {
  return parsed((text) => (isValid(text) ? text : undefined), wanted);
}

export function oneOf<const Word extends string>(...words: readonly Word[]): Schema<Word> {
  return v.picklist(words, `one of ${words.join(", ")}`);
}

/** Both ends are included. */
export function numberFrom(least: number, most: number): Schema<number> {
  const isRight = (value: unknown) => Number.isInteger(value) && Number(value) >= least && Number(value) <= most;
  return v.custom<number>(isRight, `a number from ${least} to ${most}`);
}
