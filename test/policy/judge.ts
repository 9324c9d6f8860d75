/**
 * The meaning of NetworkPolicy (networking.k8s.io/v1), read from Kubernetes' own documentation and API reference and
 * from nothing else: may this packet, the first of its connection, pass? Written to be compared with the API's text
 * sentence by sentence; the router's rules for the same objects are tested against it.
 */
import type {
  EgressRule,
  IngressRule,
  PeerObject,
  PodObject,
  PolicyObject,
  PolicyObjects,
  PortObject,
  Protocol,
} from "../../api/policy-types.ts";
import { blockHas, digitsOf } from "./digits.ts";
import { selects } from "./judge-labels.ts";
import { clusterTierSays } from "./judge-tiers.ts";

export interface Probe {
  /** Addresses as text, both of one family. An address that no pod has is outside. */
  readonly from: string;
  readonly to: string;
  readonly protocol: Protocol;
  /** That is spoken to. */
  readonly port: number;
}

/** One end of a connection: a pod, or only an address. */
interface End {
  readonly address: string;
  readonly pod: PodObject | undefined;
}

/** Both ends must agree; a pod never cuts itself off from itself. */
export function isAllowed(objects: PolicyObjects, probe: Probe): boolean {
  const [from, to] = [endAt(objects, probe.from), endAt(objects, probe.to)];
  if (from.pod !== undefined && from.pod === to.pod) return true;
  return maySend(objects, from, to, probe) && mayReceive(objects, from, to, probe);
}

function endAt({ pods }: PolicyObjects, address: string): End {
  const digits = digitsOf(address);
  return { address, pod: pods.find((pod) => pod.addresses.some((own) => digitsOf(own) === digits)) };
}

/** The Admin tier comes first. Then an isolated pod needs a policy that allows it; for others the Baseline tier decides. */
function maySend(objects: PolicyObjects, from: End, to: End, probe: Probe): boolean {
  const says = (tier: "Admin" | "Baseline") => clusterTierSays(objects, tier, "egress", { from, to, probe });
  if (says("Admin") !== undefined) return says("Admin") === "Accept";
  const policies = policiesOf(objects, from).filter(isForEgress);
  if (policies.length === 0) return says("Baseline") !== "Deny";
  return policies.some((policy) =>
    (policy.spec.egress ?? []).some(
      (rule: EgressRule) => peersHave(objects, policy, rule.to, to) && portsHave(rule.ports, to, probe),
    ),
  );
}

function mayReceive(objects: PolicyObjects, from: End, to: End, probe: Probe): boolean {
  const says = (tier: "Admin" | "Baseline") => clusterTierSays(objects, tier, "ingress", { from, to, probe });
  if (says("Admin") !== undefined) return says("Admin") === "Accept";
  const policies = policiesOf(objects, to).filter(isForIngress);
  if (policies.length === 0) return says("Baseline") !== "Deny";
  return policies.some((policy) =>
    (policy.spec.ingress ?? []).some(
      (rule: IngressRule) => peersHave(objects, policy, rule.from, from) && portsHave(rule.ports, to, probe),
    ),
  );
}

function policiesOf({ policies }: PolicyObjects, { pod }: End): readonly PolicyObject[] {
  if (pod === undefined) return [];
  return policies.filter(
    ({ metadata, spec }) => metadata.namespace === pod.namespace && selects(spec.podSelector ?? {}, pod.labels),
  );
}

/** Without `policyTypes` every policy applies to ingress, and to egress if it has an egress rule. */
function isForIngress({ spec: { policyTypes = [] } }: PolicyObject): boolean {
  return policyTypes.length === 0 || policyTypes.includes("Ingress");
}

function isForEgress({ spec: { policyTypes = [], egress = [] } }: PolicyObject): boolean {
  return policyTypes.length === 0 ? egress.length > 0 : policyTypes.includes("Egress");
}

/** Without a list, or with an empty one, all peers match. */
function peersHave(
  objects: PolicyObjects,
  policy: PolicyObject,
  peers: readonly PeerObject[] | undefined,
  end: End,
): boolean {
  if (peers === undefined || peers.length === 0) return true;
  return peers.some((peer) => peerHas(objects, policy, peer, end));
}

function peerHas(objects: PolicyObjects, policy: PolicyObject, peer: PeerObject, { address, pod }: End): boolean {
  const { ipBlock, namespaceSelector, podSelector } = peer;
  if (ipBlock !== undefined) {
    return blockHas(ipBlock.cidr, address) && !(ipBlock.except ?? []).some((except) => blockHas(except, address));
  }
  if (pod === undefined) return false;
  if (namespaceSelector === undefined) {
    return podSelector !== undefined && pod.namespace === policy.metadata.namespace && selects(podSelector, pod.labels);
  }
  const namespace = objects.namespaces.find(({ name }) => name === pod.namespace);
  return (
    namespace !== undefined && selects(namespaceSelector, namespace.labels) && selects(podSelector ?? {}, pod.labels)
  );
}

/** No list, or an empty one, is every port of every protocol. */
function portsHave(ports: readonly PortObject[] | undefined, to: End, probe: Probe): boolean {
  if (ports === undefined || ports.length === 0) return true;
  return ports.some((port) => portHas(port, to, probe));
}

function portHas({ protocol = "TCP", port, endPort }: PortObject, to: End, probe: Probe): boolean {
  if (protocol !== probe.protocol) return false;
  if (port === undefined) return true;
  if (typeof port === "number") return probe.port >= port && probe.port <= (endPort ?? port);
  const named = to.pod?.ports ?? [];
  return named.some((own) => own.name === port && own.protocol === protocol && own.port === probe.port);
}
