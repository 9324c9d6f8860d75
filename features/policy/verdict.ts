/**
 * Explains whether one container may connect to another, and which policies decide. It evaluates the policies for a
 * single pair of addresses, whereas the compiler writes rules for all pairs.
 */
import type { Protocol } from "../../api/policy-types.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { isOf } from "./compiler/blocks.ts";
import { permitsByName } from "./compiler/domain-names.ts";
import { resolverPort } from "./compiler/frame.ts";
import { decidedPorts, spansOf } from "./compiler/ports.ts";
import { contestedBy, isolates, policiesOn, rulesOf } from "./compiler/subjects.ts";
import { appliedOf, byDefault, decidingWithoutPort } from "./compiler/tiers.ts";
import type { Cluster } from "./objects/cluster.ts";
import { blockContains, type NumberedIp, parseBlock, readIp } from "./objects/ip.ts";
import { noNamespace, type Pod } from "./objects/pod.ts";
import { type Direction, directions, type Peer, type PolicyRule, protocols, selectsPod } from "./objects/policy.ts";

export interface PolicyEnds {
  readonly from: NumberedIp;
  readonly to: NumberedIp;
  /** The address that the client connected to, if the host has translated it into `to`. */
  readonly dialled?: NumberedIp;
}

export interface ProtocolPort {
  readonly protocol: Protocol;
  readonly port: number;
}

/** Everything that the policies say about connections between two addresses, before a port is chosen. */
export interface Relation {
  /**
   * The reason why no policy applies, if there is one. A pod may always reach `itself`. Policies do not cover an
   * `own-network` of the container's runtime. A Kubernetes node reaches its pods (`own-host`), and they reach the node
   * unless a ClusterNetworkPolicy has a rule for that.
   */
  readonly exempt: "itself" | "own-network" | "own-host" | undefined;
  readonly from: Pod | undefined;
  readonly to: Pod | undefined;
  readonly egress: DirectionRelation;
  readonly ingress: DirectionRelation;
}

export interface DirectionRelation {
  /** NetworkPolicies that isolate the pod at this end. */
  readonly isolatedBy: readonly string[];
  /** The rules that match the other end on at least one port, in order of precedence. */
  readonly rules: readonly PolicyRule[];
  /** Whether a rule has `domainNames`, but this container has resolved none of them to the other end's address. */
  readonly hasOtherNames?: boolean;
  /** Present if this end follows another policy domain. `cluster` names that domain if this host lacks its policies. */
  readonly otherDomain?: { readonly cluster: string | null; readonly isService?: boolean };
}

export interface PolicyDomains {
  /**
   * Returns the policy domain whose policies apply at an address: its objects, or only its name if it is a cluster
   * whose objects this host lacks. Returns undefined for the domain in which the verdict is being computed.
   */
  at(address: string): Cluster | string | undefined;
  /** Returns the name of the cluster that offers the address as a Kubernetes Service, if any. */
  serving(address: string): string | undefined;
}

/** The rule that accepts a connection at each end. It is undefined if that end needs no rule, or if no rule accepts. */
export interface Passes {
  readonly egress: PolicyRule | undefined;
  readonly ingress: PolicyRule | undefined;
}

export interface PolicyVerdict extends Passes {
  readonly isAllowed: boolean;
  /** For each end, the Pass rules that apply to the connection, followed by the rule that decides. */
  readonly applied: Readonly<Record<Direction, readonly PolicyRule[]>>;
}

/** A range of ports, from `first` to `last` inclusive, that the same rules open. */
export interface OpenPortRange extends Passes {
  readonly protocol: Protocol;
  readonly first: number;
  readonly last: number;
}

/**
 * The built-in rule that accepts a container's queries to its resolver's DNS servers. Outside Kubernetes it precedes
 * all egress rules, as in the nftables rules (`compiler/frame.ts`).
 */
