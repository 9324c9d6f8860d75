/** Explains whether one container may connect to another, and which policies decide. The compiler covers all pairs. */
import type { Protocol } from "../../api/policy-types.ts";
import { isOf } from "./compiler/blocks.ts";
import { decidedPorts, spansOf } from "./compiler/ports.ts";
import { isolates, policiesOn, rulesOf } from "./compiler/subjects.ts";
import { appliedOf, byDefault, decidingWithoutPort } from "./compiler/tiers.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import { noNamespace, type Pod } from "./objects/pod.ts";
import { type Direction, type Peer, protocols, type Rule, selectsPod } from "./objects/policy.ts";

export interface Ends {
  readonly from: NumberedIp;
  readonly to: NumberedIp;
}

export interface Service {
  readonly protocol: Protocol;
  readonly port: number;
}

/** The relation between two ends, independent of the port. */
export interface Relation {
  /** A pod may always reach itself, and its host unless a ClusterNetworkPolicy has a rule for that. A Kubernetes node reaches its pods. */
  readonly exempt: "itself" | "own-host" | undefined;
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

/** `own`: addresses of this host. */
export function relationOf(cluster: Cluster, ends: Ends, own: readonly string[]): Relation {
  const [from, to] = [podAt(cluster, ends.from.text), podAt(cluster, ends.to.text)];
  const on = (direction: Direction): DirectionRelation => {
    const [subject, other, address] = direction === "egress" ? [from, to, ends.to] : [to, from, ends.from];
    const peer = identifies(address, other) ? other : undefined;
    const selecting = subject === undefined ? [] : policiesOn(direction, subject, cluster);
    const isStranger = selecting.length > 0 && ![...cluster.pods.values()].some((pod) => identifies(address, pod));
    const rules = rulesOf(direction, selecting).rules.filter(
      (rule) => (isStranger || !rule.isForStrangers) && matchesPeer(cluster, rule, peer, address),
    );
    return { isolatedBy: selecting.filter(isolates).map(({ id }) => id), rules };
  };
  const relation = { exempt: undefined, from, to, egress: on("egress"), ingress: on("ingress") };
  const isOwn = ({ text }: NumberedIp) => own.some((address) => readIp(address)?.text === text);
  if (from === to && identifies(ends.from, from)) return { ...relation, exempt: "itself" };
  if (isOwn(ends.from) && to?.isHere && !cluster.judgesHost) return { ...relation, exempt: "own-host" };
  if (!(isOwn(ends.to) && from?.isHere)) return relation;
  // NetworkPolicy does not isolate a pod from its own host.
  const rules = relation.egress.rules.filter(isOfClusterPolicy);
  if (rules.length === 0) return { ...relation, exempt: "own-host" };
  return { ...relation, egress: { isolatedBy: [], rules: [...rules, byDefault] } };
}

function identifies(address: NumberedIp, pod: Pod | undefined): boolean {
  return pod?.peerAddresses.some(({ text }) => text === address.text) ?? false;
}

export function isOfClusterPolicy(rule: Rule): rule is Rule & { readonly tier: "Admin" | "Baseline" } {
  return rule.tier === "Admin" || rule.tier === "Baseline";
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

/** The verdict on traffic between two ends. */
export type Judgement = "allowed" | "denied" | "unjudged";

/** `service` undefined: a protocol without ports. There is no verdict when no policy applies at either end. */
export function judgementOn(relation: Relation, service: Service | undefined): Judgement {
  const { exempt, egress, ingress } = relation;
  if (exempt !== undefined || [egress, ingress].every(({ rules }) => rules[0] === byDefault)) return "unjudged";
  const isAllowed =
    service === undefined
      ? [egress, ingress].every(({ rules }) => decidingWithoutPort(rules)?.action === "Accept")
      : verdictOn(relation, service).isAllowed;
  return isAllowed ? "allowed" : "denied";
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

export function podAt({ pods }: Cluster, address: string): Pod | undefined {
  const text = readIp(address)?.text;
  return [...pods.values()].find(
    ({ addresses, namespace }) => namespace !== noNamespace && addresses.some((ip) => ip.text === text),
  );
}

function matchesPeer({ namespaces }: Cluster, { peers }: Rule, pod: Pod | undefined, address: NumberedIp): boolean {
  const names = (peer: Peer) =>
    peer.kind === "block" ? isOf(peer, address) : pod !== undefined && selectsPod(peer, pod, namespaces);
  return peers === undefined || peers.some(names);
}
