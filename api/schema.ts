/**
 * Schemas of the API, written with Valibot. TypeScript types, the checks of requests and `openapi.yaml` follow from them. The
 * message of a schema completes the sentence "FIELD must be ...".
 */
import * as v from "valibot";
import { parseCidr, parseIpv4 } from "../base/address.ts";
import { type Frozen, isFields } from "../base/fields.ts";
import { parseIp } from "../base/ip.ts";

/** The JSON type that a schema accepts. */
export type Json<S extends v.GenericSchema> = Frozen<v.InferInput<S>>;
/** The type that a handler receives: `Json`, with texts such as addresses parsed. */
export type Parsed<S extends v.GenericSchema> = Frozen<v.InferOutput<S>>;

/** Adds a description for `openapi.yaml`. */
export function about<const S extends v.GenericSchema>(schema: S, description: string) {
  return v.pipe(schema, v.description(description));
}

/** The answer of a request that returns nothing. */
export const done = v.object({ done: v.literal(true) });

/** In the answer of each request that declares something (decision 0135). */
export const changed = about(v.boolean(), "False: it was already so.");
export const ChangeView = v.object({ changed });

export function withChanged<const Entries extends v.ObjectEntries>({ entries }: { readonly entries: Entries }) {
  return v.object({ ...entries, changed });
}

export const integer = v.pipe(v.number(), v.integer());

const listLengthMax = 1_000;
const wordLengthMax = 4_096;

const text = `a string of 1 to ${wordLengthMax} characters`;
/** A text in a request. */
export const word = v.pipe(v.string(text), v.minLength(1, text), v.maxLength(wordLengthMax, text));

/** A list in a request. */
export function listOf<const S extends v.GenericSchema>(item: S) {
  const list = `a list of at most ${listLengthMax} items`;
  return v.pipe(v.array(item, list), v.maxLength(listLengthMax, list));
}

/** Valibot's `record` would drop the labels `constructor` and `prototype`, and a rule that denies by them would miss. */
export const labels = v.custom<Record<string, string>>(
  (given) => isFields(given) && Object.values(given).every((value) => typeof value === "string"),
  "an object whose values are strings",
);

export function wholeNumber(least: number, most: number) {
  const range = `a whole number from ${least} to ${most}`;
  return v.pipe(v.number(range), v.integer(range), v.minValue(least, range), v.maxValue(most, range));
}

export const subnet = parsed(parseCidr, "a subnet, such as 10.2.1.0/24");
export const ipv4 = parsed(parseIpv4, "an IPv4 address, such as 10.2.1.3");
export const ip = parsed<string>(parseIp, "an IPv4 or IPv6 address");

function parsed<T>(parse: (text: string) => T | undefined, wanted: string) {
  return v.pipe(
    word,
    v.rawTransform(({ dataset, addIssue, NEVER }): T => {
      const value = parse(dataset.value);
      if (value !== undefined) return value;
      addIssue({ message: wanted });
      return NEVER;
    }),
  );
}
