/** Reads JSON that others wrote: each value has the type that its key wants, or an error names the key and the value. */
import { WeaveError } from "./error.ts";

/** Objects of unknown content, as JSON from others is. */
export type Fields = Readonly<Record<string, unknown>>;

/** For types that follow from a schema. */
export type Frozen<T> = T extends string ? T : T extends object ? { readonly [Key in keyof T]: Frozen<T[Key]> } : T;

export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** An object below `fields`; empty when the key is absent or null. */
export function fieldsAt(fields: Fields, key: string): Fields {
  const value = fields[key] ?? {};
  if (isFields(value)) return value;
  throw wrong(key, value, "an object");
}

export function listAt(fields: Fields, key: string): readonly unknown[] {
  const value = fields[key] ?? [];
  if (Array.isArray(value)) return value;
  throw wrong(key, value, "a list");
}

/** Undefined when absent, null or empty. */
export function textAt(fields: Fields, key: string): string | undefined {
  const value = fields[key] ?? "";
  if (typeof value === "string") return value === "" ? undefined : value;
  throw wrong(key, value, "a text");
}

export function flagAt(fields: Fields, key: string, fallback: boolean): boolean {
  const value = fields[key] ?? fallback;
  if (typeof value === "boolean") return value;
  throw wrong(key, value, "true or false");
}

export function wrong(key: string, value: unknown, wanted: string): Error {
  return new WeaveError("FIELD_INVALID", `${key} ${mustBe(wanted, value)}`, { key });
}

/** @example mustBe("a list", 7) // "must be a list, not 7" */
export function mustBe(wanted: string, value: unknown): string {
  return `must be ${wanted}, not ${shown(value)}`;
}

const shownLengthMax = 64;

/** Never more than a few words, whatever the length and depth of the value. */
export function shown(value: unknown): string {
  if (value === undefined) return "absent";
  if (typeof value === "object" && value !== null) return Array.isArray(value) ? "a list" : "an object";
  return JSON.stringify(typeof value === "string" ? value.slice(0, shownLengthMax) : value);
}

/** Every runtime has it, but this folder is checked without the types of any. */
declare const TextDecoder: new () => { decode(bytes: Uint8Array): string };

/** Undefined for invalid JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** The fields of a JSON object; none for any other text. */
export function fieldsIn(text: string): Fields {
  const value = parseJson(text);
  return isFields(value) ? value : {};
}

/** The value of JSON in UTF-8; undefined without bytes, and for invalid JSON. */
export function jsonIn(bytes: Uint8Array | undefined): unknown {
  return bytes && parseJson(new TextDecoder().decode(bytes));
}

/** The `message` of an error in JSON, as Docker and Kubernetes send it. */
export function messageIn(text: string): string | undefined {
  const { message } = fieldsIn(text);
  return typeof message === "string" ? message : undefined;
}
