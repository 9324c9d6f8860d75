/**
 * Finds the subjects: the pods of this host that policies select in a direction. Each subject has the rules that apply
 * to it, in order of precedence.
 */

import { areSameItems } from "../../../base/lists.ts";
import type { Cluster } from "../objects/cluster.ts";
import { type NumberedIp, readIp } from "../objects/ip.ts";
import { noNamespace, type Pod } from "../objects/pod.ts";
import { type Direction, type Policy, type PolicyRule, selectsPod, tiers } from "../objects/policy.ts";
import { byDefault } from "./tiers.ts";

export interface PolicySubject {
  readonly pod: Pod;
  readonly rules: readonly PolicyRule[];
  /** Whether the pod has more rules than the limit. The rules beyond the limit are dropped, and so allow nothing. */
  readonly isCut: boolean;
}

/**
 * Limits how many rules and selectors are compiled for one pod, direction and tier, so that the author of a policy
 * cannot block the router. The limit is a thousand times the usual number, and takes a second to compile.
 */
const rulesCostMax = 2_000;
const ruleCost = 4;

/** For each direction, the pods of this host that policies select, sorted by the pods' ids. */
export type Subjects = Readonly<Record<Direction, readonly PolicySubject[]>>;

/**
 * Finds the pods of this host that policies select, with their rules.
 * @param known a cache of each pod's result under the same policies and namespaces. New pods are added to it
 */
export function subjectsOf(
  { here, policies, namespaces }: Pick<Cluster, "here" | "policies" | "namespaces">,
  known = new WeakMap<Pod, Subjects>(),
): Subjects {
  const inNamespace = Map.groupBy(policies.values(), policyNamespace);
  const on = (direction: Direction, pod: Pod) => {
    const candidates = [pod.namespace, undefined].flatMap((namespace) => inNamespace.get(namespace) ?? []);
    const selecting = selectingOn(direction, pod, candidates, namespaces);
    return selecting.length === 0 ? [] : [{ pod, ...rulesOf(direction, selecting) }];
  };
  const pods = [...here].filter(({ addresses }) => addresses.length > 0).sort(byId);
  const both = (pod: Pod) => ({ egress: on("egress", pod), ingress: on("ingress", pod) });
  const perPod = pods.map((pod) => known.getOrInsertComputed(pod, () => both(pod)));
  return { egress: perPod.flatMap(({ egress }) => egress), ingress: perPod.flatMap(({ ingress }) => ingress) };
}

/**
 * Blocks the addresses that containers with different rules share. The nftables rules identify a container by its
 * address, so either container could use a shared floating address to escape its own rules. A pseudo-pod without rules
 * is therefore put first and takes these addresses, which then allow nothing.
 */
export function withContested({ egress, ingress }: Subjects): Subjects {
  const guarded = (subjects: readonly PolicySubject[]): readonly PolicySubject[] => {
    const addresses = contestedBy(subjects);
    const pod = { id: "", namespace: noNamespace, labels: {}, ports: [], addresses, peerAddresses: [], isHere: true };
    return addresses.length === 0 ? subjects : [{ pod, rules: [], isCut: false }, ...subjects];
  };
  return { egress: guarded(egress), ingress: guarded(ingress) };
}

/**
 * Denies all connections of pods without an object (`Cluster.unidentified`), because any policy may have selected them.
 */
export function withUnidentified(subjects: Subjects, { unidentified = [], policies }: Cluster): Subjects {
  if (unidentified.length === 0 || policies.size === 0) return subjects;
  const addresses = unidentified.flatMap((text) => readIp(text) ?? []);
  const pod = { id: "", namespace: noNamespace, labels: {}, ports: [], addresses, peerAddresses: [], isHere: true };
  const closed: PolicySubject = { pod, rules: [withoutObject], isCut: false };
  return { egress: [closed, ...subjects.egress], ingress: [closed, ...subjects.ingress] };
}

