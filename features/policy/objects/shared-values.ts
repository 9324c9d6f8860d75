/**
 * The shared values for policies and for the labels of containers. Their content is read by the readers of Kubernetes' objects, and not
 * by a schema, because users must learn why an object was refused.
 */
import * as v from "valibot";
import type {
  ClusterPolicySpec,
  Labelled,
  PodObject,
  PolicyObjects,
  PolicySpec,
  RefusedObject,
} from "../../../api/policy-types.ts";
import { SharedValue } from "../../shared-value.ts";
import { dnsLabelOf, fieldsOf, textOf } from "./fields.ts";
import { Objects } from "./objects.ts";
import { namespaceOf, type ObjectsRead, readAddresses, readEach, readLabelled } from "./read-objects.ts";

export interface Container extends Labelled {
  readonly id: string;
  readonly addresses: readonly string[];
}

const none: PolicyObjects = { namespaces: [], pods: [], policies: [] };

const check = (name: string, value: Uint8Array) => void new Objects("mesh").replace(objectsIn(name, value).objects);
const schema = v.unknown();

/** The spec of a policy. The id is `NAMESPACE/NAME`. */
export const policySpecs = new SharedValue({ name: "policy/NAME", schema, check });
export const clusterPolicySpecs = new SharedValue({ name: "cluster-policy/NAME", schema, check });
export const namespaceLabels = new SharedValue({ name: "namespace/NAME", schema, check });
export const hostContainers = new SharedValue({
  name: "KEY/containers",
  schema: v.pipe(schema, v.transform(readContainers)),
  // Labels count only for addresses that the host owns, and it gets none outside its subnets.
  isWithin: () => true,
  check,
});
export const policyValues = [policySpecs, clusterPolicySpecs, namespaceLabels, hostContainers];

/** The objects in a value of one of these kinds. Never throws. */
export function objectsIn(name: string, value: Uint8Array | undefined): ObjectsRead {
  const refused: RefusedObject[] = [];
  if (value === undefined) return { objects: none, refused };
  const host = hostContainers.keyOf(name)?.host;
  const read = host && hostContainers.read(value);
  if (host && read) {
    const pods = read.containers.map((container) => podOf(container, host));
    return { objects: { ...none, pods }, refused: read.refusals.map((reason) => ({ kind: "pods", name, reason })) };
  }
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

function readContainers(json: unknown): {
  readonly containers: readonly Container[];
  readonly refusals: readonly string[];
} {
  const refusals: string[] = [];
  // A value that is not a list is refused as a container.
  const containers = readEach([json ?? null].flat(), "containers", readContainer, (_, reason) => refusals.push(reason));
  return { containers, refusals };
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
