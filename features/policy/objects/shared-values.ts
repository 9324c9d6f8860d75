/**
 * Reads policies and containers' labels from the values that hosts share. The name of a value selects the kind of object, and the
 * value is JSON: `policy/NAMESPACE/NAME` and `cluster-policy/NAME` a spec, `namespace/NAME` labels, `KEY/containers` the
 * containers of the host with this key.
 */
import type {
  ClusterPolicySpec,
  Labelled,
  PodObject,
  PolicyObjects,
  PolicySpec,
  RefusedObject,
} from "../../../api/policy-types.ts";
import { jsonIn } from "../../../base/fields.ts";
import { dnsLabelOf, fieldsOf, textOf } from "./fields.ts";
import { namespaceOf, type ObjectsRead, readAddresses, readEach, readLabelled } from "./read-objects.ts";

export type SharedValue = readonly [name: string, value: Uint8Array | undefined];

export interface Container extends Labelled {
  readonly id: string;
  readonly addresses: readonly string[];
}

const none: PolicyObjects = { namespaces: [], pods: [], policies: [] };

/** Never throws. */
export function objectsIn([name, value]: SharedValue): ObjectsRead {
  const refused: RefusedObject[] = [];
  if (value === undefined) return { objects: none, refused };
  const [about = "", first = "", ...rest] = name.split("/");
  const refuse = (kind: keyof PolicyObjects) => (_: unknown, reason: string) => refused.push({ kind, name, reason });
  // Null, because an absent value would get a default.
  const json = jsonIn(value) ?? null;
  switch (about) {
    case "policy": {
      const metadata = { namespace: first, name: rest.join("/") };
      return { objects: { ...none, policies: [{ metadata, spec: json as PolicySpec }] }, refused };
    }
    case "cluster-policy": {
      const metadata = { name: [first, ...rest].join("/") };
      return { objects: { ...none, clusterPolicies: [{ metadata, spec: json as ClusterPolicySpec }] }, refused };
    }
    case "namespace": {
      const read = (labels: unknown) => namespaceOf(dnsLabelOf([first, ...rest].join("/"), "name"), labels);
      const namespaces = readEach([json], name, read, refuse("namespaces"));
      return { objects: { ...none, namespaces }, refused };
    }
    default: {
      const pods = containersIn(json, refuse("pods")).map((container) => podOf(container, about));
      return { objects: { ...none, pods }, refused };
    }
  }
}

export function containersIn(json: unknown, refuse: (one: unknown, reason: string) => void): readonly Container[] {
  // A value that is not a list is refused as a container.
  return readEach([json].flat(), "containers", readContainer, refuse);
}

function readContainer(value: unknown): Container {
  // A later release may add fields. If they cost the container its labels, no policy would protect it.
  const known = ["id", "addresses", "namespace", "name", "labels"] as const;
  const { id, addresses, ...labelled } = fieldsOf(value, "the container", known, () => {});
  return { ...readLabelled(labelled), id: textOf(id, "id"), addresses: readAddresses(addresses) };
}

/** Other hosts may have containers of the same id: network namespaces are called the same everywhere. */
export function uidOf(host: string, container: string): string {
  return `${host}/${container}`;
}

function podOf({ id, ...container }: Container, host: string): PodObject {
  return { ...container, uid: uidOf(host, id), ports: [] };
}
