/** `weave policy suggest`: policies from the recorded connections, as a file that `weave apply` reads. */
import { WeaveClient } from "../../api/client.ts";
import type { OmittedConnectionView, PolicySuggestionView, SuggestedServiceView } from "../../api/policy-suggestion.ts";
import { abridged, abridgedLines } from "../../base/lists.ts";
import { gapLines, protocolPortText, watchedLines } from "../diagnosis/flow-records-text.ts";
import { exitStatuses } from "../exit-code.ts";
import { note, type OutputOptions, print, withProgress } from "../output.ts";
import { askingHosts, recordsTimeoutMs } from "../plan/effect.ts";
import { planJson, planLines } from "../plan/plan-text.ts";
import { plural } from "../render.ts";
import { commentOf, manifestText } from "./manifest-text.ts";
import { planEdit } from "./policy-plan.ts";

/** The most items of a list that a comment in the output shows. `--json` has all items. */
const itemsShown = 10;

const labelRemedy =
  "Give each one a label that names its service, such as --label app=NAME, and run this command again. Policies cannot select weave.service or weave.name. For an allowlist, which does not need such a label, run weave egress suggest CONTAINER.";

/**
 * Why a flow gets no rule. The reasons that break a working connection come first, so that the flows of a port scan
 * cannot push such connections out of the shortened list.
 */
const reasons: Readonly<Record<OmittedConnectionView["reason"], string>> = {
  "no-label": "that container has no label that names its service",
  "no-identity": "policies cannot tell which container has that address",
  "too-many": "this policy has reached its limit on peers and ports",
  "existing-policy": "a rule for it could allow something that an existing policy denies",
  "no-port": "allowing this protocol would require a rule that opens all ports",
  unanswered: "the server never accepted the connection or sent a reply",
  denied: "a policy denied it",
};

/** Prints the suggested policies, and their plan on standard error. The output is a valid file even if the exit status says that records are missing. */
export async function suggest(namespace: string | undefined, options: OutputOptions): Promise<void> {
  const request = namespace === undefined ? {} : { namespace };
  const client = new WeaveClient();
  const asking = client.call("GET /v1/policy/suggestion", request, recordsTimeoutMs);
  const view = await withProgress(askingHosts, asking);
  if (!options.json) print({}, view, suggestionText);
  // The mesh does not know the policies of a cluster, so there is no plan for pods.
  const manifests = view.cluster === null ? view.services.flatMap((service) => service.manifests) : [];
  const plan = manifests.length > 0 ? await planEdit(client, { manifests }) : { changes: [], connections: null };
  if (options.json) print(options, { ...view, ...planJson(plan) }, () => "");
  else for (const line of [...planLines(plan), ...warningsOf(view).map((warning) => `! ${warning}`)]) note(line);
  if (gapLines(view.hosts).length > 0) process.exitCode = exitStatuses.timeout.status;
}

/** Repeats the main warnings for standard error, because users usually redirect the output and miss its comments. */
function warningsOf({ hosts, services, unlabelled }: PolicySuggestionView): readonly string[] {
  const breaking = services.filter(({ omitted }) => omitted.some(mayBeNeeded)).map(({ name }) => name);
  return [
    ...gapLines(hosts).map((line) => `the policies may deny connections that you need: ${line}`),
    ...(breaking.length === 0
      ? []
      : [
          `some flows of ${abridged(breaking, itemsShown)} are not allowed. See the comments in the file for the reasons`,
        ]),
    ...(unlabelled.length === 0
      ? []
      : [
          `no policy was suggested for containers without a label that names their service: ${abridged(unlabelled, itemsShown)}. ${labelRemedy}`,
        ]),
  ];
}

function mayBeNeeded({ reason, protocol }: OmittedConnectionView): boolean {
  return reason !== "denied" && !(reason === "unanswered" && protocol === "tcp");
}

export function suggestionText(view: PolicySuggestionView): string {
  const missing = new Map(view.hosts.filter(({ state }) => state !== "answered").map(({ id, name }) => [id, name]));
  const documents = view.services.flatMap((service) =>
    service.manifests.map((manifest, at) => {
      const comments =
        at === 0
          ? serviceComments(service, view.cluster, missing)
          : [`The DNS names that ${service.namespace}/${service.name} used.`];
      return ["---", ...comments.map(commentOf), manifestText(manifest, service.blocks)].join("\n");
    }),
  );
  return [...headComments(view).map(commentOf), ...documents].join("\n");
}

