/**
 * Turns JSON text into values of unknown content, and describes such values in errors. `read.ts` checks them against a schema.
 * This file does not import Valibot, so that commands which only print the router's responses start without it.
 */
import { areSameItems } from "../lists.ts";

/** A JSON object whose content has not been checked. */
export type Fields = Readonly<Record<string, unknown>>;

/** Makes a type read-only at every depth. For types that are inferred from a schema. */
export type Frozen<T> = T extends string ? T : T extends object ? { readonly [Key in keyof T]: Frozen<T[Key]> } : T;

/** Whether the value is a JSON object, which excludes lists and null. */
export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Whether two values have the same content as JSON. Unlike Node's `isDeepStrictEqual`, it takes a field that is undefined
 * for an absent one, so a value equals its stored and parsed copy. The order of an object's fields does not matter.
 */
export function isSameJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b)) return areSameItems(a, b, isSameJson);
  if (!isFields(a) || !isFields(b)) return false;
  const ownField = (fields: Fields, key: string) => (Object.hasOwn(fields, key) ? fields[key] : undefined);
  return (
    Object.keys(a).every((key) => isSameJson(a[key], ownField(b, key))) &&
    Object.keys(b).every((key) => Object.hasOwn(a, key) || b[key] === undefined)
  );
}

const shownLengthMax = 64;

/** Describes a value for an error message in a few words, whatever the length and depth of the value. */
export function shown(value: unknown): string {
  if (value === undefined) return "absent";
  if (typeof value === "object" && value !== null) return Array.isArray(value) ? "a list" : "an object";
  return JSON.stringify(typeof value === "string" ? value.slice(0, shownLengthMax) : value);
}

/** Every JavaScript runtime has this class, but `base` is type-checked without the declarations of any runtime. */
declare const TextDecoder: new () => { decode(bytes: Uint8Array): string };

/**
 * The most levels of lists and objects in parsed JSON. `JSON.parse` accepts any depth, but `JSON.stringify` and the
 * comparison of values are recursive, and overflow the stack after a few thousand levels.
 */
const depthMax = 128;

/** Parses JSON text. Returns undefined if the text is not valid JSON, or is nested more than 128 levels deep. */
export function parseJson(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    return fitsDepth(value, depthMax) ? value : undefined;
  } catch {
    return undefined;
  }
}

function fitsDepth(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return levels > 0 && Object.values(value).every((part) => fitsDepth(part, levels - 1));
}

/** Parses the text of a JSON object. Returns an empty object for any other text. */
export function fieldsIn(text: string): Fields {
  const value = parseJson(text);
  return isFields(value) ? value : {};
}

/** Parses JSON in UTF-8. Returns undefined if `bytes` is undefined or is not valid JSON. */
export function jsonIn(bytes: Uint8Array | undefined): unknown {
  return bytes && parseJson(new TextDecoder().decode(bytes));
}

/** Returns the field `message` of an error in JSON, as the APIs of Docker and Kubernetes send it. */
export function messageIn(text: string): string | undefined {
  const { message } = fieldsIn(text);
  return typeof message === "string" ? message : undefined;
}
