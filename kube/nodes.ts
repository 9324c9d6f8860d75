/** The cluster's nodes as the agent and the controller need them, kept by a watch. */

import type { Labels } from "../api/policy-types.ts";
import { type PeerKey, parsePeerKey } from "../base/host-id.ts";
import { isIp } from "../base/ip.ts";
import { abridged } from "../base/lists.ts";
import { Mirror } from "./mirror.ts";
import type { Condition, Node } from "./objects.ts";

export interface NodeAddresses {
  /** The node's addresses outside the mesh. */
  readonly underlay: readonly string[];
  /** The node's addresses on the mesh, as its agent reported them. */
  readonly mesh: readonly string[];
  /** The source address that pods see when other hosts connect to Services through this node. It is not in `mesh`. */
  readonly serviceClient?: string | undefined;
}

/** The Node annotation with the node's own addresses on the mesh, separated by commas. The node's agent writes it. */
export const meshAddresses = "weave/mesh-addresses";
/** The Node annotation with the source address that pods see when other hosts connect to Services through this node. */
export const serviceClientAnnotation = "weave/service-client";
/** The Node annotation with the public key of the node's router, which the controller admits. */
export const routerKeyAnnotation = "weave/router-key";
/**
 * The Node annotation that identifies the router's mesh (enrolment.ts). Empty until the router has the address ring.
 */
export const meshIdAnnotation = "weave/mesh-id";

/**
 * The Node annotation that lists those InternalIPs that are on the mesh, separated by commas. The controller writes the
 * annotation and the InternalIPs in one request.
 */
export const nodeIpsAnnotation = "weave/node-ips";

export interface NodeFacts extends NodeAddresses {
  readonly name: string;
  readonly labels: Labels;
  /** The key of the node's router. Undefined until the node's agent has written a valid key. */
  readonly key: PeerKey | undefined;
  /** Identifies the mesh of the node's router. Undefined if the router has no address ring. */
  readonly meshId: string | undefined;
  /**
   * The addresses at which the node's router is dialled. `internal` has the first few addresses within the node's site,
   * and `external` the first few ExternalIPs.
   */
  readonly internal: readonly string[];
  readonly external: readonly string[];
  /** Whether kubelet reports the Node as ready. */
  readonly isReady: boolean;
  readonly kubeletVersion: string | undefined;
  /** The current `NetworkUnavailable` condition. */
  readonly network: Condition | undefined;
}

/** The maximum number of a Node's addresses of each type to dial. Some clouds list every address of every interface. */
const addressesMax = 4;
/** The limit on a Node's mesh addresses. It is enough for a gateway and some exposed addresses, in both families. */
export const meshAddressesMax = 32;

const namedMax = 10;

/** Returns the names of the nodes as an abridged list, for use in a message. */
export function nodeNamesText(nodes: readonly { readonly name: string }[]): string {
  const names = nodes.map(({ name }) => name);
  return abridged(names, namedMax);
}

export class Nodes extends Mirror<NodeFacts, Node> {
  constructor() {
    super((node) => ({ name: node.metadata.name, object: nodeFacts(node) }));
  }
}

/**
 * Returns the Node's InternalIPs that are on the mesh. An entry of the annotation counts only if it is also in the
 * Node's status, because an agent is allowed to write the annotation, but not the addresses.
 */
export function nodeIpsOf({ metadata, status }: Node): readonly string[] {
  const named = (metadata.annotations?.[nodeIpsAnnotation] ?? "").split(",", 2);
  return named.filter((ip) => status?.addresses?.some(({ type, address }) => type === "InternalIP" && address === ip));
}

/** Returns kubelet's `--node-ip`, the primary family first. Empty unless kubelet has `--cloud-provider=external`. */
export function siteAddresses({ metadata }: Node): readonly string[] {
  return (metadata.annotations?.["alpha.kubernetes.io/provided-node-ip"] ?? "").split(",", 2).filter(isIp);
}

export function nodeFacts(node: Node): NodeFacts {
  const { metadata, status } = node;
  const addressesOf = (kind: string) =>
    (status?.addresses ?? []).flatMap(({ type, address }) => (type === kind && isIp(address) ? [address] : []));
  // If the InternalIPs are on the mesh, use the site addresses instead. Routers cannot be dialled through the mesh, and
  // a former address on the mesh may now belong to a pod.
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
