/**
 * Validates the objects that policies depend on, which come from the Kubernetes agent or from other hosts. An invalid
 * object is skipped, and the others are still accepted. The specs of policies are left as they were written, and are
 * parsed later by `read.ts` and `read-cluster-policy.ts`.
 */
import * as v from "valibot";
import {
  type Labels,
  type NamespaceObject,
  namedPortsMax,
  type PolicyObjects,
  type RefusedObject,
} from "../../../api/policy-types.ts";
import { parseIp } from "../../../base/ip.ts";
import { readOr } from "../../../base/json/read.ts";
import { oneOf, onlyFieldsOf, optionalListOf, parsed, textThat } from "../../../base/json/schema.ts";
import { isPrintable } from "../../../base/printable.ts";
import { LabelMap, NamespaceName, PortNumber } from "./fields.ts";
import { withOwner } from "./owner-labels.ts";
import { protocols } from "./policy.ts";

export interface ObjectsRead {
  readonly objects: PolicyObjects;
  readonly refused: readonly RefusedObject[];
}

const Text = textThat((text) => text !== "" && isPrintable(text, 253), "a string of 1 to 253 printable characters");
/** A list of IP addresses. The limit of 100 is for all interfaces of one pod together. */
const Addresses = optionalListOf(parsed(parseIp, "an IP address"), 100);
const Spec = v.optional(v.any(), {});

/**
 * A rule with a port's name gets an element for each port of that name. So without a limit, a pod could inflate the
 * egress rules of other namespaces.
 */
const portsOfOneNameMax = 16;
const NamedPorts = v.pipe(
  // biome-ignore lint/plugin: The list is a constant.
  optionalListOf(onlyFieldsOf({ name: Text, protocol: oneOf(...protocols), port: PortNumber }), namedPortsMax),
  v.check(
    (ports) => [...Map.groupBy(ports, ({ name }) => name).values()].every(({ length }) => length <= portsOfOneNameMax),
    `has more than ${portsOfOneNameMax} ports with the same name`,
  ),
);

const Namespace = v.pipe(
  onlyFieldsOf({ name: NamespaceName, labels: v.optional(LabelMap) }),
  v.transform(({ name, labels }) => buildNamespaceObject(name, labels)),
);
const Pod = onlyFieldsOf({
  namespace: NamespaceName,
  name: Text,
  labels: LabelMap,
  uid: Text,
  addresses: Addresses,
  ports: NamedPorts,
  // The annotations are validated only when the pod starts. If an invalid value made the router refuse the whole object,
  // the pod's author could keep later changes of its labels from taking effect.
  route: v.fallback(v.optional(v.string()), undefined),
  strayAnnotation: v.fallback(v.optional(v.string()), undefined),
});
const Policy = onlyFieldsOf({ metadata: onlyFieldsOf({ namespace: Text, name: Text }), spec: Spec });
const ClusterPolicy = onlyFieldsOf({ metadata: onlyFieldsOf({ name: Text }), spec: Spec });
const Node = onlyFieldsOf({ name: Text, labels: LabelMap, addresses: Addresses, meshAddresses: Addresses });

export function readObjects(lists: Partial<Record<keyof PolicyObjects, readonly unknown[] | undefined>>): ObjectsRead {
  const refused: RefusedObject[] = [];
  const readAll = <T>(kind: keyof PolicyObjects, schema: v.GenericSchema<unknown, T>) =>
    (lists[kind] ?? []).flatMap((object) => {
      const refuse = ({ message }: Error) => refused.push({ kind, name: nameIn(object), reason: message });
      return readOr(refuse, schema, object) ?? [];
    });
  const objects = {
    namespaces: readAll("namespaces", Namespace),
    pods: readAll("pods", Pod),
    policies: readAll("policies", Policy),
    clusterPolicies: readAll("clusterPolicies", ClusterPolicy),
    nodes: readAll("nodes", Node),
  };
  return { objects, refused };
}

/**
 * Returns the name of an unvalidated object, such as `shop/db`, or as much of it as the object has. The name is unique
 * among the valid objects of one kind.
 */
export function nameIn(object: unknown): string {
  const { metadata = object } = Object(object) as Readonly<Record<string, unknown>>;
  const { namespace, name } = Object(metadata) as Readonly<Record<string, unknown>>;
  return [namespace, name]
    .filter((part) => typeof part === "string")
    .join("/")
    .slice(0, 512);
}

/**
 * Builds a namespace object. As in Kubernetes, every namespace gets its name as the label
 * `kubernetes.io/metadata.name`.
 */
export function buildNamespaceObject(name: string, labels: Labels = {}): NamespaceObject {
  return { name, labels: { ...withOwner(labels), "kubernetes.io/metadata.name": name } };
}