const dnsRule: PolicyRule = {
  id: "built-in DNS",
  tier: "Admin",
  action: "Accept",
  peers: undefined,
  ports: (["TCP", "UDP"] as const).map((protocol) => ({ protocol, port: { first: resolverPort, last: resolverPort } })),
};

/** Finds the rules of one policy domain that apply between two addresses. `own` lists the addresses of this host. */
export function relationOf(cluster: Cluster, ends: PolicyEnds, own: readonly string[]): Relation {
  const from = podAt(cluster, ends.from.text);
  const to = podAt(cluster, ends.to.text);
  const on = (direction: Direction): DirectionRelation => {
    const isEgress = direction === "egress";
    const at = isEgress ? ends.from : ends.to;
    const address = isEgress ? ends.to : ends.from;
    const remotePod = isEgress ? to : from;
    const peer = identifies(address, remotePod) ? remotePod : undefined;
    const { selecting, all, resolvers } = rulesAt(cluster, direction, at);
    const isStranger = selecting.length > 0 && ![...cluster.pods.values()].some((pod) => identifies(address, pod));
    const names = cluster.resolved?.get(at.text)?.filter((named) => named.address === address.text) ?? [];
    const matches = (rule: PolicyRule) =>
      matchesPeer(cluster, rule, peer, address) || names.some((named) => permitsByName(rule, named));
    const rules = all.filter((rule) => (isStranger || !rule.isForStrangers) && matches(rule));
    const hasOtherNames = all.some((rule) => rule.domainNames !== undefined && !rules.includes(rule));
    const isDnsQuery = isEgress && resolvers.includes((ends.dialled ?? ends.to).text);
    const isolatedBy = [...new Set(selecting.filter(isolates).map(({ id }) => id))];
    return { isolatedBy, rules: isDnsQuery ? [dnsRule, ...rules] : rules, ...(hasOtherNames && { hasOtherNames }) };
  };
  const relation = { exempt: undefined, from, to, egress: on("egress"), ingress: on("ingress") };
  const isOwn = ({ text }: NumberedIp) => own.some((address) => readIp(address)?.text === text);
  if (from === to && identifies(ends.from, from)) return { ...relation, exempt: "itself" };
  if (cluster.appliesToHost) return { ...relation, exempt: meshExemption(cluster, ends, relation) };
  if (isOwn(ends.from) && to?.isHere) return { ...relation, exempt: "own-host" };
  if (!(isOwn(ends.to) && from?.isHere)) return relation;
  // NetworkPolicy does not isolate a pod from its own host.
  const rules = relation.egress.rules.filter(isOfClusterPolicy);
  if (rules.length === 0) return { ...relation, exempt: "own-host" };
  return { ...relation, egress: { isolatedBy: [], rules: [...rules, byDefault] } };
}

/**
 * Finds the rules that apply between two addresses, taking each end's rules from its own policy domain. An end whose
 * policies this host cannot know is assumed to accept everything.
 */
export function relationAcross(
  cluster: Cluster,
  ends: PolicyEnds,
  { addresses, domains }: { readonly addresses: readonly string[]; readonly domains?: PolicyDomains },
): Relation {
  const asked = relationOf(cluster, ends, addresses);
  // Prefer the pod from the container's own policy domain. Only that domain knows that the container is on this host,
  // and knows its egress interface.
  const holder = (seen: Pod | undefined, { text }: NumberedIp) => {
    const domain = domains?.at(text);
    const own = typeof domain === "object" ? podAt(domain, text) : undefined;
    return own?.isHere ? { ...own, id: seen?.id ?? own.id } : seen;
  };
  const relation = { ...asked, from: holder(asked.from, ends.from), to: holder(asked.to, ends.to) };
  const on = (direction: Direction, { text }: NumberedIp): DirectionRelation => {
    const domain = domains?.at(text);
    if (domain === undefined) return relation[direction];
    if (typeof domain === "string") return { isolatedBy: [], rules: [byDefault], otherDomain: { cluster: domain } };
    return { ...relationOf(domain, ends, [])[direction], otherDomain: { cluster: null } };
  };
  const egress = on("egress", ends.from);
  // Only clients in the mesh's domain use the Services that clusters offer to the mesh. Nodes and their pods do not.
  const usesOffers = egress.otherDomain === undefined ? cluster.appliesToHost : egress.otherDomain.cluster === null;
  const serving = usesOffers ? domains?.serving(ends.to.text) : undefined;
  if (serving === undefined) return { ...relation, egress, ingress: on("ingress", ends.to) };
  const ingress = { isolatedBy: [], rules: [byDefault], otherDomain: { cluster: serving, isService: true } };
  return { ...relation, exempt: undefined, egress, ingress };
}

