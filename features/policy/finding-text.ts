/** Describes in words how the policies at one end judge a connection. Pure. */
import type { Direction, PolicyRule } from "./objects/policy.ts";
import { isOfClusterPolicy, type ProtocolPort, type Relation, verdictAt, verdictOn } from "./verdict.ts";

const effects = { Accept: "allows it", Deny: "denies it", Pass: "passes it on" };

/**
 * Lists the steps in their order: ClusterNetworkPolicies of the Admin tier, NetworkPolicies, and the Baseline tier.
 * @example "the Admin rule guard ingress 1 (shop) passes it on; isolated by shop/db, which does not allow it"
 */
export function findingText(relation: Relation, direction: Direction, service: ProtocolPort | undefined): string {
  const { rule } = verdictAt(relation, direction, service);
  const applied = service ? verdictOn(relation, service).applied[direction] : [rule ?? []].flat();
  const steps = applied.filter(isOfClusterPolicy).map(stepText);
  const { isolatedBy } = relation[direction];
  if (rule !== undefined && isOfClusterPolicy(rule)) return steps.join("; ");
  const refusal = isolatedBy.length === 1 ? ", which does not allow it" : "; none of them allows it";
  const decision = rule === undefined ? refusal : `; rule ${rule.id} allows it`;
  return [...steps, `isolated by ${isolatedBy.join(", ") || "no policy"}${decision}`].join("; ");
}

function stepText({ tier, id, name, action }: PolicyRule): string {
  return `${tier} rule ${id}${name === undefined ? "" : ` (${name})`} ${effects[action]}`;
}

/** Returns a sentence to append to a remedy, if an ordinary podSelector cannot match the peer at `address`. */
export function selectorHint(relation: Relation, direction: Direction, address: string): string {
  const peer = direction === "egress" ? relation.to : relation.from;
  if (peer?.otherDomain !== undefined)
    return ". To select a peer across a cluster boundary, a podSelector must require weave.cluster or weave.host";
  if (peer?.id) return "";
  if (relation[direction].hasOtherNames)
    return `. A rule with domainNames matches ${address} only after the container has resolved one of those names to that address`;
  return `. No podSelector can match ${address}, so use an ipBlock`;
}
