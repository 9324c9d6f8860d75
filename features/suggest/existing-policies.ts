/**
 * Fits a service's suggested policies to the policies that are in force, so that they allow nothing that is denied
 * now, for any container that exists or could exist (features/suggest/README.md#never-wider-than-existing-policies).
 * The module is pure.
 */
import type { Labels } from "../../api/policy-types.ts";
import { spansOf } from "../policy/compiler/ports.ts";
import { byPrecedence } from "../policy/compiler/subjects.ts";
import type { Cluster } from "../policy/objects/cluster.ts";
import { type Direction, directions, type Policy, type PolicyRule } from "../policy/objects/policy.ts";
import { buildNamespaceObject } from "../policy/objects/read-objects.ts";
import { type PolicySelector, selectorOf, selects } from "../policy/objects/selector.ts";
import type { ProtocolPort } from "../policy/verdict.ts";
import { allowedPart, type Ceiling } from "./allowed-part.ts";
import { lastPriority, namePolicyNameOf, type SuggestionSubject } from "./manifests.ts";
import type { DomainPeer } from "./peers.ts";
import { areDisjoint, implies, maySelect, narrowSelector, writtenForm } from "./selectors.ts";
import { distinctLabelsOf, type Workload } from "./services.ts";

export type InForce = Pick<Cluster, "policies" | "namespaces" | "podRanges">;

export interface FittedSubject extends SuggestionSubject {
  /**
   * Returns the parts of a peer that a rule for this port may allow, which may be none. `limitedBy` has the ids of the
   * policies that took something away.
   */
  limit(
    direction: Direction,
    peer: DomainPeer,
    service: ProtocolPort,
  ): { readonly peers: readonly DomainPeer[]; readonly limitedBy: readonly string[] };
}

/** Chooses the name and the selector of each service's policies. */
export function fitSubjects(workloads: readonly Workload[], inForce: InForce): ReadonlyMap<Workload, FittedSubject> {
  const labelsOf = (namespace: string): Labels =>
    inForce.namespaces.get(namespace) ?? buildNamespaceObject(namespace).labels;
  const sorted = [...inForce.policies.values()].toSorted(byPrecedence);
  const taken = new Set(workloads.map(({ namespace, name }) => `${namespace}/suggested-${name}`));
  const fitOne = (workload: Workload): FittedSubject => {
    const { namespace } = workload;
    const members = distinctLabelsOf(workload);
    const policies = sorted.filter(({ subjects: { namespaces } }) =>
      typeof namespaces === "string" ? namespaces === namespace : selects(namespaces, labelsOf(namespace)),
    );
    const wanted = `suggested-${workload.name}`;
    let name = wanted;
    for (let number = 2; !mayUseName({ namespace, name }, members, inForce); number++)
      if (!taken.has(`${namespace}/${wanted}-${number}`)) name = `${wanted}-${number}`;
    taken.add(`${namespace}/${name}`);
    // A replacement keeps the selector, because a container that it no longer selected would lose its isolation.
    const selector =
      inForce.policies.get(`${namespace}/${name}`)?.subjects.pods ??
      withoutOthers(selectorOf(workload.selector), members, policies);
    const overlapping = policies.filter(({ subjects }) => !areDisjoint(selector, subjects.pods));
    const namePolicy = namePolicyNameOf({ namespace, name });
    const limit: FittedSubject["limit"] = (direction, peer, service) => {
      const rulesOf = (policy: Policy) => rulesFor(service, policy[direction] ?? []);
      const scope = { selector, policies: overlapping.filter((policy) => policy[direction] !== undefined), rulesOf };
      const ceilings = peer.object === undefined ? ceilingsForNames(scope, namePolicy) : ceilingsOf(scope);
      return allowedPart(peer, ceilings, { labelsOf, ranges: inForce.podRanges });
    };
    return { namespace, name, selector: writtenForm(selector), limit };
  };
  return new Map(workloads.map((workload) => [workload, fitOne(workload)]));
}

/** Returns the rules for a port. A named port may be any, so a rule with one counts only as far as it could deny. */
function rulesFor({ protocol, port }: ProtocolPort, rules: readonly PolicyRule[]): readonly PolicyRule[] {
  return rules.flatMap((rule): PolicyRule | [] => {
    if (spansOf(rule, protocol, []).some(({ first, last }) => first <= port && port <= last)) return rule;
    const mayDeny = rule.action !== "Accept" && rule.ports?.some((listed) => typeof listed.port === "string");
    return mayDeny ? { ...rule, action: "Deny" } : [];
  });
}