/**
 * Returns the policies that apply at an address, all their rules, and the DNS servers that are exempt from these rules.
 */
function rulesAt(cluster: Cluster, direction: Direction, { text }: NumberedIp) {
  const subjects = holdersOf(cluster, text).flatMap((pod) => {
    const selecting = policiesOn(direction, pod, cluster);
    return selecting.length === 0 ? [] : { pod, selecting, ...rulesOf(direction, selecting) };
  });
  const isContested = contestedBy(subjects).some((ip) => ip.text === text);
  const resolvers = subjects.flatMap(({ pod }) => [linkLocalAddress, ...(pod.resolvers ?? [])]);
  return {
    selecting: subjects.flatMap(({ selecting }) => selecting),
    all: isContested ? [] : (subjects[0]?.rules ?? [byDefault]),
    resolvers: cluster.appliesToHost ? resolvers : [],
  };
}

function meshExemption(cluster: Cluster, ends: PolicyEnds, { from, to }: Relation): Relation["exempt"] {
  if (from === undefined) return undefined;
  if (from === to && cluster.egressAddresses.includes(ends.from.text) && ends.dialled === undefined) return "itself";
  const isOutside = to === undefined && ends.to.text !== linkLocalAddress && !isInPolicyRange(cluster, ends.to);
  return isOutside && from.ownNetworks?.some(({ hasEgress }) => hasEgress) ? "own-network" : undefined;
}

/** Whether the address is in the mesh's range. */
export function isInPolicyRange({ podRanges }: Cluster, address: NumberedIp): boolean {
  return podRanges.flatMap((text) => parseBlock(text) ?? []).some((range) => blockContains(range, address));
}

export function identifies(address: NumberedIp, pod: Pod | undefined): boolean {
  return pod?.peerAddresses.some(({ text }) => text === address.text) ?? false;
}

export function isOfClusterPolicy(rule: PolicyRule): rule is PolicyRule & { readonly tier: "Admin" | "Baseline" } {
  return rule !== dnsRule && (rule.tier === "Admin" || rule.tier === "Baseline");
}

export function verdictOn(relation: Relation, { protocol, port }: ProtocolPort): PolicyVerdict {
  const hasPort = ({ first, last }: Pick<OpenPortRange, "first" | "last">) => first <= port && port <= last;
  const at = (direction: Direction) => openOn(relation, direction, protocol).find(hasPort);
  const egress = at("egress");
  const ingress = at("ingress");
  const matches = (rule: PolicyRule) => spansOf(rule, protocol, relation.to?.ports ?? []).some(hasPort);
  const appliedOn = (direction: Direction) =>
    relation.exempt === undefined ? appliedOf(relation[direction].rules.filter(matches)) : [];
  return {
    isAllowed: egress !== undefined && ingress !== undefined,
    egress: egress?.rule,
    ingress: ingress?.rule,
    applied: { egress: appliedOn("egress"), ingress: appliedOn("ingress") },
  };
}

/** The verdict on traffic between two ends, and the ids of the policies that decided it. */
export interface PolicyDecision {
  readonly verdict: "allowed" | "denied" | "undecided";
  readonly policies: readonly string[];
}

const undecided: PolicyDecision = { verdict: "undecided", policies: [] };

