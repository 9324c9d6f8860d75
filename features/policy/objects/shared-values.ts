/**
 * The shared values for policies and namespaces. Their content is read by the readers of Kubernetes' objects, and not by a schema, because
 * users must learn why an object was refused.
 */
import * as v from "valibot";
import { SharedValue } from "../../shared-value.ts";
import { Objects } from "./objects.ts";
import { type ObjectsRead, readObjects } from "./read-objects.ts";

const check = (name: string, value: Uint8Array) => void new Objects("mesh").replace(objectsIn([[name, value]]).objects);
const schema = v.unknown();

/** The spec of a policy. The id is `NAMESPACE/NAME`. */
export const policySpecs = new SharedValue({ name: "policy/NAME", schema, check });
export const clusterPolicySpecs = new SharedValue({ name: "cluster-policy/NAME", schema, check });
export const namespaceLabels = new SharedValue({ name: "namespace/NAME", schema, check });
export const policyValues = [policySpecs, clusterPolicySpecs, namespaceLabels];

/** The objects in values of these kinds. Never throws. */
export function objectsIn(values: readonly (readonly [name: string, value: Uint8Array | undefined])[]): ObjectsRead {
  // JSON that is null or invalid becomes false, because an absent value would get a default.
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
