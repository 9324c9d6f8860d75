/**
 * Reads the objects that policies depend on, from the Kubernetes agent or from other hosts. An object that cannot be
 * read costs that object alone. The specs of policies stay as they were written: `read.ts` and `read-cluster-policy.ts` read them.
 */
import * as v from "valibot";
import type { Labels, NamespaceObject, PolicyObjects, RefusedObject } from "../../../api/policy-types.ts";
import { parseIp } from "../../../base/ip.ts";
import { listOf, oneOf, onlyFieldsOf, parsed, readOr, textThat } from "../../../base/json-schema.ts";
import { isPrintable } from "../../../base/printable.ts";
import { LabelMap, NamespaceName, PortNumber } from "./fields.ts";
import { withOwner } from "./owner-labels.ts";
import { protocols } from "./policy.ts";

export interface ObjectsRead {
  readonly objects: PolicyObjects;
  readonly refused: readonly RefusedObject[];
}

const Text = textThat((text) => text !== "" && isPrintable(text, 253), "a string of 1 to 253 printable characters");
/** The limit is for one pod, which may have several interfaces. */
const Addresses = listOf(parsed(parseIp, "an IP address"), 100);
const Spec = v.optional(v.any(), {});

const Namespace = v.pipe(
  onlyFieldsOf({ name: NamespaceName, labels: v.optional(LabelMap) }),
  v.transform(({ name, labels }) => namespaceOf(name, labels)),
);
const Pod = onlyFieldsOf({
  namespace: NamespaceName,
  name: Text,
  labels: LabelMap,
  uid: Text,
  addresses: Addresses,
  ports: listOf(onlyFieldsOf({ name: Text, protocol: oneOf(...protocols), port: PortNumber }), 1_000),
  // Checked when the pod starts. If a bad value refused the object, its author could freeze the pod's labels.
  route: v.fallback(v.optional(v.string()), undefined),
});
const Policy = onlyFieldsOf({ metadata: onlyFieldsOf({ namespace: Text, name: Text }), spec: Spec });
const ClusterPolicy = onlyFieldsOf({ metadata: onlyFieldsOf({ name: Text }), spec: Spec });
const Node = onlyFieldsOf({ name: Text, labels: LabelMap, addresses: Addresses, meshAddresses: Addresses });

export function readObjects(lists: Partial<Record<keyof PolicyObjects, readonly unknown[] | undefined>>): ObjectsRead {
  const refused: RefusedObject[] = [];
  const each = <T>(kind: keyof PolicyObjects, schema: v.GenericSchema<unknown, T>) =>
    (lists[kind] ?? []).flatMap(
      (one) => readOr(({ message }) => refused.push({ kind, name: nameIn(one), reason: message }), schema, one) ?? [],
    );
  const objects = {
    namespaces: each("namespaces", Namespace),
    pods: each("pods", Pod),
    policies: each("policies", Policy),
    clusterPolicies: each("clusterPolicies", ClusterPolicy),
    nodes: each("nodes", Node),
  };
  return { objects, refused };
}

/** `shop/db`, or as much of the name as the object has. It is unique among the valid objects of a kind. */
export function nameIn(one: unknown): string {
  const { metadata = one } = Object(one) as Readonly<Record<string, unknown>>;
  const { namespace, name } = Object(metadata) as Readonly<Record<string, unknown>>;
  return [namespace, name]
    .filter((part) => typeof part === "string")
    .join("/")
    .slice(0, 512);
}

/** Every namespace has its name as a label, as in Kubernetes. */
export function namespaceOf(name: string, labels: Labels = {}): NamespaceObject {
  return { name, labels: { ...withOwner(labels), "kubernetes.io/metadata.name": name } };
}