/**
 * Returns the verdict on a connection. It is "undecided" if no policy applies at either end, or if another cluster might
 * still deny the connection. `service` is undefined for a protocol without ports.
 */
export function decisionOn(relation: Relation, service: ProtocolPort | undefined): PolicyDecision {
  const { exempt, egress, ingress } = relation;
  if (exempt !== undefined || [egress, ingress].every(({ rules }) => rules[0] === byDefault)) return undecided;
  const ends = directions.map((direction) => verdictAt(relation, direction, service));
  // Report only the first end that denies, because a packet that the egress rules deny never reaches the ingress rules.
  const denying = ends.find(({ isAllowed }) => !isAllowed);
  if (denying !== undefined) return { verdict: "denied", policies: denying.policies };
  if ([egress, ingress].some(({ otherDomain }) => otherDomain?.cluster)) return undecided;
  return { verdict: "allowed", policies: [...new Set(ends.flatMap(({ policies }) => policies))] };
}

/** Returns the verdict of one end's rules, with the deciding rule and its policy, or else the isolating policies. */
export function verdictAt(relation: Relation, direction: Direction, service: ProtocolPort | undefined) {
  const { rules, isolatedBy } = relation[direction];
  const applied = service && verdictOn(relation, service).applied;
  const rule = applied ? applied[direction].find(({ action }) => action !== "Pass") : decidingWithoutPort(rules);
  // Built-in rules belong to no policy.
  const policies = rule === undefined ? isolatedBy : (/^\S+(?= (in|e)gress )/.exec(rule.id)?.slice(0, 1) ?? []);
  return { isAllowed: rule?.action === "Accept", rule, policies };
}

/** All ports that are open from one end to the other. */
export function openingsOf(relation: Relation): readonly OpenPortRange[] {
  return protocols.flatMap((protocol) => {
    const into = openOn(relation, "ingress", protocol);
    return openOn(relation, "egress", protocol).flatMap((out) =>
      into
        .filter(({ first, last }) => first <= out.last && out.first <= last)
        .map(({ first, last, rule: ingress }) => ({
          protocol,
          first: Math.max(first, out.first),
          last: Math.min(last, out.last),
          egress: out.rule,
          ingress,
        })),
    );
  });
}

function openOn({ exempt, to, ...relation }: Relation, direction: Direction, protocol: Protocol) {
  return decidedPorts(exempt === undefined ? relation[direction].rules : [byDefault], protocol, to?.ports ?? [])
    .filter(({ rule }) => rule.action === "Accept")
    .map(({ first, last, rule }) => ({ first, last, rule: rule === byDefault ? undefined : rule }));
}

export function podAt(cluster: Cluster, address: string): Pod | undefined {
  return holdersOf(cluster, address)[0];
}

/**
 * Returns the pods whose policies apply at an address. Several containers may share a floating address. The result is
 * then those on this host, or the first container if none is on this host.
 */
function holdersOf({ pods, appliesToHost }: Cluster, address: string): readonly Pod[] {
  const ip = readIp(address);
  const all = [...pods.values()].filter(({ addresses }) => addresses.some(({ text }) => text === ip?.text));
  const isLabelled = ({ namespace }: Pod) => namespace !== noNamespace;
  if (!appliesToHost || ip === undefined)
    return [...all.filter(({ otherDomain }) => otherDomain), ...all.filter(isLabelled)].slice(0, 1);
  const here = all.filter(({ isHere }) => isHere);
  if (here.length > 0) return here;
  const owners = all.filter((pod) => identifies(ip, pod));
  return (owners.length > 0 ? owners : all).filter(isLabelled).slice(0, 1);
}

function matchesPeer(
  { namespaces }: Cluster,
  { peers }: PolicyRule,
  pod: Pod | undefined,
  address: NumberedIp,
): boolean {
  const names = (peer: Peer) =>
    peer.kind === "block" ? isOf(peer, address) : pod !== undefined && selectsPod(peer, pod, namespaces);
  return peers === undefined || peers.some(names);
}