function headComments(view: PolicySuggestionView): readonly string[] {
  const { hosts, cluster, services, unlabelled, otherClusters, otherPolicies } = view;
  const about = (items: readonly string[], ...lines: string[]) => (items.length === 0 ? [] : lines);
  const listed = (items: readonly string[]) => abridged(items, itemsShown);
  const clusterName = (name: string) => (name === "" ? "the cluster" : `cluster ${name}`);
  return [
    services.length === 0
      ? "No running or recorded container has a label that names its service, such as app=NAME, so there is no policy to suggest."
      : `Policies for ${plural(services.length, "service")}. They allow the recorded connections and deny all others.`,
    ...watchedLines(hosts).map((line) => `${line}.`),
    ...gapLines(hosts).map((line) => `INCOMPLETE: ${line}`),
    ...(cluster === null
      ? []
      : [
          `These policies are for the pods of ${clusterName(cluster)}. Apply them with kubectl.`,
          "Weave has not compared them with the cluster's policies. Policies are additive, so these may allow connections that the cluster's policies deny.",
        ]),
    ...about(
      unlabelled,
      `No policy selects these containers, because they have no label that names their service: ${listed(unlabelled)}.`,
      labelRemedy,
    ),
    ...otherClusters.map(
      (name) =>
        `The pods of ${clusterName(name)} are not covered here. To get policies for them, specify a namespace that contains only those pods.`,
    ),
    ...about(
      otherPolicies,
      `Other policies also select these services and remain in effect, so anything that they allow is still allowed: ${listed(otherPolicies)}.`,
    ),
  ];
}

/**
 * Returns the comments above a service's policy. `missing` maps the ids of the hosts without a flow record to their
 * names.
 */
function serviceComments(
  { namespace, name, hosts, names, egressLabel, omitted, limitedBy, manifests }: SuggestedServiceView,
  cluster: string | null,
  missing: ReadonlyMap<string, string>,
): readonly string[] {
  const { spec } = manifests[0] as { readonly spec: object };
  const closed = [
    ...("ingress" in spec ? [] : ["accepts"]),
    ...("egress" in spec || names.length > 0 ? [] : ["opens"]),
  ];
  const unknown = hosts.flatMap((id) => missing.get(id) ?? []);
  const lines = [`${namespace}/${name}${closed.length === 0 ? "" : ` ${closed.join(" and ")} no connections`}`];
  if (unknown.length > 0)
    lines.push(`INCOMPLETE: it runs on ${abridged(unknown, itemsShown)}, whose connection history is missing.`);
  if (limitedBy.length > 0)
    lines.push(
      `Its rules were narrowed so that they allow nothing that is denied by ${abridged(limitedBy, itemsShown)}.`,
    );
  if (egressLabel !== null)
    lines.push("To also deny its DNS queries for other names, add this label:", `  weave.egress=${egressLabel}`);
  else if (names.length > 0 && cluster === null)
    lines.push(
      "No weave.egress label is suggested, because the service has too many peers, or a peer without a mesh DNS name.",
    );
  return [
    ...lines,
    ...abridgedLines(omittedLines(omitted), itemsShown, "that are not allowed (use --json to list all)"),
  ];
}

/** @example ["Not allowed: udp/514 to logs, because the server never accepted the connection or sent a reply."] */
function omittedLines(omitted: readonly OmittedConnectionView[]): readonly string[] {
  const order = Object.keys(reasons);
  const sorted = omitted.toSorted(
    (a, b) => Number(mayBeNeeded(b)) - Number(mayBeNeeded(a)) || order.indexOf(a.reason) - order.indexOf(b.reason),
  );
  const groups = Map.groupBy(sorted, (flow) =>
    JSON.stringify([flow.direction, flow.peer, flow.reason, mayBeNeeded(flow)]),
  );
  return Array.from(groups.values(), (same) => {
    const { direction, peer, reason, protocol } = same[0] as OmittedConnectionView;
    const services = abridged(same.map(protocolPortText), itemsShown);
    const advice =
      reason === "unanswered" && protocol === "udp" ? " If the server never responds, as with syslog, add a rule." : "";
    return `Not allowed: ${services} ${direction === "ingress" ? "from" : "to"} ${peer}, because ${reasons[reason]}.${advice}`;
  });
}
