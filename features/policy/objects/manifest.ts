/**
 * Reads a manifest that a user applies: a whole policy or Namespace of Kubernetes, in which every unknown field is an
 * error.
 */
import * as v from "valibot";
import type { ClusterPolicyObject, NamespaceObject, PolicyObject } from "../../../api/policy-types.ts";
import { fieldError, read } from "../../../base/json/read.ts";
import { anyObject, onlyFieldsOf } from "../../../base/json/schema.ts";
import { printable } from "../../../base/printable.ts";
import { LabelMap, NamespaceName } from "./fields.ts";
import { refuseIneffectiveParts, refuseMissingValues } from "./mistakes.ts";
import type { Policy } from "./policy.ts";
import { readPolicy } from "./read.ts";
import { readClusterPolicy } from "./read-cluster-policy.ts";
import { buildNamespaceObject } from "./read-objects.ts";

export type Manifest =
  | { readonly kind: "Namespace"; readonly namespace: NamespaceObject }
  | { readonly kind: "NetworkPolicy"; readonly policy: PolicyObject }
  | { readonly kind: "ClusterNetworkPolicy"; readonly policy: ClusterPolicyObject };

/** Both versions of ClusterNetworkPolicy have the same fields. */
const types = [
  "NetworkPolicy (networking.k8s.io/v1)",
  "ClusterNetworkPolicy (policy.networking.k8s.io/v1alpha2)",
  "ClusterNetworkPolicy (policy.networking.k8s.io/v1beta1)",
  "Namespace (v1)",
];

/** The fields of Kubernetes' ObjectMeta on which no policy depends. */
const otherMetadata = [
  ["annotations", "finalizers", "generateName", "managedFields", "ownerReferences"],
  ["creationTimestamp", "deletionGracePeriodSeconds", "deletionTimestamp"],
  ["generation", "resourceVersion", "selfLink", "uid"],
].flat();

/**
 * The outer fields of a manifest. This schema only refuses unknown fields; the parser for each kind checks the values.
 */
const Envelope = onlyFieldsOf({
  apiVersion: v.any(),
  kind: v.any(),
  metadata: onlyFieldsOf({
    ...Object.fromEntries(otherMetadata.map((name) => [name, v.any()])),
    name: v.any(),
    namespace: v.optional(v.any(), "default"),
    labels: v.optional(v.any(), {}),
  }),
  spec: v.optional(v.any(), {}),
  status: v.any(),
});

/** @throws FIELD_INVALID */
export function readManifest(value: unknown): Manifest {
  // Check the kind before the fields, because other kinds have other fields.
  const written = read(anyObject, value);
  const { apiVersion, kind } = written;
  const textOf = (part: unknown) => (typeof part === "string" ? printable(part, 253) : "?");
  const type = `${textOf(kind)} (${textOf(apiVersion)})`;
  if (!types.includes(type))
    throw fieldError("kind", `cannot apply ${type}; the supported kinds are ${types.join(", ")}`);
  const { metadata, spec } = read(Envelope, value);
  const { name, namespace, labels } = metadata;
  // Also keep the metadata as it was written, because `Envelope` has replaced null values with defaults.
  const writtenMetadata = read(anyObject, written["metadata"]);
  const refuseMistakes = (policy: Policy) => {
    refuseMissingValues(written["spec"], "spec");
    refuseNamedPorts(policy);
    refuseIneffectiveParts(policy, spec);
  };
  if (kind === "Namespace") {
    const given = read(LabelMap, labels, "metadata.labels");
    refuseMissingValues(writtenMetadata["labels"], "metadata.labels");
    return { kind, namespace: buildNamespaceObject(read(NamespaceName, name, "metadata.name"), given) };
  }
  if (kind === "ClusterNetworkPolicy") {
    const policy = { metadata: { name }, spec };
    refuseMistakes(readClusterPolicy(policy, undefined));
    if (writtenMetadata["namespace"] !== undefined)
      throw fieldError(
        "metadata.namespace",
        "has no effect in a ClusterNetworkPolicy. Remove it and select namespaces in spec.subject",
      );
    return { kind, policy };
  }
  const policy = { metadata: { namespace, name }, spec };
  refuseMistakes(readPolicy(policy));
  refuseMissingValues(writtenMetadata["namespace"], "metadata.namespace");
  return { kind: "NetworkPolicy", policy };
}

/**
 * Refuses named ports in ingress rules, where they would never match: the mesh's policies protect only containers,
 * which have no named ports. Egress rules may use them, because their destination can be a pod.
 */
function refuseNamedPorts({ ingress = [] }: Policy): void {
  const ports = ingress.flatMap((rule) => rule.ports ?? []).map(({ port }) => port);
  const name = ports.find((port) => typeof port === "string");
  if (name === undefined) return;
  throw fieldError("spec.ingress", `only pods have named ports. Replace ${name} with a port number`);
}
