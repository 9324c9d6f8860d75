/**
 * Checks protobuf messages from other hosts with schemas. The result is a new object with known fields and limits, and
 * shares no memory with the input. The decoder gives each absent field the default of its type: 0, false, no text, no
 * bytes or null.
 */
import * as v from "valibot";
import { decodeSafely, plain } from "./bytes.ts";
import { failed, ok, type Result } from "./error.ts";
import { peerKeyOf } from "./host-id.ts";
import { ignoreError } from "./ignored-errors.ts";
import { isPrintable } from "./printable.ts";

/** The class that protobuf.js generates for a message, in `generated/`. */
interface Codec {
  encode(fields: never): { finish(): Uint8Array };
  decode(bytes: Uint8Array): object;
}

export const anyBytes = v.pipe(
  v.custom<Uint8Array>((value) => value instanceof Uint8Array),
  v.transform(plain),
);
export const keyField = v.pipe(bytesField(32), v.transform(peerKeyOf));

/** Returns a schema for a bytes field that has one of these lengths. */
export function bytesField(...lengths: readonly number[]) {
  const isRight = ({ length }: Uint8Array) => lengths.includes(length);
  return v.pipe(anyBytes, v.check(isRight));
}

export function bytesUpTo(lengthMax: number) {
  return v.pipe(anyBytes, v.maxLength(lengthMax));
}

/** Returns a schema for a number from `least` to `most`, inclusive. */
export function numberIn(least: number, most: number) {
  return v.pipe(v.number(), v.minValue(least), v.maxValue(most));
}

/** Returns a schema for text that cannot forge a line of the log, or control a terminal. */
export function printableUpTo(bytesMax: number) {
  const isRight = (text: string) => isPrintable(text, bytesMax);
  return v.pipe(v.string(), v.check(isRight));
}

/** Returns a schema for a list. It checks the length first, because a small message can hold very many empty items. */
export function listField<Item extends v.GenericSchema>(item: Item, lengthMax: number) {
  const list = v.custom<v.InferInput<Item>[]>(Array.isArray);
  return v.pipe(list, v.maxLength(lengthMax), v.array(item), v.readonly());
}

/**
 * Makes a schema optional: protobuf's default value for the field (0, false, empty text or bytes) becomes undefined.
 */
export function unlessDefault<Schema extends v.GenericSchema>(schema: Schema) {
  const given = (value: unknown) =>
    value instanceof Uint8Array && value.length === 0 ? undefined : value || undefined;
  return v.optional(v.pipe(v.unknown(), v.transform(given), v.optional(schema)));
}

/** Returns a schema for one case of a protobuf `oneof`. Its result names the case in the field `kind`. */
export function caseOf<const Kind extends string, Entries extends v.ObjectEntries>(kind: Kind, entries: Entries) {
  return v.object({ kind: v.optional(v.literal(kind), kind), ...entries });
}

/**
 * Checks a decoded message against the schema. On failure, the result's reason joins `name` and the name of the invalid
 * field, such as `hello-port`. It never throws: an exception in one of the schema's checks is counted, and rejects the
 * message.
 */
export function readAs<Schema extends v.GenericSchema>(
  schema: Schema,
  message: unknown,
  name: string,
): Result<v.InferOutput<Schema>> {
  try {
    const read = v.safeParse(schema, message, { abortEarly: true });
    if (read.success) return ok(read.output);
    const field = read.issues[0].path?.[0].key;
    return failed(typeof field === "string" ? `${name}-${field.toLowerCase()}` : name);
  } catch {
    ignoreError("undecodable-message-is-rejected");
    return failed(name);
  }
}

/** Decodes a message and checks it, as `readAs`. */
export function decodeAs<Schema extends v.GenericSchema>(
  codec: Pick<Codec, "decode">,
  schema: Schema,
  bytes: Uint8Array,
  name: string,
): Result<v.InferOutput<Schema>> {
  const decoded = decodeSafely(bytes, (input) => codec.decode(input));
  return decoded.ok ? readAs(schema, decoded.value, name) : decoded;
}

/**
 * Validates the first field of `cases` that is set in the decoded message.
 * Returns undefined if none is set, in which case the message may come from a newer version.
 */
export function readCase<Cases extends Record<string, v.GenericSchema>>(
  cases: Cases,
  message: Partial<Record<keyof Cases, unknown>>,
): Result<v.InferOutput<Cases[keyof Cases]>> | undefined {
  for (const name in cases) if (message[name]) return readAs(cases[name] as Cases[keyof Cases], message[name], name);
  return undefined;
}

/** Encodes a protobuf message. It omits fields that the message lacks, are undefined or have their default value. */
export function encodeAs(codec: Codec, fields: object): Uint8Array {
  return plain(codec.encode(fields as never).finish());
}
