/**
 * Reduces the API server's objects to the fields that policies need: a few hundred bytes of a pod's ten kilobytes.
 * Policy ignores pods in the node's own network and pods that have ended.
 */
import {
  type ClusterPolicyObject,
  type NamedPort,
  type NamespaceObject,
  type NodeObject,
  namedPortsMax,
  type PodObject,
  type PolicyObject,
  routeLengthMax,
} from "../api/policy-types.ts";
import { isWeaveLabel } from "../host/runtimes/container-labels.ts";
import type { NamedObject } from "./mirror.ts";
import type { NodeFacts } from "./nodes.ts";
import type { ClusterNetworkPolicy, KubeObject, KubePod, NetworkPolicy } from "./objects.ts";
import { type SplitLabels, splitLabels } from "./surplus-labels.ts";

export function keepNamespace({ metadata: { name, labels } }: KubeObject): NamedObject<NamespaceObject & SplitLabels> {
  return { name, object: { name, ...splitLabels(labels) } };
}

export function keepPod({ metadata, spec, status = {} }: KubePod): NamedObject<PodObject & SplitLabels> {
  const { namespace, name, uid, labels } = metadata;
  const { phase, podIP, podIPs = podIP === undefined ? [] : [{ ip: podIP }] } = status;
  const isPod = spec.hostNetwork !== true && phase !== "Succeeded" && phase !== "Failed";
  const addresses = podIPs.map(({ ip }) => ip);
  const route = metadata.annotations?.["weave.route"]?.slice(0, routeLengthMax + 1);
  const strayAnnotation = Object.keys(metadata.annotations ?? {}).find(
    (key) => isWeaveLabel(key) && key !== "weave.route",
  );
  const annotations = { ...(route && { route }), ...(strayAnnotation && { strayAnnotation }) };
  const ports = namedPorts(spec).slice(0, namedPortsMax + 1);
  const object = { namespace, name, uid, ...splitLabels(labels), addresses, ports, ...annotations };
  return { name: `${namespace}/${name}`, object: isPod ? object : undefined };
}

export interface KeptPolicy extends Pick<PolicyObject, "metadata"> {
  /** The spec as JSON. As text, a policy beyond its namespace's quota takes much less memory. */
  readonly text: string;
  /** The directions in which the policy isolates pods. */
  readonly types: readonly ("Ingress" | "Egress")[];
}

export function keepPolicy({ metadata: { namespace, name }, spec = {} }: NetworkPolicy): NamedObject<KeptPolicy> {
  // The API server always fills in `policyTypes`.
  const types = spec.policyTypes ?? ["Ingress", "Egress"];
  return { name: `${namespace}/${name}`, object: { metadata: { namespace, name }, text: JSON.stringify(spec), types } };
}

export function keepClusterPolicy({
  metadata: { name },
  spec,
}: ClusterNetworkPolicy): NamedObject<ClusterPolicyObject> {
  return { name, object: { metadata: { name }, spec } };
}

export function keepNode({ name, labels, underlay, mesh }: NodeFacts): NamedObject<NodeObject> {
  return { name, object: { name, labels, addresses: underlay, meshAddresses: mesh } };
}

/** The named ports of the containers that run as long as the pod. */
function namedPorts({ containers, initContainers = [] }: KubePod["spec"]): readonly NamedPort[] {
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === "Always");
  return [...containers, ...sidecars]
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ name, protocol = "TCP", containerPort }) => (name ? [{ name, protocol, port: containerPort }] : []));
}
