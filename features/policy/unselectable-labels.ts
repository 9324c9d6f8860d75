/**
 * Warns of container labels that policies cannot see. A label is hidden if Kubernetes would refuse its value, as it
 * would a routing rule of Traefik. No selector can name that value, so this matters only to a selector that tests
 * whether the key exists. The module is pure.
 */
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type Policy, podPeersOf } from "./objects/policy.ts";

/** One warning for each policy and each container of this host with a hidden label that the policy tests for. */
export function unselectableLabelWarnings(
  rows: readonly EndpointRow[],
  { policies }: Pick<Cluster, "policies">,
): readonly string[] {
  const affected = rows.filter(({ description }) => description?.fromLabels.unselectable !== undefined);
  if (affected.length === 0) return [];
  return [...policies.values()].flatMap(existenceTestsOf).flatMap(({ policy, namespaces, key }) =>
    affected.flatMap(({ name, labelled, description }) => {
      if (labelled === undefined || Object.hasOwn(labelled.labels, key)) return [];
      if (typeof namespaces === "string" && namespaces !== labelled.namespace) return [];
      if (!description?.fromLabels.unselectable?.includes(key)) return [];
      return `policy ${policy} cannot match the ${key} label of ${name}, because its value is not valid in Kubernetes. Use a value of up to 63 letters, digits, dots, hyphens and underscores, or select a different label`;
    }),
  );
}

function existenceTestsOf(policy: Policy) {
  return podPeersOf(policy).flatMap(({ namespaces, pods }) =>
    pods.requirements
      .filter(({ operator }) => operator === "Exists" || operator === "DoesNotExist")
      .map(({ key }) => ({ policy: policy.id, namespaces, key })),
  );
}
