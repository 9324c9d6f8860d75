/** Reads a manifest that a user applies: a whole policy or Namespace of Kubernetes, in which every unknown field is an error. */
import type { ClusterPolicyObject, NamespaceObject, PolicyObject } from "../../../api/policy-types.ts";
import { dnsLabelOf, FieldError, fieldsOf, textOf } from "./fields.ts";
import { readPolicy } from "./read.ts";
import { readClusterPolicy } from "./read-cluster-policy.ts";
import { namespaceOf, readClusterPolicyObject, readPolicyObject } from "./read-objects.ts";

export type Manifest =
  | { readonly kind: "Namespace"; readonly namespace: NamespaceObject }
  | { readonly kind: "NetworkPolicy"; readonly policy: PolicyObject }
  | { readonly kind: "ClusterNetworkPolicy"; readonly policy: ClusterPolicyObject };

/** Both versions of ClusterNetworkPolicy have the same fields. */
const types = [
  "NetworkPolicy of networking.k8s.io/v1",
  "ClusterNetworkPolicy of policy.networking.k8s.io/v1alpha2",
  "ClusterNetworkPolicy of policy.networking.k8s.io/v1beta1",
  "Namespace of v1",
];

/** Kubernetes' ObjectMeta; policies depend on three of them. */
const metadataFields = [
  "annotations",
  "creationTimestamp",
  "deletionGracePeriodSeconds",
  "deletionTimestamp",
  "finalizers",
  "generateName",
  "generation",
  "labels",
  "managedFields",
  "name",
  "namespace",
  "ownerReferences",
  "resourceVersion",
  "selfLink",
  "uid",
] as const;

/** @throws FieldError */
export function readManifest(value: unknown): Manifest {
  // Check the kind before the fields, because other kinds have other fields.
  const { apiVersion, kind } = fieldsOf(value, "the manifest", ["apiVersion", "kind"], () => {});
  const type = `${textOf(kind, "kind")} of ${textOf(apiVersion, "apiVersion")}`;
  if (!types.includes(type)) throw new FieldError("kind", `cannot apply ${type}, only ${types.join(", ")}`);
  const { metadata, spec = {} } = fieldsOf(value, "the manifest", ["apiVersion", "kind", "metadata", "spec", "status"]);
  const { name, namespace = "default", labels } = fieldsOf(metadata, "metadata", metadataFields);
  if (kind === "Namespace") return { kind, namespace: namespaceOf(dnsLabelOf(name, "metadata.name"), labels) };
  if (kind === "ClusterNetworkPolicy") {
    const policy = readClusterPolicyObject({ metadata: { name }, spec });
    readClusterPolicy(policy, undefined);
    return { kind, policy };
  }
  const policy = readPolicyObject({ metadata: { namespace, name }, spec });
  readPolicy(policy);
  return { kind: "NetworkPolicy", policy };
}
