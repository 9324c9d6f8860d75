/**
 * The envelope of a shared value that older releases must not misread (docs/design/compatibility.md#feature-levels).
 * It is the field `$needs` of the value's JSON object. Every release reads it, so its format never changes. Pure.
 */
import * as v from "valibot";
import { featureLevel, firstLevel } from "../api/feature-level.ts";
import { wholeNumber } from "../base/json/schema.ts";
import { isFields } from "../base/json/values.ts";
import { isNamespace } from "../base/labels.ts";

const field = "$needs";

/**
 * The traffic that a host blocks if it cannot read a value: that of all containers, or of those in one namespace. An
 * `approval` only grants access, so it is enough that the host ignores it. A network is the scope of its mesh-wide
 * allowlist, which the host then treats as empty.
 */
export type Scope = "containers" | `namespace/${string}` | `network/${string}` | "approval";

export interface Requirement {
  /** The lowest feature level at which a host can enforce the value. */
  readonly level: number;
  readonly scope: Scope;
}

/** The scope of an admin's record that some hosts cannot read. They block the traffic of their containers in it. */
export interface Closure {
  /** The name of the shared value that hosts cannot read. */
  readonly name: string;
  /** Undefined for all containers. */
  readonly namespace: string | undefined;
  /** Whether this host is one of them. It then does not know what the record allows on the other hosts. */
  readonly isClosedHere: boolean;
  /** The hosts that can read the record if `isClosedHere`, and otherwise those that cannot. */
  readonly otherHosts: readonly string[];
}

/** Returns the scope of a namespace, or that of all containers if the name is not valid. */
export function namespaceScope(name: string): Scope {
  return isNamespace(name) ? `namespace/${name}` : "containers";
}

/** Returns the namespace to which a scope is limited, if any. */
export function namespaceIn(scope: string): string | undefined {
  return /^namespace\/(.*)$/.exec(scope)?.[1];
}

/** Returns the network to which a scope is limited, if any. */
export function networkIn(scope: string): string | undefined {
  return /^network\/(.*)$/.exec(scope)?.[1];
}

/** Adds the envelope to a value. A value of the first level needs none, because every release can read it. */
export function withRequirement(value: object, requirement: Requirement): object {
  return requirement.level > firstLevel ? { [field]: requirement, ...value } : value;
}

/**
 * Returns the requirement that a parsed value states, or undefined if it has no envelope. A malformed level counts as
 * too high, and an unknown scope as all containers.
 */
export function requirementIn(json: unknown): Requirement | undefined {
  if (!isFields(json) || !Object.hasOwn(json, field)) return undefined;
  const { level, scope } = isFields(json[field]) ? json[field] : {};
  return {
    level: v.is(wholeNumber(firstLevel, Number.MAX_SAFE_INTEGER), level) ? level : featureLevel + 1,
    scope: readScope(typeof scope === "string" ? scope : ""),
  };
}

function readScope(text: string): Scope {
  if (text === "approval") return text;
  const network = networkIn(text);
  return network === undefined ? namespaceScope(namespaceIn(text) ?? "") : `network/${network}`;
}

/** Returns a parsed value without its envelope, or undefined if this release is too old for it. */
export function unwrapContent(json: unknown): unknown {
  const requirement = requirementIn(json);
  if (requirement === undefined) return json;
  const { [field]: _envelope, ...content } = json as Readonly<Record<string, unknown>>;
  return requirement.level <= featureLevel ? content : undefined;
}
