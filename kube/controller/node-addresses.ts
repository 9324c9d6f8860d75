/**
 * The addresses of a Node in a cluster across sites, where the controller takes the place of a cloud provider. Pure.
 * See docs/decisions/0050-nodes-in-several-sites.md.
 */
import { familyOf } from "../../base/ip.ts";
import { factsOf, nodeIpsAnnotation, nodeIpsOf, siteAddresses } from "../nodes.ts";
import type { Node, Pod } from "../objects.ts";

const uninitialized = "node.cloudprovider.kubernetes.io/uninitialized";

/** The next change of a Node, as a strategic merge patch. */
export interface NodeChange {
  readonly subresource: "/status" | "";
  readonly patch: { readonly metadata?: object; readonly spec?: object; readonly status?: object };
}

/** The first address on the mesh that the agent reports in each of the node's families. */
export function claimedAddresses(node: Node): readonly string[] {
  const { mesh } = factsOf(node);
  return siteAddresses(node).flatMap((site) => mesh.find((one) => familyOf(one) === familyOf(site)) ?? []);
}

/** Undefined: nothing is to be changed now. The taint goes last, so that pods start with the address on the mesh. */
export function addressChange(
  node: Node,
  mesh: readonly string[],
  publicAddress: string | undefined,
): NodeChange | undefined {
  const present = node.status?.addresses ?? [];
  const addresses = [
    ...(mesh.length > 0 ? mesh : siteAddresses(node)).map((address) => ({ type: "InternalIP", address })),
    ...(publicAddress === undefined ? [] : [{ type: "ExternalIP", address: publicAddress }]),
    ...present.filter(({ type }) => type !== "InternalIP" && type !== "ExternalIP"),
  ];
  const textOf = (list: typeof present) => list.map(({ type, address }) => `${type} ${address}`).join();
  if (textOf(addresses) !== textOf(present) || mesh.join() !== nodeIpsOf(node).join()) {
    const metadata = { annotations: { [nodeIpsAnnotation]: mesh.join() || null } };
    // Without the directive the API server merges addresses by their type.
    const status = { addresses: [...addresses, { $patch: "replace" }] };
    return { subresource: "/status", patch: { metadata, status } };
  }
  const taints = node.spec?.taints ?? [];
  if (mesh.length === 0 || !taints.some(({ key }) => key === uninitialized)) return undefined;
  return { subresource: "", patch: { spec: { taints: taints.filter(({ key }) => key !== uninitialized) } } };
}

/**
 * Whether a pod in its node's network must be replaced. Kubelet updates its `hostIP`, but keeps the `podIP` with which it
 * started, and Services use that one. The policy weave-stale-pods has the same conditions.
 */
export function isStale({ metadata, status }: Pod): boolean {
  const isReplaced = metadata.ownerReferences?.some(({ kind }) => /^(Daemon|Replica|Stateful)Set$/.test(kind));
  const hasMoved = Boolean(status?.podIP && status.hostIP && status.podIP !== status.hostIP);
  return isReplaced === true && hasMoved && metadata.deletionTimestamp === undefined;
}
