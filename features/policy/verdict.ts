/** Explains whether one container may connect to another, and which policies decide. The compiler covers all pairs. */
import type { FlowView } from "../../api/mesh-map.ts";
import type { Protocol } from "../../api/policy-types.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { isOf } from "./compiler/blocks.ts";
import { hasName } from "./compiler/domain-names.ts";
import { resolverPort } from "./compiler/frame.ts";
import { decidedPorts, spansOf } from "./compiler/ports.ts";
import { contestedBy, isolates, policiesOn, rulesOf } from "./compiler/subjects.ts";
import { appliedOf, byDefault, decidingWithoutPort } from "./compiler/tiers.ts";
import type { Cluster } from "./objects/cluster.ts";
import { contains, type NumberedIp, parseBlock, readIp } from "./objects/ip.ts";
import { noNamespace, type Pod } from "./objects/pod.ts";
import { type Direction, type Peer, protocols, type Rule, selectsPod } from "./objects/policy.ts";

export interface Ends {
  readonly from: NumberedIp;
  readonly to: NumberedIp;
  /** The address that the client connected to, if the host has translated it into `to`. */
  readonly dialled?: NumberedIp;
}

export interface Service {
  readonly protocol: Protocol;
  readonly port: number;
}

/** The relation between two ends, independent of the port. */
export interface Relation {
  /**
   * A pod may always reach itself, and policies do not cover its runtime's own networks. A Kubernetes node reaches its pods, and they
   * reach it unless a ClusterNetworkPolicy has a rule for that.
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
  /** Rules that match the other end, on some port, in the order in which they decide. */
  readonly rules: readonly Rule[];
  /** This and the next are as in `PolicyEndView`. */
  readonly hasOtherNames?: boolean;
  readonly otherDomain?: { readonly cluster: string | null; readonly isService?: boolean };
}

export interface PolicyDomains {
  /** The policy domain whose policies apply at an address: its objects, or only the name of a cluster. Undefined: the domain that is asked. */
  at(address: string): Cluster | string | undefined;
  /** The cluster that offers the address as a Service's. */
  serving(address: string): string | undefined;
}

/** Rules by which a connection passes each end; undefined where it needs none, and where nothing lets it through. */
export interface Passes {
  readonly egress: Rule | undefined;
  readonly ingress: Rule | undefined;
}

export interface Verdict extends Passes {
  readonly isAllowed: boolean;
  /** At each end the rules that pass the connection on, then the one that decides. */
  readonly applied: Readonly<Record<Direction, readonly Rule[]>>;
}

/** Ports that are open by the same rules, both included. */
export interface Opening extends Passes {
  readonly protocol: Protocol;
  readonly first: number;
  readonly last: number;
}

/** Outside Kubernetes it precedes a pod's egress rules, for the servers of its resolver (`compiler/frame.ts`). */
const dnsRule: Rule = {
  id: "built-in DNS",
  tier: "Admin",
  action: "Accept",
  peers: undefined,
  ports: (["TCP", "UDP"] as const).map((protocol) => ({ protocol, port: { first: resolverPort, last: resolverPort } })),
};

/** `own`: addresses of this host. */
export function relationOf(cluster: Cluster, ends: Ends, own: readonly string[]): Relation {
  const [from, to] = [podAt(cluster, ends.from.text), podAt(cluster, ends.to.text)];
  const on = (direction: Direction): DirectionRelation => {
    const [at, other, address] = direction === "egress" ? [ends.from, to, ends.to] : [ends.to, from, ends.from];
    const peer = identifies(address, other) ? other : undefined;
    const { selecting, all, resolvers } = rulesAt(cluster, direction, at);
    const isStranger = selecting.length > 0 && ![...cluster.pods.values()].some((pod) => identifies(address, pod));
    const names = cluster.resolved?.get(at.text)?.filter((named) => named.address === address.text) ?? [];
    const matches = (rule: Rule) =>
      matchesPeer(cluster, rule, peer, address) || names.some((named) => hasName(rule, named));
    const rules = all.filter((rule) => (isStranger || !rule.isForStrangers) && matches(rule));
    const hasOtherNames = all.some((rule) => rule.domainNames !== undefined && !rules.includes(rule));
    const isDnsQuery = direction === "egress" && resolvers.includes((ends.dialled ?? ends.to).text);
    const isolatedBy = [...new Set(selecting.filter(isolates).map(({ id }) => id))];
    return { isolatedBy, rules: isDnsQuery ? [dnsRule, ...rules] : rules, ...(hasOtherNames && { hasOtherNames }) };
  };
  const relation = { exempt: undefined, from, to, egress: on("egress"), ingress: on("ingress") };
  const isOwn = ({ text }: NumberedIp) => own.some((address) => readIp(address)?.text === text);
  if (from === to && identifies(ends.from, from)) return { ...relation, exempt: "itself" };
  if (cluster.judgesHost) return { ...relation, exempt: meshExemption(cluster, ends, relation) };
  if (isOwn(ends.from) && to?.isHere) return { ...relation, exempt: "own-host" };
  if (!(isOwn(ends.to) && from?.isHere)) return relation;
  // NetworkPolicy does not isolate a pod from its own host.
  const rules = relation.egress.rules.filter(isOfClusterPolicy);
  if (rules.length === 0) return { ...relation, exempt: "own-host" };
  return { ...relation, egress: { isolatedBy: [], rules: [...rules, byDefault] } };
}

