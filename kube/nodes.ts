/** The cluster's nodes as the agent and the controller need them, kept by a watch. */

import type { Labels } from "../api/policy-types.ts";
import { type PeerKey, parsePeerKey } from "../base/host-id.ts";
import { isIp } from "../base/ip.ts";
import { abridged } from "../base/lists.ts";
import { Mirror } from "./mirror.ts";
import type { Condition, Node } from "./objects.ts";

export interface NodeAddresses {
  /** Its addresses outside the mesh. */
  readonly underlay: readonly string[];
  /** The addresses that its agent reported. */
  readonly mesh: readonly string[];
  /** The address of its anonymous client, which is not in `mesh`. */
  readonly serviceClient?: string | undefined;
}

/** On each Node object: the addresses that the node itself has on the mesh, with commas. Its own agent writes it. */
export const meshAddresses = "weave/mesh-addresses";
/** The address with which pods see the other hosts' connections to Services through this node. */
export const serviceClientAnnotation = "weave/service-client";
/** The public key of the node's router, which the controller admits. */
export const routerKeyAnnotation = "weave/router-key";
/** The mesh of the node's router (enrolment.ts); empty until the router has the address ring. */
export const meshIdAnnotation = "weave/mesh-id";

/** The InternalIPs that are on the mesh, with commas. The controller writes both in one request. */
export const nodeIpsAnnotation = "weave/node-ips";

export interface NodeFacts extends NodeAddresses {
  readonly name: string;
  readonly labels: Labels;
  /** Its router's key; undefined until its agent has written a valid one. */
  readonly key: PeerKey | undefined;
  /** Undefined: its router has no address ring. */
  readonly meshId: string | undefined;
  /** Its first addresses in its site and its first ExternalIPs, where its router is dialled. */
  readonly internal: readonly string[];
  readonly external: readonly string[];
  /** Its kubelet reports that it is ready. */
  readonly isReady: boolean;
  readonly kubeletVersion: string | undefined;
  /** The current `NetworkUnavailable` condition. */
  readonly network: Condition | undefined;
}

/** The limit for each address type. Some clouds list every address of every interface. */
const addressesMax = 4;
/** Enough for a gateway and some exposed addresses, in both families. */
export const meshAddressesMax = 32;

const namedMax = 10;

/** For a message. */
export function namesOf(nodes: readonly { readonly name: string }[]): string {
  const names = nodes.map(({ name }) => name);
  return abridged(names, namedMax);
}

export class Nodes extends Mirror<NodeFacts, Node> {
  constructor() {
    super((node) => ({ name: node.metadata.name, object: factsOf(node) }));
  }
}

/** The Node's InternalIPs that are on the mesh. An agent can write the annotation, but no addresses. */
export function nodeIpsOf({ metadata, status }: Node): readonly string[] {
  const named = (metadata.annotations?.[nodeIpsAnnotation] ?? "").split(",", 2);
  return named.filter((one) =>
    status?.addresses?.some(({ type, address }) => type === "InternalIP" && address === one),
  );
}

/** Kubelet's `--node-ip`, the primary family first. Empty without `--cloud-provider=external`. */
export function siteAddresses({ metadata }: Node): readonly string[] {
  return (metadata.annotations?.["alpha.kubernetes.io/provided-node-ip"] ?? "").split(",", 2).filter(isIp);
}

export function factsOf(node: Node): NodeFacts {
  const { metadata, status } = node;
  const addressesOf = (kind: string) =>
    (status?.addresses ?? []).flatMap(({ type, address }) => (type === kind && isIp(address) ? [address] : []));
  // Routers cannot be dialled through the mesh, and a former address on it may be a pod's now.
  const internal = nodeIpsOf(node).length > 0 ? siteAddresses(node) : addressesOf("InternalIP");
  const condition = (kind: string) => status?.conditions?.find(({ type }) => type === kind);
  return {
    name: metadata.name,
    labels: metadata.labels ?? {},
    key: parsePeerKey(metadata.annotations?.[routerKeyAnnotation] ?? ""),
    meshId: metadata.annotations?.[meshIdAnnotation] || undefined,
    internal: internal.slice(0, addressesMax),
    external: addressesOf("ExternalIP").slice(0, addressesMax),
    underlay: [...internal, ...addressesOf("ExternalIP")],
    mesh: (metadata.annotations?.[meshAddresses] ?? "").split(",", meshAddressesMax).filter(isIp),
    serviceClient: [metadata.annotations?.[serviceClientAnnotation] ?? ""].find(isIp),
    isReady: condition("Ready")?.status === "True",
    kubeletVersion: status?.nodeInfo?.kubeletVersion,
    network: condition("NetworkUnavailable"),
  };
}
