/**
 * Reads JSON that another host, the Kubernetes agent or a person wrote: known fields of the right type and length become new values.
 * An error names the field and the value as kubectl does. Depth needs no limit, because only known fields are followed.
 */

import type { Labels } from "../../../api/policy-types.ts";
import { isFields, mustBe, shown } from "../../../base/fields.ts";
import { isLabelKey, isLabelValue, isNamespace, isSubdomain } from "../../../base/labels.ts";
import { isPrintable } from "../../../base/printable.ts";

export class FieldError extends Error {
  /** `spec.ingress[0].from`. */
  readonly field: string;

  constructor(field: string, what: string) {
    super(`${field}: ${what}`);
    this.field = field;
  }
}

/** The fields of an object that have these names; a field that is null is absent, as in Kubernetes. `unknown`: called for all others. */
export function fieldsOf<const Name extends string>(
  value: unknown,
  where: string,
  names: readonly Name[],
  unknown = refuse,
): Readonly<Partial<Record<Name, unknown>>> {
  if (!isFields(value)) throw wrong(where, value, "an object");
  const fields: Partial<Record<Name, unknown>> = {};
  for (const [name, field] of Object.entries(value)) {
    if (!isOneOf(name, names)) unknown(new FieldError(where, `unknown field ${shown(name)}`));
    else if (field !== null) fields[name] = field;
  }
  return fields;
}

function refuse(error: FieldError): void {
  throw error;
}

/** Absent is empty. Without `max` only the size of the whole shared value or request bounds the list. */
export function listOf(value: unknown, where: string, max = Number.POSITIVE_INFINITY): readonly unknown[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw wrong(where, value, "a list");
  if (value.length > max) throw new FieldError(where, `has ${value.length} items, of which ${max} are allowed`);
  return value;
}

/** Accepts texts up to Kubernetes' limit for names. */
export function textOf(value: unknown, where: string): string {
  if (typeof value === "string" && value !== "" && isPrintable(value, 253)) return value;
  throw wrong(where, value, "a string of 1 to 253 printable characters");
}

export function oneOf<const Word extends string>(value: unknown, where: string, words: readonly Word[]): Word {
  if (isOneOf(value, words)) return value;
  throw wrong(where, value, `one of ${words.join(", ")}`);
}

function isOneOf<Word extends string>(value: unknown, words: readonly Word[]): value is Word {
  return (words as readonly unknown[]).includes(value);
}

/** A namespace's name (RFC 1123). */
export function dnsLabelOf(value: unknown, where: string): string {
  if (typeof value === "string" && isNamespace(value)) return value;
  throw wrong(where, value, "up to 63 lowercase letters, digits and hyphens, such as shop");
}

/** The name of most objects of Kubernetes (RFC 1123). */
export function dnsSubdomainOf(value: unknown, where: string): string {
  if (typeof value === "string" && isSubdomain(value)) return value;
  throw wrong(where, value, "up to 253 lowercase letters, digits, hyphens and dots, such as db.v1");
}

/**
 * Kubernetes does not limit the number of an object's labels. With a limit here, the owner of a pod or a namespace could add labels
 * until it is refused, and no Deny rule would match it.
 */
export function labelsOf(value: unknown, where: string, max?: number): Labels {
  if (!isFields(value)) throw wrong(where, value, "an object");
  const labels = listOf(Object.entries(value), where, max) as readonly (readonly [string, unknown])[];
  return Object.fromEntries(
    labels.map(([key, label]) => [labelKeyOf(key, where), labelValueOf(label, `${where}[${shown(key)}]`)]),
  );
}

/** `app`, or `example.com/app`. */
export function labelKeyOf(value: unknown, where: string): string {
  if (typeof value === "string" && isLabelKey(value)) return value;
  throw wrong(where, value, "a label's key, such as app or example.com/app");
}

export function labelValueOf(value: unknown, where: string): string {
  if (typeof value === "string" && isLabelValue(value)) return value;
  throw wrong(where, value, "a label's value: up to 63 letters, digits, hyphens, dots and underscores");
}

/** `wanted` describes a valid value. */
export function wrong(where: string, value: unknown, wanted: string): FieldError {
  return new FieldError(where, mustBe(wanted, value));
}
