/**
 * The fields that many routes of the API share, built from `base/json/schema.ts`. The TypeScript types, the checks of requests
 * and `openapi.yaml` are all derived from the API's schemas.
 */
import * as v from "valibot";
import { parseCidr, parseIpv4 } from "../base/address.ts";
import { parseIp } from "../base/ip.ts";
import { listOf, parsed, textMap } from "../base/json/schema.ts";
import type { Frozen } from "../base/json/values.ts";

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

/**
 * The field `changed` in the answer to an idempotent request. It is false if the requested state existed already
 * (docs/design/router.md#idempotent-commands).
 */
export const changed = about(v.boolean(), "False if nothing needed to change.");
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
export function requestListOf<const S extends v.GenericSchema>(item: S) {
  return listOf(item, listLengthMax);
}

/** Labels by key. */
export const labels = textMap;

export const subnet = parsedWord(parseCidr, "a subnet, such as 10.2.1.0/24");
export const ipv4 = parsedWord(parseIpv4, "an IPv4 address, such as 10.2.1.3");
export const ip = parsedWord<string>(parseIp, "an IPv4 or IPv6 address");

/** A `word` that `parse` accepts. The length is checked first, so that no parser gets a long text. */
function parsedWord<Output>(parse: (text: string) => Output | undefined, wanted: string) {
  return v.pipe(word, parsed(parse, wanted));
}
