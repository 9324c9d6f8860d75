/**
 * Decides whether policies protect a container from incoming connections. It is not enough that a policy selects the
 * container, because the policy may allow everything. So the rules are evaluated for an unrelated client: a container
 * without labels, in a namespace that no policy names. The module is pure.
 */
import type { ProtectionView } from "../../api/mesh-map.ts";
import { IpSet } from "../../base/ip-set.ts";
import { decidedPorts } from "./compiler/ports.ts";
import { policiesOn, rulesOf } from "./compiler/subjects.ts";
import type { DomainSnapshot } from "./evaluator.ts";
import type { Cluster } from "./objects/cluster.ts";
import { parseBlock, readIp } from "./objects/ip.ts";
import type { PodSource } from "./objects/objects.ts";
import { hostLabelKey } from "./objects/owner-labels.ts";
import { noNamespace, type Pod } from "./objects/pod.ts";
import { type PodPeer, type PolicyRule, portMax, protocols } from "./objects/policy.ts";
import { podAt } from "./verdict.ts";
import type { Viewpoints } from "./viewpoint.ts";

const unknownProtection: ProtectionView = {
  state: "unknown",
  ingress: [],
  egress: [],
  openPorts: [],
  ownNetworks: [],
};

/** The labels that every container or namespace has, whatever its author chose. */
const universalLabels = [hostLabelKey, "kubernetes.io/metadata.name"];

/**
 * Returns a function that gives the protection of the container with an address, on any host. A call costs
 * O(policies) if the container or the policies have changed since the last one.
 */
export function protectionFinder(
  snapshots: Readonly<Record<PodSource, DomainSnapshot>>,
  viewpoints: Viewpoints,
): (address: string) => ProtectionView {
  return (address) => {
    const ip = readIp(address);
    if (ip === undefined) return unknownProtection;
    const ends = { from: ip, to: ip };
    const { objects, host } = viewpoints(ends, (source) => snapshots[source](ends));
    const cluster = host.domains?.at(ip.text) ?? objects;
    // A string names a cluster whose policies only its nodes have.
    if (typeof cluster === "string") return unknownProtection;
    const pod = podAt(cluster, ip.text);
    const isKnown = pod !== undefined && pod.namespace !== noNamespace && pod.otherDomain === undefined;
    return isKnown ? cachedProtectionOf(pod, cluster) : unknownProtection;
  };
}

/** Each pod's last result, with the inputs that it was computed from. An open map asks for all pods every 2 s. */
const results = new WeakMap<Pod, { policies: Cluster["policies"]; others: string; protection: ProtectionView }>();

function cachedProtectionOf(pod: Pod, cluster: Cluster): ProtectionView {
  const { policies, namespaces, podRanges } = cluster;
  const others = JSON.stringify([namespaces.get(pod.namespace), podRanges]);
  const last = results.get(pod);
  if (last?.policies === policies && last.others === others) return last.protection;
  const protection = protectionOf(pod, cluster);
  results.set(pod, { policies, others, protection });
  return protection;
}

export function protectionOf(pod: Pod, cluster: Cluster): ProtectionView {
  const selecting = policiesOn("ingress", pod, cluster);
  const { rules } = rulesOf("ingress", selecting);
  const known = rules.filter(({ isForStrangers }) => !isForStrangers);
  const clientsOf = new Map(known.map((rule) => [rule, matchedClients(rule, cluster)]));
  const acceptedBy = (matching: readonly PolicyRule[]) =>
    protocols.map((protocol) => ({ protocol, ranges: acceptedPorts(matching, protocol, pod) }));
  const toUnrelated = acceptedBy(known.filter((rule) => clientsOf.get(rule) !== "some"));
  // The clients that fare worst match every Deny rule and no selective Accept rule. A Pass rule may help or harm them.
  const toWorst = [["Deny"], ["Deny", "Pass"]].flatMap((actions) =>
    acceptedBy(known.filter((rule) => actions.includes(rule.action) || clientsOf.get(rule) === "all")),
  );
  const ownNetworks = (pod.ownNetworks ?? []).map(({ name }) => name);
  const isWhole = ({ ranges }: (typeof toWorst)[number]) => ranges.some(isEveryPort);

  let state: ProtectionView["state"] = "protected";
  if (toUnrelated.some(isWhole) || ownNetworks.length > 0) state = "partial";
  // A policy that only blocks SCTP protects next to no program.
  if (toWorst.filter(({ protocol }) => protocol !== "SCTP").every(isWhole)) state = "unprotected";
  const openPorts = toUnrelated.flatMap(({ protocol, ranges }) =>
    ranges.map((range) => formatPorts(protocol.toLowerCase(), range)),
  );
  const ingress = selecting.map(({ id }) => id);
  const egress = policiesOn("egress", pod, cluster).map(({ id }) => id);
  return { state, ingress, egress, openPorts, ownNetworks };
}

interface PortRange {
  readonly first: number;
  readonly last: number;
}

/** Returns the ports that the rules accept, with adjacent ranges merged. */
function acceptedPorts(
  rules: readonly PolicyRule[],
  protocol: (typeof protocols)[number],
  pod: Pod,
): readonly PortRange[] {
  const ranges: PortRange[] = [];
  for (const { first, last, rule } of decidedPorts(rules, protocol, pod.ports)) {
    if (rule.action !== "Accept") continue;
    const previous = ranges.at(-1);
    if (previous?.last === first - 1) ranges[ranges.length - 1] = { first: previous.first, last };
    else ranges.push({ first, last });
  }
  return ranges;
}

/** No program listens on port 0, and a policy cannot name it. */
function isEveryPort({ first, last }: PortRange): boolean {
  return first <= 1 && last === portMax;
}

function formatPorts(protocol: string, range: PortRange): string {
  if (isEveryPort(range)) return `${protocol}/all`;
  return range.first === range.last ? `${protocol}/${range.first}` : `${protocol}/${range.first}-${range.last}`;
}

/**
 * The containers that a rule or a peer matches: `all`, `most` (all but listed exceptions, and so an unrelated client),
 * or only `some` that it lists.
 */
type Clients = "all" | "most" | "some";

function matchedClients({ peers }: PolicyRule, { podRanges }: Cluster): Clients {
  if (peers === undefined) return "all";
  const blocks = peers.filter((peer) => peer.kind === "block");
  const ranges = podRanges.flatMap((text) => parseBlock(text) ?? []);
  const coversRange = (set: IpSet) => ranges.some((range) => set.covers(range));
  const matched = peers.filter((peer) => peer.kind === "pods").map(selectedClients);
  const addresses = IpSet.of(blocks.map(({ block, except }) => IpSet.of([block]).without(IpSet.of(except))));
  if (matched.includes("all") || coversRange(addresses)) return "all";
  const hasMost = blocks.some(({ block, except }) => coversRange(IpSet.of([block])) && !coversRange(IpSet.of(except)));
  return matched.includes("most") || hasMost ? "most" : "some";
}

function selectedClients({ namespaces, pods }: PodPeer): Clients {
  if (typeof namespaces === "string") return "some";
  const selective = [...namespaces.requirements, ...pods.requirements].filter(
    ({ key, operator }) => !(operator === "Exists" && universalLabels.includes(key)),
  );
  if (selective.length === 0) return "all";
  const excludesOnly = selective.every(
    ({ key, operator }) => operator === "NotIn" || (operator === "DoesNotExist" && !universalLabels.includes(key)),
  );
  return excludesOnly ? "most" : "some";
}
