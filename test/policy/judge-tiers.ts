/**
 * The meaning of ClusterNetworkPolicy (policy.networking.k8s.io/v1alpha2), for the judge: the API's text applied to one
 * packet, rule after rule. Three decisions are weave's own: equal priorities go by name, a node's addresses on the mesh
 * count as the node, and a sender that may be a pod, but is not known as one, matches every Deny rule.
 */
import type {
  ClusterPeerObject,
  ClusterPodsObject,
  ClusterProtocolObject,
  PodObject,
  PolicyObjects,
  Protocol,
} from "../../api/policy-types.ts";
import { blockHas, isSameAddress } from "./digits.ts";
import { selects } from "./judge-labels.ts";

/** The pod ranges of the drawn clusters. */
export const podRanges = ["10.32.0.0/16", "fd00::/64"];

interface End {
  readonly address: string;
  readonly pod: PodObject | undefined;
}

interface Packet {
  readonly from: End;
  readonly to: End;
  readonly probe: { readonly protocol: Protocol; readonly port: number };
}

/** Undefined: the next tier decides. */
export function clusterTierSays(
  objects: PolicyObjects,
  tier: "Admin" | "Baseline",
  direction: "ingress" | "egress",
  packet: Packet,
): "Accept" | "Deny" | undefined {
  const [subject, other] = direction === "egress" ? [packet.from, packet.to] : [packet.to, packet.from];
  const policies = (objects.clusterPolicies ?? [])
    .filter(({ spec }) => spec.tier === tier && podsHave(objects, spec.subject, subject))
    .toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))
    .toSorted((a, b) => a.spec.priority - b.spec.priority);
  for (const { spec } of policies)
    for (const rule of spec[direction] ?? []) {
      const peers: readonly ClusterPeerObject[] = "from" in rule ? rule.from : rule.to;
      const deniesPods = rule.action === "Deny" && peers.some(({ pods, namespaces }) => pods ?? namespaces);
      const isSuspect = deniesPods && mayBeUnknownPod(objects, other);
      if (!isSuspect && !peers.some((peer) => peerHas(objects, peer, other))) continue;
      if (rule.protocols !== undefined && !rule.protocols.some((one) => protocolHas(one, packet))) continue;
      return rule.action === "Pass" ? undefined : rule.action;
    }
  return undefined;
}

function mayBeUnknownPod({ nodes = [] }: PolicyObjects, { address, pod }: End): boolean {
  const isNode = nodes.some(({ meshAddresses }) => meshAddresses.some((own) => isSameAddress(own, address)));
  return pod === undefined && !isNode && podRanges.some((range) => blockHas(range, address));
}

function podsHave(objects: PolicyObjects, { namespaces, pods }: ClusterPodsObject, { pod }: End): boolean {
  const namespace = objects.namespaces.find(({ name }) => name === pod?.namespace);
  if (pod === undefined || namespace === undefined) return false;
  if (pods === undefined) return namespaces !== undefined && selects(namespaces, namespace.labels);
  return selects(pods.namespaceSelector ?? {}, namespace.labels) && selects(pods.podSelector, pod.labels);
}

function peerHas(objects: PolicyObjects, peer: ClusterPeerObject, end: End): boolean {
  const { nodes, networks } = peer;
  const isEnd = (address: string) => isSameAddress(address, end.address);
  const all = objects.nodes ?? [];
  if (nodes !== undefined)
    return all.some((node) => selects(nodes, node.labels) && [...node.addresses, ...node.meshAddresses].some(isEnd));
  if (networks === undefined) return podsHave(objects, peer, end);
  const aliases = all.filter(({ meshAddresses }) => meshAddresses.some(isEnd)).flatMap(({ addresses }) => addresses);
  return [end.address, ...aliases].some((address) => networks.some((cidr) => blockHas(cidr, address)));
}

function protocolHas(match: ClusterProtocolObject, { to, probe: { protocol, port } }: Packet): boolean {
  if (match.destinationNamedPort !== undefined)
    return (to.pod?.ports ?? []).some(
      (own) => own.name === match.destinationNamedPort && own.protocol === protocol && own.port === port,
    );
  const { number, range } = { TCP: match.tcp, UDP: match.udp, SCTP: match.sctp }[protocol]?.destinationPort ?? {};
  return port === number || (range !== undefined && range.start <= port && port <= range.end);
}
