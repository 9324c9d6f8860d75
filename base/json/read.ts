/**
 * Checks a JSON value against a Valibot schema, and words the first error. The message of a schema completes the sentence
 * "FIELD must be ...". Only the message of a `v.check` is a whole phrase, such as "needs at least one item".
 */
import * as v from "valibot";
import { WeaveError } from "../error.ts";
import { shown } from "./values.ts";

/** The first error in a value. */
export interface Mismatch {
  /** The steps from the root to the wrong value. Empty if the root itself is wrong. */
  readonly path: readonly v.IssuePathItem[];
  /** The part of the error message that comes after the field's name, such as "must be a list, not 7". */
  readonly problem: string;
}

/** Returns the schema's output for the value, or the first error. */
export function matchSchema<S extends v.GenericSchema>(
  schema: S,
  value: unknown,
): { readonly output: v.InferOutput<S> } | Mismatch {
  const result = v.safeParse(schema, value, { abortEarly: true, abortPipeEarly: true, message: defaultMessage });
  if (result.success) return { output: result.output };
  const [issue] = result.issues;
  return { path: issue.path ?? [], problem: problemOf(issue) };
}

/**
 * Returns the schema's output for the value. The error names the wrong field as kubectl does: `spec.ingress[0].from`.
 * @param where the place of the value in its document, such as `spec`
 * @throws FIELD_INVALID
 */
export function read<S extends v.GenericSchema>(schema: S, value: unknown, where = ""): v.InferOutput<S> {
  return readOr(raise, schema, value, where);
}

/** A callback that receives the error for an invalid value, where the caller can continue without that value. */
export type ReportInvalid = (error: WeaveError) => void;

/** The `ReportInvalid` for callers that tolerate no invalid value: it throws the error. */
export function raise(error: WeaveError): never {
  throw error;
}

/** Works like `read`, but passes the error to `report` and then returns undefined. */
export function readOr<S extends v.GenericSchema>(
  report: ReportInvalid,
  schema: S,
  value: unknown,
  where = "",
): v.InferOutput<S> | undefined {
  const result = matchSchema(schema, value);
  if ("output" in result) return result.output;
  const steps = result.path.map(({ type, key, origin }) => {
    if (type === "map") return origin === "key" ? "" : `[${shown(key)}]`;
    return type === "array" ? `[${key}]` : `.${String(key)}`;
  });
  const field = (where + steps.join("")).replace(/^\./, "") || "the object";
  report(fieldError(field, result.problem));
  return undefined;
}

/**
 * Returns the error for an invalid field.
 * @example fieldError("spec.ports", "needs at least one item") // FIELD_INVALID "spec.ports: needs at least one item"
 */
export function fieldError(key: string, problem: string): WeaveError {
  return new WeaveError("FIELD_INVALID", `${key}: ${problem}`, { key });
}

/**
 * The error for a value that has the right JSON type, but that the caller cannot use.
 * @example wrongValue("Pool", "x", "a subnet") // FIELD_INVALID 'Pool: must be a subnet, not "x"'
 */
export function wrongValue(key: string, value: unknown, wanted: string): WeaveError {
  return fieldError(key, mustBe(wanted, value));
}

function problemOf({ type, path, expected, message, input, requirement }: v.BaseIssue<unknown>): string {
  if (type === "check") return message;
  if (type === "max_length" && Array.isArray(input))
    return `has ${input.length} items, but the maximum is ${String(requirement)}`;
  const isAboutKey = type.endsWith("object") && path?.at(-1)?.origin === "key";
  if (isAboutKey) return expected === "never" ? `unknown field ${shown(input)}` : "is missing";
  return mustBe(message, input);
}

/**
 * Returns the phrase that says what a value should have been.
 * @example mustBe("a list", 7) // "must be a list, not 7"
 */
export function mustBe(wanted: string, value: unknown): string {
  return `must be ${wanted}, not ${shown(value)}`;
}

const typeNames: Readonly<Record<string, string>> = {
  string: "a string",
  boolean: "true or false",
  integer: "a whole number",
  number: "a number",
  array: "a list",
  object: "an object",
  loose_object: "an object",
  record: "an object",
};

/** Completes "must be ..." for a schema that has no message of its own. */
function defaultMessage({ type, expected }: v.BaseIssue<unknown>): string {
  if (type === "picklist") return `one of ${expected?.replace(/[()"]/g, "").replaceAll(" | ", ", ")}`;
  return typeNames[type] ?? String(expected);
}
