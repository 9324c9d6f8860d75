/**
 * The addresses of a Node in a cluster across sites, where the controller takes the place of a cloud provider. Pure.
 * See docs/design/kubernetes.md#nodes-in-several-sites.
 */
import { familyOf } from "../../base/ip.ts";
import { areSameItems } from "../../base/lists.ts";
import { nodeFacts, nodeIpsAnnotation, nodeIpsOf, siteAddresses } from "../nodes.ts";
import type { KubePod, Node } from "../objects.ts";

const uninitialized = "node.cloudprovider.kubernetes.io/uninitialized";

/** The next change of a Node, as a strategic merge patch. */
export interface NodeChange {
  readonly subresource: "/status" | "";
  readonly patch: { readonly metadata?: object; readonly spec?: object; readonly status?: object };
}

/** Returns, for each IP family of the node, the first address on the mesh that the node's agent reports. */
export function claimedAddresses(node: Node): readonly string[] {
  const { mesh } = nodeFacts(node);
  return siteAddresses(node).flatMap((site) => mesh.find((address) => familyOf(address) === familyOf(site)) ?? []);
}

/**
 * Returns the next patch for the Node, or undefined if none is needed now. The taint `uninitialized` is removed last,
 * so that pods start only when the Node has its address on the mesh.
 */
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
  const isSameEntry = (a: (typeof present)[number], b: (typeof present)[number]) =>
    a.type === b.type && a.address === b.address;
  if (!areSameItems(addresses, present, isSameEntry) || !areSameItems(mesh, nodeIpsOf(node))) {
    const metadata = { annotations: { [nodeIpsAnnotation]: mesh.join() || null } };
    // Without the `$patch` directive, the API server would merge the old and new addresses by their type.
    const status = { addresses: [...addresses, { $patch: "replace" }] };
    return { subresource: "/status", patch: { metadata, status } };
  }
  const taints = node.spec?.taints ?? [];
  if (mesh.length === 0 || !taints.some(({ key }) => key === uninitialized)) return undefined;
  return { subresource: "", patch: { spec: { taints: taints.filter(({ key }) => key !== uninitialized) } } };
}

/**
 * Whether a pod with `hostNetwork` has an outdated address and must be replaced. Kubelet updates the pod's `hostIP`,
 * but keeps the `podIP` with which the pod started, and Services use the `podIP`. The chart's admission policy
 * `weave-stale-pods` checks the same conditions.
 */
export function isStale({ metadata, status }: KubePod): boolean {
  const isReplaced = metadata.ownerReferences?.some(({ kind }) => /^(Daemon|Replica|Stateful)Set$/.test(kind));
  const hasMoved = Boolean(status?.podIP && status.hostIP && status.podIP !== status.hostIP);
  return isReplaced === true && hasMoved && metadata.deletionTimestamp === undefined;
}