const withoutObject: PolicyRule = { ...byDefault, id: "pod without an object", tier: "Admin", action: "Deny" };

/** The addresses that subjects with different rules share. */
export function contestedBy(subjects: readonly PolicySubject[]): readonly NumberedIp[] {
  const firsts = new Map<string, PolicySubject["rules"]>();
  return subjects.flatMap(({ pod, rules }) =>
    pod.addresses.filter(({ text }) => {
      const first = firsts.getOrInsertComputed(text, () => rules);
      return first !== rules && !areSameItems(first, rules);
    }),
  );
}

/** Returns a NetworkPolicy's namespace, or undefined for a ClusterNetworkPolicy. */
export function policyNamespace({ subjects: { namespaces } }: Policy): string | undefined {
  return typeof namespaces === "string" ? namespaces : undefined;
}

/**
 * Returns a pod's rules for one direction in order of precedence, cut to the limit for each tier.
 * @param selecting the policies that select the pod, in order of precedence (see `policiesOn`)
 */
export function rulesOf(direction: Direction, selecting: readonly Policy[]): Pick<PolicySubject, "rules" | "isCut"> {
  const perTier = [...Map.groupBy(selecting, ({ tier }) => tier)].map(([tier, policies]) => {
    const all = policies.flatMap((policy) => policy[direction] ?? []);
    let left = rulesCostMax;
    const end = all.findIndex(({ peers = [], isForStrangers }) => {
      if (!isForStrangers) left -= ruleCost + peers.filter(({ kind }) => kind === "pods").length;
      return left < 0;
    });
    if (end === -1) return { rules: all, isCut: false };
    // A Deny rule may be among the dropped rules, so fail closed with a final rule that denies everything.
    const rest: PolicyRule = { ...byDefault, id: `too many ${tier} rules for ${direction}`, tier, action: "Deny" };
    return { rules: [...all.slice(0, end), ...(tier === "NetworkPolicy" ? [] : [rest])], isCut: true };
  });
  return {
    rules: [...perTier.flatMap(({ rules }) => rules), ...(selecting.some(isolates) ? [] : [byDefault])],
    isCut: perTier.some(({ isCut }) => isCut),
  };
}

/** Whether a policy denies the traffic that its tier does not accept. */
export function isolates({ tier }: Policy): boolean {
  return tier === "NetworkPolicy";
}

/** Whether two lists of subjects have the identical pod and rule objects, and the same values of `isCut`. */
export function areSame(a: readonly PolicySubject[], b: readonly PolicySubject[]): boolean {
  return areSameItems(a, b, (x, y) => x.pod === y.pod && x.isCut === y.isCut && areSameItems(x.rules, y.rules));
}

/** The policies that apply to a pod in a direction, in the order in which they decide. */
export function policiesOn(direction: Direction, pod: Pod, { policies, namespaces }: Cluster): readonly Policy[] {
  return selectingOn(direction, pod, [...policies.values()], namespaces);
}

function selectingOn(
  direction: Direction,
  pod: Pod,
  policies: readonly Policy[],
  namespaces: Cluster["namespaces"],
): readonly Policy[] {
  if (pod.otherDomain !== undefined) return [];
  const all = policies
    .filter((policy) => policy[direction] !== undefined && selectsPod(policy.subjects, pod, namespaces))
    .sort(byPrecedence);
  // If a NetworkPolicy isolates the pod, that tier decides on every connection, so the Baseline tier is never reached.
  return all.some(isolates) ? all.filter(({ tier }) => tier !== "Baseline") : all;
}

/**
 * Orders policies by tier, then by priority, then by name. The Kubernetes API leaves the order of equal priorities
 * undefined, and the name makes it the same on all hosts.
 */
export function byPrecedence(a: Policy, b: Policy): number {
  return tiers.indexOf(a.tier) - tiers.indexOf(b.tier) || a.priority - b.priority || byId(a, b);
}

function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : 1;
}
