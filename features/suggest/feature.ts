/** The API's handlers for `weave policy suggest` and `weave egress suggest`. */
import { apiError } from "../../api/error.ts";
import type { FlowRecordsView, FlowRecordView } from "../../api/mesh-map.ts";
import type { AllowlistSuggestionView, PolicySuggestionView } from "../../api/policy-suggestion.ts";
import type { Labels } from "../../api/policy-types.ts";
import { shown } from "../../base/json/values.ts";
import { abridged } from "../../base/lists.ts";
import { composeProject, composeService } from "../../host/runtimes/container-labels.ts";
import { entriesMax } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { HostPolicy } from "../policy/host-policy.ts";
import { allowlistSuggestionOf } from "./allowlist-suggestion.ts";
import type { SuggestionFacts } from "./connections.ts";
import { LatestLists, type LatestListsDeps } from "./latest-lists.ts";
import { type RecordsDeps, readRecords, suggestionFactsOf } from "./records.ts";
import { suggestionOf } from "./suggestion.ts";

interface Deps extends RecordsDeps, LatestListsDeps, Pick<FeatureContext, "members"> {
  readonly policy: Pick<HostPolicy, "preview">;
  /** Returns only this host's record. */
  ownRecord(): Promise<FlowRecordsView>;
}

const namespacesShown = 10;

export function suggestFeature(deps: Deps): Feature {
  const latestLists = new LatestLists(deps);
  return {
    name: "suggest",
    handlers: {
      "GET /v1/policy/suggestion": ({ namespace }) => suggest(deps, namespace),
      "GET /v1/allowlists/suggestion": ({ container }) => suggestAllowlists(deps, latestLists, container),
    },
  };
}

/** @throws POLICY_NAMESPACE_UNKNOWN, HOSTS_OUTDATED */
async function suggest(deps: Deps, namespace: string | undefined): Promise<PolicySuggestionView> {
  const recorded = await readRecords(deps, deps.policy.preview([]).objects.podRanges, confinedHostsOf(deps));
  // Fetching the records can take minutes, and a policy that has arrived meanwhile must limit the suggestion too.
  const inForce = deps.policy.preview([]).objects;
  const { hosts, running, connections } = recorded;
  const ends = [...running, ...connections.flatMap(({ from, to }) => [from, to])];
  const known = new Set(ends.flatMap((end) => end.namespace ?? []));
  if (namespace !== undefined && !known.has(namespace)) {
    const others = known.size === 0 ? "" : `. Use one of ${abridged([...known].toSorted(), namespacesShown)}`;
    const text = `no running or recorded container is in namespace ${shown(namespace)}${others}`;
    throw apiError("POLICY_NAMESPACE_UNKNOWN", text, { namespace });
  }
  return { hosts, ...suggestionOf({ ...recorded, namespace, inForce }) };
}

/** @throws CONTAINER_UNKNOWN, FLOWS_NOT_COUNTED */
async function suggestAllowlists(
  deps: Deps,
  latestLists: LatestLists,
  container: string,
): Promise<AllowlistSuggestionView> {
  const record = (await deps.ownRecord()).hosts[0] as FlowRecordView;
  if (record.state === "off")
    throw apiError("FLOWS_NOT_COUNTED", "this host is not recording connections. Run weave flows to see why");
  const flows = openedBy(container, record, deps.endpoints.all());
  const denying = flows.flatMap(({ missing = [] }) => missing);
  const lists = latestLists.of(container, denying);
  if (lists === undefined && flows.length === 0) {
    const text = `there is no running or recorded container named ${shown(container)} on this host. Run weave flows --since 7d to list recorded containers`;
    throw apiError("CONTAINER_UNKNOWN", text, { container });
  }
  const mesh = suggestionFactsOf(deps, deps.policy.preview([]).objects.podRanges, confinedHostsOf(deps));
  const suggestion = allowlistSuggestionOf({ ...record, flows }, lists ?? [], mesh);
  const incomplete = record.incomplete.map((reason) => `entries may be missing, because ${reason}`);
  if (lists === undefined && denying.length > 0)
    incomplete.push(`the router no longer has the allowlist of ${container}, so its unused entries are missing`);
  if (suggestion.lists.some(({ entries }) => entries.length > entriesMax))
    incomplete.push(
      `an allowlist can have at most ${entriesMax} entries. Replace some with wildcards such as *.example.org`,
    );
  return { ...suggestion, incomplete };
}

/** Returns the flows of which a container of this host is the client. */
function openedBy(name: string, { id, flows }: FlowRecordView, rows: readonly EndpointRow[]) {
  const own = flows.filter(({ from }) => from.type === "container" && from.host === id);
  // The replicas of a Compose service share their rows in the record, under the name of whichever was the latest.
  const named = own.find(({ from }) => from.name === name)?.from ?? rows.find((row) => row.name === name)?.labelled;
  const { [composeProject]: project, [composeService]: service } = named?.labels ?? {};
  const isReplica = (labels: Labels = {}) =>
    service !== undefined && labels[composeService] === service && labels[composeProject] === project;
  return own.filter(({ from }) => from.name === name || isReplica(from.labels));
}

function confinedHostsOf({ members }: Deps): SuggestionFacts["confinedHosts"] {
  const confined = members().hosts.filter(({ terms }) => terms.networks !== undefined && terms.cluster === undefined);
  return new Map(confined.map(({ id, name }) => [id, name]));
}
