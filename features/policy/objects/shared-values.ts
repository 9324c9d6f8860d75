/**
 * The gossiped values in which the mesh stores policies and namespaces. Their content is validated by the parsers for
 * Kubernetes objects and not by the values' own schema, because users must learn why an object was refused.
 */

import * as v from "valibot";
import { printable } from "../../../base/printable.ts";
import { namespaceScope, type Scope } from "../../requirement.ts";
import { type Fault, SharedValue } from "../../shared-value.ts";
import { Objects } from "./objects.ts";
import { type ObjectsRead, readObjects } from "./read-objects.ts";

const reasonBytesMax = 200;
const schema = v.unknown();
const check = firstErrorIn;
const faults = new WeakMap<Uint8Array, { readonly name: string; readonly fault: Fault | undefined }>();

/** The shared values that hold the spec of each NetworkPolicy. A value's id is `NAMESPACE/NAME`. */
export const policySpecs = new SharedValue({ name: "policy/NAME", restricts: "policies", schema, check });
export const clusterPolicySpecs = new SharedValue({
  name: "cluster-policy/NAME",
  restricts: "policies",
  schema,
  check,
});
export const namespaceLabels = new SharedValue({ name: "namespace/NAME", restricts: "policies", schema, check });
export const policyValues = [policySpecs, clusterPolicySpecs, namespaceLabels];

/**
 * Returns the containers whose traffic the object in a shared value can affect. The labels of a namespace can affect
 * all, because the rules of any policy can select peers by them.
 */
export function scopeOf(name: string): Scope {
  return namespaceScope(policySpecs.keyOf(name)?.id.split("/")[0] ?? "");
}

/** Returns the first error in an object, if any. Hosts enforce no part of an object that has one. */
export function firstErrorIn(name: string, value: Uint8Array): Fault | undefined {
  const known = faults.get(value);
  if (known?.name === name) return known.fault;
  const { objects, refused } = objectsIn([[name, value]]);
  const [first] = [...refused, ...new Objects("mesh", () => []).replace(objects)];
  const fault = first && { reason: printable(first.reason, reasonBytesMax), scope: scopeOf(name) };
  faults.set(value, { name, fault });
  return fault;
}

/**
 * Parses the policies and namespaces in a list of shared values. Invalid objects are returned as refused, not thrown.
 */
export function objectsIn(values: readonly (readonly [name: string, value: Uint8Array | undefined])[]): ObjectsRead {
  // Replace null or invalid JSON by `false`, which the parser refuses. It would replace undefined by a default.
  const of = (kind: (typeof policyValues)[number]) =>
    values.flatMap(([name, value]) => {
      const id = kind.keyOf(name)?.id;
      return id === undefined || value === undefined ? [] : { id, json: kind.read(value) ?? false };
    });
  return readObjects({
    namespaces: of(namespaceLabels).map(({ id, json }) => ({ name: id, labels: json })),
    policies: of(policySpecs).map(({ id, json }) => {
      const [namespace, ...name] = id.split("/");
      return { metadata: { namespace, name: name.join("/") }, spec: json };
    }),
    clusterPolicies: of(clusterPolicySpecs).map(({ id, json }) => ({ metadata: { name: id }, spec: json })),
  });
}
