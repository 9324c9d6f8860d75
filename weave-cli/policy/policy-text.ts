/** `weave policy ls` and `show` as text. Pure functions of the API's answers. */
import type { PolicyStateView, PolicyStatusView, PolicyView } from "../../api/policy.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { labelled, table } from "../render.ts";

/** Describes the state of policy enforcement for `weave status`. Returns undefined for a host without policies. */
export function policyStateText(view: PolicyStateView | undefined): string | undefined {
  if (view === undefined || view.state === "unused") return undefined;
  return view.state === "in-force" ? "in force on this host" : `FAILING: ${view.problem?.split("\n")[0]}`;
}

/**
 * @example
 * POLICY   ISOLATES  SELECTS HERE  ALLOWED
 * shop/db  ingress   1             12
 *
 * refused on this host: 0 connections from containers, 3 to containers
 */
export function policiesText(status: PolicyStatusView): string {
  const { policies, meshPolicies = [], dropped } = status;
  const ofContainers = tablesOf(meshPolicies.filter(({ pods }) => pods.length > 0));
  const heading = ofContainers.length > 0 ? ["The mesh's policies for this node's containers:"] : [];
  const tables = [...tablesOf(policies), ...heading, ...ofContainers];
  const counts = `refused on this host: ${countText(dropped.egress)} connections from containers, ${countText(dropped.ingress)} to containers`;
  const notes = [...stateNotes(status), ...domainNotes(status), ...(status.uncovered ?? []).flatMap(ownNetworkNotes)];
  return [tables.length === 0 ? "no policies" : [...tables, counts].join("\n\n"), ...notes].join("\n");
}

function tablesOf(policies: readonly PolicyView[]): readonly string[] {
  const rows = policies
    .filter(({ tier }) => tier === undefined)
    .map((policy) => [
      policyIdOf(policy),
      policy.directions.join(", "),
      String(policy.pods.length),
      countText(totalOf(policy)),
    ]);
  const clusterRows = policies.flatMap((policy) =>
    policy.tier === undefined
      ? []
      : [
          [
            policyIdOf(policy),
            policy.tier,
            String(policy.priority),
            String(policy.pods.length),
            countText(totalOf(policy)),
            countText(totalOf(policy, "Deny")),
          ],
        ],
  );
  return [
    [["CLUSTER POLICY", "TIER", "PRIORITY", "SELECTS HERE", "ALLOWED", "DENIED"], ...clusterRows],
    [["POLICY", "ISOLATES", "SELECTS HERE", "ALLOWED"], ...rows],
  ].flatMap((lines) => (lines.length > 1 ? [table(lines)] : []));
}

function domainNotes({ meshPolicies = [], otherClusters = [] }: PolicyStatusView): readonly string[] {
  const ofMesh = `  ! pods follow this cluster's policies. Other containers follow the mesh's: ${meshPolicies.map(policyIdOf).join(", ")}`;
  return [
    ...(meshPolicies.length > 0 ? [ofMesh] : []),
    ...otherClusters.map(
      (name) => `  ! the pods of the cluster ${name} follow its own policies: see kubectl get networkpolicy -A there`,
    ),
  ];
}

interface Uncovered {
  readonly pod: string | null;
  readonly ownNetworks?: readonly string[] | undefined;
}

export function ownNetworkNotes({ pod, ownNetworks = [] }: Uncovered): string[] {
  return ownNetworks.map(
    (name) => `  ! ${pod} is also on its runtime's own network ${name}, which stays outside all policies`,
  );
}

function totalOf({ rules }: PolicyView, of = "Accept"): number | null {
  let total = 0;
  for (const { connections } of rules.filter(({ action = "Accept" }) => action === of)) {
    if (connections === null) return null;
    total += connections;
  }
  return total;
}

function countText(count: number | null): string {
  return count === null ? "?" : String(count);
}

/**
 * Formats a policy for `weave policy show`.
 * @param isOfMesh whether this host is a Kubernetes node, and the policy belongs to the mesh and not to the cluster
 */
export function policyText(policy: PolicyView, isOfMesh = false): string {
  const { tier, priority } = policy;
  const head = labelled(
    [
      ["Policy", policyIdOf(policy)],
      tier === undefined ? ["Isolates", policy.directions.join(" and ")] : ["Tier", `${tier}, priority ${priority}`],
      ["Selects", policy.pods.length === 0 ? "none on this host" : policy.pods.join(", ")],
    ],
    width,
  );
  const note = isOfMesh ? "\n  ! it is a policy of the mesh, and protects only containers that are not pods" : "";
  return [head + note, ...(tier === undefined ? rulesText(policy) : clusterRulesText(policy))].join("\n\n");
}

function clusterRulesText({ rules }: PolicyView): readonly string[] {
  const rows = rules.map(({ rule, name = "-", action = "Accept", connections }) => [
    rule,
    name,
    action,
    action === "Pass" ? "-" : countText(connections),
  ]);
  return rows.length === 0 ? [] : [table([["RULE", "NAME", "ACTION", "CONNECTIONS"], ...rows])];
}

function rulesText(policy: PolicyView): readonly string[] {
  const rules = policy.rules.map(({ rule, connections }) => [rule, countText(connections)]);
  const without = policy.directions.filter((direction) => !policy.rules.some(({ rule }) => rule.startsWith(direction)));
  return [
    ...(rules.length === 0 ? [] : [table([["RULE", "ALLOWED"], ...rules])]),
    ...(without.length === 0 ? [] : [`no rule for ${without.join(" and ")}: all such connections are refused`]),
  ];
}

const width = 8;

/** Returns a note if the listed policies may not be in force on this host, with the reason. */
function stateNotes({ state, problem }: PolicyStateView): readonly string[] {
  if (state === "unused") return ["  ! this host has no policies, so it allows all connections"];
  return state === "failing" ? [`  ! the last change failed, so the previous policies are in force: ${problem}`] : [];
}
