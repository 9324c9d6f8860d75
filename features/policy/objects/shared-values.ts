/**
 * The shared values for policies and namespaces. Their content is read by the readers of Kubernetes' objects, and not by a schema, because
 * users must learn why an object was refused.
 */
import * as v from "valibot";
import type { ClusterPolicySpec, PolicyObjects, PolicySpec, RefusedObject } from "../../../api/policy-types.ts";
import { SharedValue } from "../../shared-value.ts";
import { dnsLabelOf } from "./fields.ts";
import { Objects } from "./objects.ts";
import { namespaceOf, type ObjectsRead, readEach } from "./read-objects.ts";

const none: PolicyObjects = { namespaces: [], pods: [], policies: [] };

const check = (name: string, value: Uint8Array) => void new Objects("mesh").replace(objectsIn(name, value).objects);
const schema = v.unknown();

/** The spec of a policy. The id is `NAMESPACE/NAME`. */
export const policySpecs = new SharedValue({ name: "policy/NAME", schema, check });
export const clusterPolicySpecs = new SharedValue({ name: "cluster-policy/NAME", schema, check });
export const namespaceLabels = new SharedValue({ name: "namespace/NAME", schema, check });
export const policyValues = [policySpecs, clusterPolicySpecs, namespaceLabels];

/** The objects in a value of one of these kinds. Never throws. */
export function objectsIn(name: string, value: Uint8Array | undefined): ObjectsRead {
  const refused: RefusedObject[] = [];
  if (value === undefined) return { objects: none, refused };
  // Null, because an absent value would get a default.
  const json = policySpecs.read(value) ?? null;
  const policy = policySpecs.keyOf(name)?.id.split("/");
  if (policy !== undefined) {
    const metadata = { namespace: policy[0] as string, name: policy.slice(1).join("/") };
    return { objects: { ...none, policies: [{ metadata, spec: json as PolicySpec }] }, refused };
  }
  const cluster = clusterPolicySpecs.keyOf(name);
  if (cluster !== undefined) {
    const clusterPolicies = [{ metadata: { name: cluster.id }, spec: json as ClusterPolicySpec }];
    return { objects: { ...none, clusterPolicies }, refused };
  }
  const readLabels = (labels: unknown) => namespaceOf(dnsLabelOf(namespaceLabels.keyOf(name)?.id, "name"), labels);
  const refuse = (_: unknown, reason: string) => refused.push({ kind: "namespaces", name, reason });
  return { objects: { ...none, namespaces: readEach([json], name, readLabels, refuse) }, refused };
}
