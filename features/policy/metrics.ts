/**
 * The metrics of NetworkPolicy. A rule has a series if its policy selects a pod of this host. Only the `rulesMax` rules
 * that allowed the most connections are exported, and one gauge counts the rest.
 */
import type { PolicyStatusView, PolicyView } from "../../api/policy.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { counter, gauge, type Metric, type Sample } from "../../base/metric.ts";

export const rulesMax = 1_000;

interface PolicyReading {
  readonly policy: PolicyStatusView;
}

export const policyMetrics: readonly Metric<PolicyReading>[] = [
  gauge(
    "policy_in_force",
    "1 if the latest policies are enforced, 0 if not. Absent on hosts without policies.",
    [],
    used(({ state }) => [[state === "in-force" ? 1 : 0]]),
  ),
  counter(
    "policy_allowed_connections_total",
    "Connections allowed by each rule for pods on this host. Limited to the 1,000 rules with the most connections.",
    ["policy", "rule"],
    used((policy) =>
      rulesOf(policy)
        .toSorted(([a], [b]) => (b ?? 0) - (a ?? 0))
        .slice(0, rulesMax),
    ),
  ),
  gauge(
    "policy_rules_omitted",
    "Rules omitted from weave_policy_allowed_connections_total because there are too many.",
    [],
    used((policy) => [[Math.max(0, rulesOf(policy).length - rulesMax)]]),
  ),
];

function used(read: (policy: PolicyStatusView) => readonly Sample[]): (reading: PolicyReading) => readonly Sample[] {
  return ({ policy }) => (policy.state === "unused" ? [] : read(policy));
}

/**
 * Returns a sample for each Accept rule. On a node the mesh's policies get the prefix `mesh:`, because the cluster may
 * have a policy of the same name, and each series must be unique.
 */
function rulesOf({ policies, meshPolicies = [] }: PolicyStatusView): readonly Sample[] {
  return [...samplesOf(policies, ""), ...samplesOf(meshPolicies, "mesh:")];
}

function samplesOf(policies: readonly PolicyView[], prefix: string): readonly Sample[] {
  return policies
    .filter(({ pods }) => pods.length > 0)
    .flatMap((policy) =>
      policy.rules
        .filter(({ action = "Accept" }) => action === "Accept")
        .map(({ rule, connections }) => [connections, { policy: prefix + policyIdOf(policy), rule }] as const),
    );
}
