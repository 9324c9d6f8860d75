/**
 * The host names that a policy trusts: those whose holder gets more access than a host with any other name
 * (features/policy/README.md#names-of-hosts). Pure.
 */
import { hostLabelKey } from "./owner-labels.ts";
import type { Peer, Policy, PolicyRule } from "./policy.ts";

/** The names whose holders an admin has approved. Undefined if names need no approval. */
export type ApprovedNames = ReadonlySet<string> | undefined;

export function trustedNamesOf({ ingress = [], egress = [] }: Policy): readonly string[] {
  const rules = [...ingress, ...egress];
  return [...new Set(rules.flatMap(({ action, peers = [] }) => peers.flatMap((peer) => trustedBy(action, peer))))];
}

/** Returns the policy as it is enforced: a name without approval gives no access, but can still take access away. */
export function withApprovals(policy: Policy, approved: ApprovedNames): Policy {
  if (approved === undefined || trustedNamesOf(policy).every((name) => approved.has(name))) return policy;
  const restrict = (rule: PolicyRule) => ({
    ...rule,
    peers: rule.peers?.map((peer) => restrictPeer(rule.action, peer, approved)),
  });
  return { ...policy, ingress: policy.ingress?.map(restrict), egress: policy.egress?.map(restrict) };
}

/** Does the same for one peer of a rule. */
export function restrictPeer(action: PolicyRule["action"], peer: Peer, approved: ApprovedNames): Peer {
  if (approved === undefined) return peer;
  const values = new Set(trustedBy(action, peer)).difference(approved);
  if (peer.kind !== "pods" || values.size === 0) return peer;
  const ignored = { key: hostLabelKey, operator: trustingOperator(action), values };
  const suffix = ` ignoring ${ignored.operator} ${[...values].toSorted().join()}`;
  return { ...peer, text: peer.text + suffix, pods: { ...peer.pods, text: peer.pods.text + suffix, ignored } };
}

function trustedBy(action: PolicyRule["action"], peer: Peer): readonly string[] {
  if (peer.kind !== "pods") return [];
  return peer.pods.requirements.flatMap(({ key, operator, values }) =>
    key === hostLabelKey && operator === trustingOperator(action) ? [...values] : [],
  );
}

/** A Deny rule trusts the names that it exempts. A Pass rule counts as allowing, because it skips later Deny rules. */
function trustingOperator(action: PolicyRule["action"]): "In" | "NotIn" {
  return action === "Deny" ? "NotIn" : "In";
}
