/**
 * Reads the objects that policies depend on, from the Kubernetes agent or from other hosts. An object that cannot be
 * read costs that object alone. `read.ts` reads the specs of policies.
 */
import type {
  ClusterPolicyObject,
  ClusterPolicySpec,
  NamedPort,
  NamespaceObject,
  NodeObject,
  PodObject,
  PolicyObject,
  PolicyObjects,
  PolicySpec,
  RefusedObject,
} from "../../../api/policy-types.ts";
import { objectKinds } from "../../../api/policy-types.ts";
import { dnsLabelOf, fieldsOf, labelsOf, listOf, oneOf, textOf, wrong } from "./fields.ts";
import { readIp } from "./ip.ts";
import { withOwner } from "./owner-labels.ts";
import { portMax, protocols } from "./policy.ts";
import { isPort } from "./read.ts";

export interface ObjectsRead {
  readonly objects: PolicyObjects;
  readonly refused: readonly RefusedObject[];
}

/** The limit for one pod, which may have several interfaces. */
const addressesMax = 100;
const portsMax = 1_000;

/** @throws FieldError when it does not have lists of objects */
export function readObjects(value: unknown): ObjectsRead {
  const lists = fieldsOf(value, "the objects", objectKinds);
  const refused: RefusedObject[] = [];
  const each = <T>(kind: keyof PolicyObjects, read: (one: unknown) => T) => {
    if (lists[kind] === undefined) throw wrong(kind, undefined, "a list");
    return readEach(lists[kind], kind, read, (one, reason) => refused.push({ kind, name: nameIn(one), reason }));
  };
  const objects = {
    namespaces: each("namespaces", readNamespace),
    pods: each("pods", readPod),
    policies: each("policies", readPolicyObject),
    clusterPolicies: lists.clusterPolicies === undefined ? [] : each("clusterPolicies", readClusterPolicyObject),
    nodes: lists.nodes === undefined ? [] : each("nodes", readNode),
  };
  return { objects, refused };
}

/** All items that can be read. @throws FieldError when it is not a list */
export function readEach<T>(
  value: unknown,
  where: string,
  read: (one: unknown) => T,
  refuse: (one: unknown, reason: string) => void,
): readonly T[] {
  return listOf(value, where).flatMap((one) => {
    try {
      return [read(one)];
    } catch (error) {
      refuse(one, (error as Error).message);
      return [];
    }
  });
}

/** `shop/db`, or as much of the name as the object has. */
export function nameIn(one: unknown): string {
  const { metadata = one } = Object(one) as Readonly<Record<string, unknown>>;
  const { namespace, name } = Object(metadata) as Readonly<Record<string, unknown>>;
  return [namespace, name]
    .filter((part) => typeof part === "string")
    .join("/")
    .slice(0, 512);
}

function readNamespace(value: unknown): NamespaceObject {
  const { name, labels } = fieldsOf(value, "the namespace", ["name", "labels"]);
  return namespaceOf(dnsLabelOf(name, "name"), labels);
}

/** Every namespace has its name as a label, as in Kubernetes. */
export function namespaceOf(name: string, labels: unknown = {}): NamespaceObject {
  return { name, labels: { ...withOwner(labelsOf(labels, "labels")), "kubernetes.io/metadata.name": name } };
}

function readPod(value: unknown): PodObject {
  const fields = fieldsOf(value, "the pod", ["namespace", "name", "labels", "uid", "addresses", "ports", "route"]);
  return {
    namespace: dnsLabelOf(fields.namespace, "namespace"),
    name: textOf(fields.name, "name"),
    labels: labelsOf(fields.labels, "labels"),
    uid: textOf(fields.uid, "uid"),
    addresses: readAddresses(fields.addresses),
    ports: listOf(fields.ports, "ports", portsMax).map(readNamedPort),
    // Checked when the pod starts. If a bad value refused the object, its author could freeze the pod's labels.
    ...(typeof fields.route === "string" && { route: fields.route }),
  };
}

function readAddresses(value: unknown): readonly string[] {
  return listOf(value, "addresses", addressesMax).map((text, at) => {
    const address = typeof text === "string" ? readIp(text) : undefined;
    if (address === undefined) throw wrong(`addresses[${at}]`, text, "an IP address");
    return address.text;
  });
}

function readNamedPort(value: unknown, at: number): NamedPort {
  const { name, protocol, port } = fieldsOf(value, `ports[${at}]`, ["name", "protocol", "port"]);
  if (!isPort(port)) throw wrong(`ports[${at}].port`, port, `a number from 1 to ${portMax}`);
  return {
    name: textOf(name, `ports[${at}].name`),
    protocol: oneOf(protocol, `ports[${at}].protocol`, protocols),
    port,
  };
}

/** The spec is as it was written: `readPolicy` reads it. */
export function readPolicyObject(value: unknown): PolicyObject {
  const { metadata, spec = {} } = fieldsOf(value, "the policy", ["metadata", "spec"]);
  const { namespace, name } = fieldsOf(metadata, "metadata", ["namespace", "name"]);
  return {
    metadata: { namespace: textOf(namespace, "metadata.namespace"), name: textOf(name, "metadata.name") },
    spec: spec as PolicySpec,
  };
}

/** The spec is as it was written: `readClusterPolicy` reads it. */
export function readClusterPolicyObject(value: unknown): ClusterPolicyObject {
  const { metadata, spec = {} } = fieldsOf(value, "the policy", ["metadata", "spec"]);
  const { name } = fieldsOf(metadata, "metadata", ["name"]);
  return { metadata: { name: textOf(name, "metadata.name") }, spec: spec as ClusterPolicySpec };
}

function readNode(value: unknown): NodeObject {
  const fields = fieldsOf(value, "the node", ["name", "labels", "addresses", "meshAddresses"]);
  return {
    name: textOf(fields.name, "name"),
    labels: labelsOf(fields.labels, "labels"),
    addresses: readAddresses(fields.addresses),
    meshAddresses: readAddresses(fields.meshAddresses),
  };
}
