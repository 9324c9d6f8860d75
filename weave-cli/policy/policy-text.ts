/** `weave policy ls` and `show` as text. Pure functions of the API's answers. */
import type { PolicyStateView, PolicyStatusView, PolicyView, SelectionView } from "../../api/policy.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { labelled, plural, table } from "../render.ts";

/** Describes the state of policy enforcement for `weave status`. Returns undefined for a host without policies. */
export function policyStateText(view: PolicyStateView | undefined): string | undefined {
  if (view === undefined || view.state === "unused") return undefined;
  return view.state === "in-force" ? "enforced on this host" : `FAILING: ${view.problem?.split("\n")[0]}`;
}

/**
 * @example
 * POLICY   ISOLATES  CONTAINERS     ON THIS HOST  ALLOWED HERE
 * shop/db  ingress   3 (1 offline)  1             12
 *
 * denied on this host: 0 connections from containers, 3 to containers
 */
export function policiesText(status: PolicyStatusView): string {
  const { policies, meshPolicies = [], dropped } = status;
  const ofContainers = tablesOf(meshPolicies.filter(({ pods }) => pods.length > 0));
  const heading = ofContainers.length > 0 ? ["The mesh's policies for this node's containers:"] : [];
  const tables = [...tablesOf(policies), ...heading, ...ofContainers];
  const counts = `denied on this host: ${countText(dropped.egress)} connections from containers, ${countText(dropped.ingress)} to containers`;
  const notes = [
    ...stateNotes(status),
    ...selectionNotes(status),
    ...domainNotes(status),
    ...(status.uncovered ?? []).flatMap(ownNetworkNotes),
  ];
  return [tables.length === 0 ? "no policies" : [...tables, counts].join("\n\n"), ...notes].join("\n");
}

function tablesOf(policies: readonly PolicyView[]): readonly string[] {
  const rows = policies
    .filter(({ tier }) => tier === undefined)
    .map((policy) => [
      policyIdOf(policy),
      policy.directions.join(", "),
      matchesText(policy.subjects),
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
            matchesText(policy.subjects),
            String(policy.pods.length),
            countText(totalOf(policy)),
            countText(totalOf(policy, "Deny")),
          ],
        ],
  );
  return [
    [
      ["CLUSTER POLICY", "TIER", "PRIORITY", "CONTAINERS", "ON THIS HOST", "ALLOWED HERE", "DENIED HERE"],
      ...clusterRows,
    ],
    [["POLICY", "ISOLATES", "CONTAINERS", "ON THIS HOST", "ALLOWED HERE"], ...rows],
  ].flatMap((lines) => (lines.length > 1 ? [table(lines)] : []));
}

function matchesText({ count, offline, hidden }: SelectionView): string {
  return `${count}${hidden > 0 ? ` to ${count + hidden}` : ""}${offline > 0 ? ` (${offline} offline)` : ""}`;
}

/** Points out selectors that match nothing, because they may be misspelt, and says why a count may be inexact. */
function selectionNotes({ policies, meshPolicies = [], offlineHosts = [] }: PolicyStatusView): readonly string[] {
  const all = [...policies, ...meshPolicies];
  const selections = all.flatMap((policy) => [
    { place: policyIdOf(policy), ...policy.subjects },
    ...policy.rules.flatMap(({ rule, selections }) =>
      selections.map((selection) => ({ place: `${policyIdOf(policy)} ${rule}`, ...selection })),
    ),
  ]);
  const notes = selections.flatMap(({ place, selector, count, hidden }) => {
    if (hidden > 0) return `${place}: ${hiddenText(hidden)}`;
    return count === 0 ? `${place}: no container matches ${selector}` : [];
  });
  if (all.length > 0 && offlineHosts.length > 0)
    notes.push(`using the last known containers of these offline hosts: ${offlineHosts.join(", ")}`);
  return notes.map((note) => `  ! ${note}`);
}

function hiddenText(count: number): string {
  return `${plural(count, "container")} with hidden label values (weave.share-labels) may match`;
}

function domainNotes({ meshPolicies = [], otherClusters = [] }: PolicyStatusView): readonly string[] {
  const ofMesh = `  ! pods follow this cluster's policies. Other containers follow the mesh's: ${meshPolicies.map(policyIdOf).join(", ")}`;
  return [
    ...(meshPolicies.length > 0 ? [ofMesh] : []),
    ...otherClusters.map(
      (name) =>
        `  ! pods in cluster ${name} follow that cluster's policies. To list them, run kubectl get networkpolicy -A there`,
    ),
  ];
}

interface Uncovered {
  readonly pod: string | null;
  readonly ownNetworks?: readonly string[] | undefined;
}

export function ownNetworkNotes({ pod, ownNetworks = [] }: Uncovered): string[] {
  return ownNetworks.map((name) => `  ! ${pod} is also on its runtime's own network ${name}, which no policy covers`);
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
      ["Selects", selectionText(policy.subjects)],
    ],
    width,
  );
  const note = isOfMesh ? "\n  ! this is a mesh policy, so it protects only containers that are not pods" : "";
  return [head + note, ...policy.rules.map(ruleText), ...missingRulesText(policy)].join("\n\n");
}

/**
 * @example
 * ingress 1: allow (12 connections on this host)
 *     from: app=web in the namespace shop
 *             shop/web on h2
 *    ports: TCP 5432
 */
function ruleText(view: PolicyView["rules"][number]): string {
  const { rule, name, action = "Accept", connections, selections, otherPeers, ports } = view;
  const verb = { Accept: "allow", Deny: "deny", Pass: "pass to the next tier" }[action];
  const count = connections === null ? "" : ` (${plural(connections, "connection")} on this host)`;
  const peers = [...selections.map(selectionText), ...otherPeers].join(nextLine);
  const lines = [
    [rule.startsWith("ingress") ? "from" : "to", peers || "nothing"],
    ["ports", ports === null ? "all traffic" : ports.join(", ") || "none"],
  ] as const;
  return `${rule}${name === undefined ? "" : ` (${name})`}: ${verb}${count}\n${labelled(lines, width)}`;
}

/** Returns the selector, and below it the containers that it matches. */
function selectionText({ selector, containers = [], count, hidden }: SelectionView): string {
  const lines = containers.map(
    ({ name, host, isOffline }) => `${name}${host === null ? "" : ` on ${host}`}${isOffline ? " (offline)" : ""}`,
  );
  if (hidden > 0) lines.push(`! ${hiddenText(hidden)}`);
  else if (count === 0) lines.push("! no container matches");
  return [selector, ...lines].join(`${nextLine}  `);
}

function missingRulesText({ tier, directions, rules }: PolicyView): readonly string[] {
  const without = directions.filter((direction) => !rules.some(({ rule }) => rule.startsWith(direction)));
  if (tier !== undefined || without.length === 0) return [];
  return [`no rule for ${without.join(" and ")}: these connections are denied unless another policy allows them`];
}

const width = 8;
/** Starts a line that is aligned with the values of `labelled`. */
const nextLine = `\n${" ".repeat(width + 2)}`;

/** Returns a note if the listed policies may not be enforced on this host, with the reason. */
export function stateNotes({ state, problem }: PolicyStateView): readonly string[] {
  if (state === "unused") return ["  ! this host has no policies, so it allows all connections"];
  return state === "failing"
    ? [`  ! this host cannot write its rules, so it may not enforce these policies: ${problem}`]
    : [];
}