/**
 * Whether a service's policies may have this name, and so replace the policies that have it now. The NetworkPolicy
 * must be one for this service, and the ClusterNetworkPolicies must deny nothing.
 */
function mayUseName(
  subject: Omit<SuggestionSubject, "selector">,
  members: readonly Labels[],
  { policies }: InForce,
): boolean {
  const replaced = policies.get(`${subject.namespace}/${subject.name}`);
  if (replaced !== undefined && !members.every((labels) => maySelect(replaced.subjects.pods, labels))) return false;
  const stem = `${namePolicyNameOf(subject)}.`;
  return [...policies.values()]
    .filter(({ id }) => `${id}.`.startsWith(stem))
    .every(({ ingress = [], egress = [] }) => [...ingress, ...egress].every(({ action }) => action === "Accept"));
}

/**
 * Excludes the containers of other services' policies from a selector. A container could have the labels of both
 * services, and these policies would otherwise limit the rules of this one.
 */
function withoutOthers(
  selector: PolicySelector,
  members: readonly Labels[],
  policies: readonly Policy[],
): PolicySelector {
  const open = directions.filter(
    (direction) =>
      !policies.some(
        (policy) => policy.tier === "NetworkPolicy" && policy[direction] && implies(selector, policy.subjects.pods),
      ),
  );
  const mayDeny = (policy: Policy, direction: Direction) =>
    policy.tier === "NetworkPolicy"
      ? policy[direction] !== undefined
      : policy.tier === "Baseline" && policy[direction]?.some(({ action }) => action === "Deny");
  return policies
    .filter((policy) => open.some((direction) => mayDeny(policy, direction)))
    .reduce((narrowed, { subjects }) => narrowSelector(narrowed, subjects.pods, members) ?? narrowed, selector);
}

/** The existing policies that matter for one direction and port of a service. */
interface Scope {
  readonly selector: PolicySelector;
  /** The policies for this direction that may select a container of `selector`, in order of precedence. */
  readonly policies: readonly Policy[];
  /** Returns a policy's rules for this direction and port. */
  readonly rulesOf: (policy: Policy) => readonly PolicyRule[];
}

/**
 * Returns the ceilings for a rule of a NetworkPolicy. Such a rule adds to the other NetworkPolicies, and takes the
 * place of the Baseline tier. It cannot overrule the Admin tier.
 */
function ceilingsOf({ selector, policies, rulesOf }: Scope): readonly Ceiling[] {
  const selectsAll = ({ subjects }: Policy) => implies(selector, subjects.pods);
  const isolating = policies.filter(({ tier }) => tier === "NetworkPolicy");
  const covering = isolating.filter(selectsAll);
  // These policies add up for every container of the selector, and no other policy below the Admin tier takes away.
  if (covering.length > 0)
    return [{ policies: covering.map(({ id }) => id), rules: covering.flatMap(rulesOf), otherwise: "Deny" }];
  const baseline = policies.filter(({ tier }) => tier === "Baseline");
  return [
    ...isolating.map((policy): Ceiling => ({ policies: [policy.id], rules: rulesOf(policy), otherwise: "Deny" })),
    ...baseline.map((policy, at): Ceiling => {
      const earlier = baseline.slice(0, at).filter(selectsAll).flatMap(rulesOf);
      const rules = [...earlier.filter(({ action }) => action !== "Deny"), ...rulesOf(policy)];
      return { policies: [policy.id], rules, otherwise: "Accept" };
    }),
  ];
}

/**
 * Returns the ceilings for a rule with `domainNames`. It is in the Admin tier, so it also overrules the policies that
 * follow it there. A name that the Admin tier accepts already may stay.
 * @param id the id of the first policy with the service's names
 */
function ceilingsForNames(scope: Scope, id: string): readonly Ceiling[] {
  const { selector, policies, rulesOf } = scope;
  const admin = policies.filter(({ tier }) => tier === "Admin");
  const accepting = admin
    .filter(({ subjects }) => implies(selector, subjects.pods))
    .flatMap(rulesOf)
    .filter(({ action }) => action === "Accept");
  const later = admin.filter((policy) => policy.priority === lastPriority && policy.id > id);
  // A Pass rule hands the connection to a tier that may deny it.
  const strictly = (rule: PolicyRule): PolicyRule => (rule.action === "Pass" ? { ...rule, action: "Deny" } : rule);
  return [
    ...ceilingsOf(scope).map((ceiling) => ({ ...ceiling, rules: [...accepting, ...ceiling.rules] })),
    ...later.map(
      (policy): Ceiling => ({ policies: [policy.id], rules: rulesOf(policy).map(strictly), otherwise: "Accept" }),
    ),
  ];
}
