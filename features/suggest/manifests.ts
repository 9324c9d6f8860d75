/** Writes the permissions of one service as a NetworkPolicy, and its DNS names as ClusterNetworkPolicies. Pure. */
import type { ClusterProtocolObject, LabelSelector, PortObject } from "../../api/policy-types.ts";
import type { Direction } from "../policy/objects/policy.ts";
import { type ProtocolPortRange, portRangesOf } from "../policy/port-ranges.ts";
import type { ProtocolPort } from "../policy/verdict.ts";
import type { DomainPeer } from "./peers.ts";

/** The name of a service's NetworkPolicy, and the containers that the service's policies select. */
export interface SuggestionSubject {
  readonly namespace: string;
  readonly name: string;
  readonly selector: LabelSelector;
}

/** One peer that a service may communicate with, and all ports on which that traffic was recorded. */
export interface Permission {
  readonly peer: DomainPeer;
  readonly services: readonly ProtocolPort[];
}

export interface SuggestedManifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly spec: object;
}

/** The maximum number of rules in a ClusterNetworkPolicy, and of the domain names or ports in one rule. */
const itemsMax = 25;
/** The priority that comes last in a tier, so that all of an admin's own rules decide before the suggested rules. */
export const lastPriority = 1_000;

/** Returns the name of a service's first ClusterNetworkPolicy. Further ones append `.2`, `.3` and so on. */
export function namePolicyNameOf({ namespace, name }: Omit<SuggestionSubject, "selector">): string {
  return `${name}.${namespace}`;
}

export function networkPolicyOf(
  subject: SuggestionSubject,
  all: Readonly<Record<Direction, readonly Permission[]>>,
): SuggestedManifest {
  const rulesOn = (direction: Direction) =>
    byPorts(all[direction], ({ object }) => object).map(({ peers, ranges }) => ({
      [direction === "ingress" ? "from" : "to"]: peers,
      ports: ranges.map(portOf),
    }));
  const ingress = rulesOn("ingress");
  const egress = rulesOn("egress");
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: subject.name, namespace: subject.namespace },
    spec: {
      podSelector: subject.selector,
      policyTypes: ["Ingress", "Egress"],
      ...(ingress.length > 0 && { ingress }),
      ...(egress.length > 0 && { egress }),
    },
  };
}

/**
 * Builds the ClusterNetworkPolicies that permit a service's DNS names. Their tier is Admin, because the service's
 * NetworkPolicy would refuse a connection before the Baseline tier is reached.
 */
export function buildNamePolicies(
  subject: SuggestionSubject,
  egress: readonly Permission[],
): readonly SuggestedManifest[] {
  const rules = byPorts(egress, ({ object, domainName }) => (object === undefined ? domainName : undefined)).flatMap(
    ({ peers, ranges }) =>
      chunksOf(peers).flatMap((domainNames) =>
        chunksOf(ranges).map((some) => ({ action: "Accept", to: [{ domainNames }], protocols: some.map(protocolOf) })),
      ),
  );
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": subject.namespace } };
  return chunksOf(rules).map((some, at) => ({
    apiVersion: "policy.networking.k8s.io/v1alpha2",
    kind: "ClusterNetworkPolicy",
    metadata: { name: `${namePolicyNameOf(subject)}${at === 0 ? "" : `.${at + 1}`}` },
    spec: {
      tier: "Admin",
      priority: lastPriority,
      subject: { pods: { namespaceSelector, podSelector: subject.selector } },
      egress: some,
    },
  }));
}

/**
 * Groups peers into rules. Peers share a rule only if they have the same ports, because a rule permits all its ports to
 * all its peers.
 */
function byPorts<Peer>(permissions: readonly Permission[], written: (peer: DomainPeer) => Peer | undefined) {
  const entries = permissions.flatMap(({ peer, services }) => {
    const value = written(peer);
    return value === undefined ? [] : { value, ranges: portRangesOf(services) };
  });
  return Array.from(Map.groupBy(entries, ({ ranges }) => JSON.stringify(ranges)).values(), (same) => ({
    peers: [...new Map(same.map(({ value }) => [JSON.stringify(value), value])).values()],
    ranges: same[0]?.ranges ?? [],
  }));
}

function portOf({ protocol, port, last }: ProtocolPortRange): PortObject {
  return { ...(protocol !== "TCP" && { protocol }), port, ...(last > port && { endPort: last }) };
}

function protocolOf({ protocol, port, last }: ProtocolPortRange): ClusterProtocolObject {
  const destinationPort = last > port ? { range: { start: port, end: last } } : { number: port };
  return { [protocol.toLowerCase()]: { destinationPort } };
}

function chunksOf<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  return [...Map.groupBy(items, (_, at) => Math.floor(at / itemsMax)).values()];
}
