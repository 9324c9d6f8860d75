/** Pods of this host that policies select in a direction, with the rules that apply to them, in the order in which they decide. */

import { areSameItems } from "../../../base/lists.ts";
import { getOrCreate } from "../../../base/maps.ts";
import type { Cluster } from "../objects/cluster.ts";
import type { NumberedIp } from "../objects/ip.ts";
import { noNamespace, type Pod } from "../objects/pod.ts";
import { type Direction, type Policy, type Rule, selectsPod, tiers } from "../objects/policy.ts";
import { byDefault } from "./tiers.ts";

export interface Subject {
  readonly pod: Pod;
  readonly rules: readonly Rule[];
  /** There are more rules than the limit. The excess ones allow nothing. */
  readonly isCut: boolean;
}

/**
 * Limits how many rules and selectors are compiled for one pod, direction and tier: a thousand times the usual number, which
 * takes a second. An author of policies must not be able to block the router.
 */
const rulesCostMax = 2_000;
const ruleCost = 4;

/** In the order of their names. */
export type Subjects = Readonly<Record<Direction, readonly Subject[]>>;

/** `known`: the subjects of single pods under these policies and namespaces. It gets those of the new pods. */
export function subjectsOf(
  { here, policies, namespaces }: Pick<Cluster, "here" | "policies" | "namespaces">,
  known = new WeakMap<Pod, Subjects>(),
): Subjects {
  const inNamespace = Map.groupBy(policies.values(), namespaceOf);
  const on = (direction: Direction, pod: Pod) => {
    const candidates = [pod.namespace, undefined].flatMap((namespace) => inNamespace.get(namespace) ?? []);
    const selecting = selectingOn(direction, pod, candidates, namespaces);
    return selecting.length === 0 ? [] : [{ pod, ...rulesOf(direction, selecting) }];
  };
  const pods = [...here].filter(({ addresses }) => addresses.length > 0).sort(byId);
  const both = (pod: Pod) => ({ egress: on("egress", pod), ingress: on("ingress", pod) });
  const each = pods.map((pod) => getOrCreate(known, pod, () => both(pod)));
  return { egress: each.flatMap(({ egress }) => egress), ingress: each.flatMap(({ ingress }) => ingress) };
}

/**
 * Rules know a subject by its address, and two containers may share a floating one. If their rules differ, either could escape its own
 * with it. So a subject without rules comes first and takes such addresses: they allow nothing.
 */
export function withContested({ egress, ingress }: Subjects): Subjects {
  const guarded = (subjects: readonly Subject[]): readonly Subject[] => {
    const addresses = contestedBy(subjects);
    const pod = { id: "", namespace: noNamespace, labels: {}, ports: [], addresses, peerAddresses: [], isHere: true };
    return addresses.length === 0 ? subjects : [{ pod, rules: [], isCut: false }, ...subjects];
  };
  return { egress: guarded(egress), ingress: guarded(ingress) };
}

/** The addresses that subjects with different rules share. */
export function contestedBy(subjects: readonly Subject[]): readonly NumberedIp[] {
  const firsts = new Map<string, Subject["rules"]>();
  return subjects.flatMap(({ pod, rules }) =>
    pod.addresses.filter(({ text }) => {
      const first = getOrCreate(firsts, text, () => rules);
      return first !== rules && !areSameItems(first, rules);
    }),
  );
}

/** Undefined for a ClusterNetworkPolicy. */
export function namespaceOf({ subjects: { namespaces } }: Policy): string | undefined {
  return typeof namespaces === "string" ? namespaces : undefined;
}

/** `selecting`: as `policiesOn` returns them. */
export function rulesOf(direction: Direction, selecting: readonly Policy[]): Pick<Subject, "rules" | "isCut"> {
  const each = [...Map.groupBy(selecting, ({ tier }) => tier)].map(([tier, policies]) => {
    const all = policies.flatMap((policy) => policy[direction] ?? []);
    let left = rulesCostMax;
    const end = all.findIndex(({ peers = [], isForStrangers }) => {
      if (!isForStrangers) left -= ruleCost + peers.filter(({ kind }) => kind === "pods").length;
      return left < 0;
    });
    if (end === -1) return { rules: all, isCut: false };
    // A Deny rule may be among those that are left out.
    const rest: Rule = { ...byDefault, id: `too many ${tier} rules for ${direction}`, tier, action: "Deny" };
    return { rules: [...all.slice(0, end), ...(tier === "NetworkPolicy" ? [] : [rest])], isCut: true };
  });
  return {
    rules: [...each.flatMap(({ rules }) => rules), ...(selecting.some(isolates) ? [] : [byDefault])],
    isCut: each.some(({ isCut }) => isCut),
  };
}

/** Whether a policy denies the traffic that its tier does not accept. */
export function isolates({ tier }: Policy): boolean {
  return tier === "NetworkPolicy";
}

/** Whether pods and rules are the very same objects, and those that were cut the same. */
export function areSame(a: readonly Subject[], b: readonly Subject[]): boolean {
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
  // NetworkPolicies decide on every connection of the pods that they isolate.
  return all.some(isolates) ? all.filter(({ tier }) => tier !== "Baseline") : all;
}

/** The API leaves the order of equal priorities open. By name it is the same on all hosts. */
export function byPrecedence(a: Policy, b: Policy): number {
  return tiers.indexOf(a.tier) - tiers.indexOf(b.tier) || a.priority - b.priority || byId(a, b);
}

function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : 1;
}
