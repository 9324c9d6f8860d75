/**
 * Checks protobuf messages from other hosts with schemas. The result is a new object with known fields and limits, and shares no
 * memory with the input. The decoder gives each absent field the default of its type: 0, false, no text, no bytes or null.
 */
import * as v from "valibot";
import { decodeSafely, plain } from "./bytes.ts";
import { failed, ok, type Result } from "./error.ts";
import { peerKeyOf } from "./host-id.ts";
import { isPrintable } from "./printable.ts";

/** A message's class in `generated/`. */
interface Codec {
  encode(fields: never): { finish(): Uint8Array };
  decode(bytes: Uint8Array): object;
}

export const anyBytes = v.pipe(
  v.custom<Uint8Array>((value) => value instanceof Uint8Array),
  v.transform(plain),
);
export const keyField = v.pipe(bytesOf(32), v.transform(peerKeyOf));

/** Bytes with one of these lengths. */
export function bytesOf(...lengths: readonly number[]) {
  const isRight = ({ length }: Uint8Array) => lengths.includes(length);
  return v.pipe(anyBytes, v.check(isRight));
}

export function bytesUpTo(lengthMax: number) {
  return v.pipe(anyBytes, v.maxLength(lengthMax));
}

/** Both ends are included. */
export function numberIn(least: number, most: number) {
  return v.pipe(v.number(), v.minValue(least), v.maxValue(most));
}

/** Text that cannot forge a line of the log, or control a terminal. */
export function printableUpTo(bytesMax: number) {
  const isRight = (text: string) => isPrintable(text, bytesMax);
  return v.pipe(v.string(), v.check(isRight));
}

/** Checks the length first, because a small message can hold a great many empty items. */
export function listOf<Item extends v.GenericSchema>(item: Item, lengthMax: number) {
  const list = v.custom<v.InferInput<Item>[]>(Array.isArray);
  return v.pipe(list, v.maxLength(lengthMax), v.array(item), v.readonly());
}

/** Reads the default of the field's type as undefined. */
export function unlessDefault<Schema extends v.GenericSchema>(schema: Schema) {
  const given = (value: unknown) =>
    value instanceof Uint8Array && value.length === 0 ? undefined : value || undefined;
  return v.optional(v.pipe(v.unknown(), v.transform(given), v.optional(schema)));
}

/** One case of a `oneof`. Its result has the field `kind`. */
export function caseOf<const Kind extends string, Entries extends v.ObjectEntries>(kind: Kind, entries: Entries) {
  return v.object({ kind: v.optional(v.literal(kind), kind), ...entries });
}

/** Checks a decoded message. The reason for a failure is `name` and the field, such as `hello-port`. */
export function readAs<Schema extends v.GenericSchema>(
  schema: Schema,
  message: unknown,
  name: string,
): Result<v.InferOutput<Schema>> {
  const read = v.safeParse(schema, message, { abortEarly: true });
  if (read.success) return ok(read.output);
  const field = read.issues[0].path?.[0].key;
  return failed(typeof field === "string" ? `${name}-${field.toLowerCase()}` : name);
}

/** Decodes a message and checks it, as `readAs`. */
export function decodeAs<Schema extends v.GenericSchema>(
  codec: Codec,
  schema: Schema,
  bytes: Uint8Array,
  name: string,
): Result<v.InferOutput<Schema>> {
  const decoded = decodeSafely(bytes, (input) => codec.decode(input));
  return decoded.ok ? readAs(schema, decoded.value, name) : decoded;
}

/** Checks the first field of `cases` that the decoded message has. Undefined: it has none, so it may be of a newer version. */
export function readCase<Cases extends Record<string, v.GenericSchema>>(
  cases: Cases,
  message: Partial<Record<keyof Cases, unknown>>,
): Result<v.InferOutput<Cases[keyof Cases]>> | undefined {
  for (const name in cases) if (message[name]) return readAs(cases[name] as Cases[keyof Cases], message[name], name);
  return undefined;
}

/** Leaves out fields that the message does not have, and those that are undefined or have their default. */
export function encodeAs(codec: Codec, fields: object): Uint8Array {
  return plain(codec.encode(fields as never).finish());
}