/** Each end by the policies of its own policy domain. An end whose policies this host cannot know lets everything pass. */
export function relationAcross(
  cluster: Cluster,
  ends: Ends,
  { addresses, domains }: { readonly addresses: readonly string[]; readonly domains?: PolicyDomains },
): Relation {
  const asked = relationOf(cluster, ends, addresses);
  // Only a container's own policy domain knows that it is on this host, and knows its egress interface.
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
  // Nodes and their pods do not use offers.
  const usesOffers = egress.otherDomain === undefined ? cluster.judgesHost : egress.otherDomain.cluster === null;
  const serving = usesOffers ? domains?.serving(ends.to.text) : undefined;
  if (serving === undefined) return { ...relation, egress, ingress: on("ingress", ends.to) };
  const ingress = { isolatedBy: [], rules: [byDefault], otherDomain: { cluster: serving, isService: true } };
  return { ...relation, exempt: undefined, egress, ingress };
}

/** The policies that apply at an address, all their rules, and the DNS servers to which these do not apply. */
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
    resolvers: cluster.judgesHost ? resolvers : [],
  };
}

function meshExemption(cluster: Cluster, ends: Ends, { from, to }: Relation): Relation["exempt"] {
  if (from === undefined) return undefined;
  if (from === to && cluster.egressAddresses.includes(ends.from.text) && ends.dialled === undefined) return "itself";
  const isOutside = to === undefined && ends.to.text !== linkLocalAddress && !isInRange(cluster, ends.to);
  return isOutside && from.ownNetworks?.some(({ hasEgress }) => hasEgress) ? "own-network" : undefined;
}

/** Whether the address is in the mesh's range. */
export function isInRange({ podRanges }: Cluster, address: NumberedIp): boolean {
  return podRanges.flatMap((text) => parseBlock(text) ?? []).some((range) => contains(range, address));
}

export function identifies(address: NumberedIp, pod: Pod | undefined): boolean {
  return pod?.peerAddresses.some(({ text }) => text === address.text) ?? false;
}

export function isOfClusterPolicy(rule: Rule): rule is Rule & { readonly tier: "Admin" | "Baseline" } {
  return rule !== dnsRule && (rule.tier === "Admin" || rule.tier === "Baseline");
}

export function verdictOn(relation: Relation, { protocol, port }: Service): Verdict {
  const hasPort = ({ first, last }: Pick<Opening, "first" | "last">) => first <= port && port <= last;
  const at = (direction: Direction) => openOn(relation, direction, protocol).find(hasPort);
  const [egress, ingress] = [at("egress"), at("ingress")];
  const matches = (rule: Rule) => spansOf(rule, protocol, relation.to?.ports ?? []).some(hasPort);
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
export type Decision = Pick<FlowView, "verdict" | "policies">;

export const unjudged: Decision = { verdict: "unjudged", policies: [] };

/** `service` undefined: a protocol without ports. There is no verdict when no policy applies at either end, or another cluster may deny. */
export function decisionOn(relation: Relation, service: Service | undefined): Decision {
  const { exempt, egress, ingress } = relation;
  if (exempt !== undefined || [egress, ingress].every(({ rules }) => rules[0] === byDefault)) return unjudged;
  const applied = service && verdictOn(relation, service).applied;
  const ends = (["egress", "ingress"] as const).map((direction) => {
    const { rules, isolatedBy } = relation[direction];
    const rule = applied ? applied[direction].find(({ action }) => action !== "Pass") : decidingWithoutPort(rules);
    // Built-in rules belong to no policy.
    const policies = rule === undefined ? isolatedBy : (/^\S+(?= (in|e)gress )/.exec(rule.id)?.slice(0, 1) ?? []);
    return { isAllowed: rule?.action === "Accept", policies };
  });
  // A packet that the client's end denies does not reach the server's.
  const denying = ends.find(({ isAllowed }) => !isAllowed);
  if (denying !== undefined) return { verdict: "denied", policies: denying.policies };
  if ([egress, ingress].some(({ otherDomain }) => otherDomain?.cluster)) return unjudged;
  return { verdict: "allowed", policies: [...new Set(ends.flatMap(({ policies }) => policies))] };
}

/** All ports that are open from one end to the other. */
export function openingsOf(relation: Relation): readonly Opening[] {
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

/** The pods whose policies apply at an address. Several may share a floating one: then those of this host, or else the first. */
function holdersOf({ pods, judgesHost }: Cluster, address: string): readonly Pod[] {
  const ip = readIp(address);
  const all = [...pods.values()].filter(({ addresses }) => addresses.some(({ text }) => text === ip?.text));
  const isLabelled = ({ namespace }: Pod) => namespace !== noNamespace;
  if (!judgesHost || ip === undefined)
    return [...all.filter(({ otherDomain }) => otherDomain), ...all.filter(isLabelled)].slice(0, 1);
  const [here, owners] = [all.filter(({ isHere }) => isHere), all.filter((pod) => identifies(ip, pod))];
  return here.length > 0 ? here : (owners.length > 0 ? owners : all).filter(isLabelled).slice(0, 1);
}

function matchesPeer({ namespaces }: Cluster, { peers }: Rule, pod: Pod | undefined, address: NumberedIp): boolean {
  const names = (peer: Peer) =>
    peer.kind === "block" ? isOf(peer, address) : pod !== undefined && selectsPod(peer, pod, namespaces);
  return peers === undefined || peers.some(names);
}
