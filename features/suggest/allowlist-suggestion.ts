/** Suggests the allowlists of one container from its host's record (README.md#allowlists-for-one-container). Pure. */
import type { AllowlistOwner } from "../../api/allowlists.ts";
import type { FlowRecordView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { AllowlistSuggestionView, SuggestedListView } from "../../api/policy-suggestion.ts";
import { type AppliedAllowlist, formatEntry, hasEntryFor, parseEntry } from "../containers/allowlist.ts";
import { resolverPort } from "../policy/compiler/frame.ts";
import {
  connectionsIn,
  lookupsIn,
  type ObservedConnection,
  type ObservedEnd,
  policyPortOf,
  type SuggestionFacts,
} from "./connections.ts";
import { allowlistEntriesFor, type Naming, unlistedNames } from "./egress-label.ts";
import { peerOf } from "./peers.ts";
import { recordedCluster, type Workload } from "./services.ts";
import { isResolverQuery } from "./suggestion.ts";

type Addition = SuggestedListView["added"][number] & { readonly isQuery?: boolean };
type Omission = AllowlistSuggestionView["omitted"][number];

/**
 * Returns each of the container's lists plus what it has denied. If it has none, returns a list of what it has used.
 * @param record only the flows that the container has opened
 */
export function allowlistSuggestionOf(
  record: FlowRecordView,
  lists: readonly AppliedAllowlist[],
  mesh: SuggestionFacts,
): Pick<AllowlistSuggestionView, "lists" | "omitted"> {
  const omitted = new Map<string, Omission>();
  const omit = (
    { to, protocol, port }: Pick<ObservedConnection | RecordedFlowView, "to" | "protocol" | "port">,
    reason: Omission["reason"],
  ) => {
    const peer = to.name ?? to.address ?? "";
    omitted.set(`${peer} ${protocol} ${port}`, { peer, protocol, port, reason });
    return [];
  };
  const deniedBy = (list: AllowlistOwner | undefined) =>
    record.flows.flatMap((flow): readonly Addition[] => {
      if (flow.reason !== "egress_label") return [];
      if (flow.missing === undefined) return omit(flow, "no-entry");
      const own = flow.missing.filter(
        ({ scope, name }) => !list || (scope === list.scope && (scope === "container" || name === list.name)),
      );
      if (own.length > 0 && flow.port === resolverPort) return omit(flow, "dns-server");
      return own.map(({ entry }) => ({ entry, reason: "denied", isQuery: flow.protocol === "dns" }));
    });
  const suggested =
    lists.length > 0
      ? lists.map((list) => extended(list, deniedBy(list)))
      : [extended(undefined, [...usedBy(record, mesh, omit), ...deniedBy(undefined)])];
  return { lists: suggested, omitted: [...omitted.values()] };
}

/** Returns the entries for the connections that were not denied, and for the names that were only resolved. */
function usedBy(
  record: FlowRecordView,
  mesh: SuggestionFacts,
  omit: (connection: ObservedConnection, reason: Omission["reason"]) => readonly never[],
): readonly Addition[] {
  const naming = { resolved: new Set(lookupsIn([record], mesh).map(({ name }) => name)), domain: mesh.domain };
  const connections = connectionsIn([record], mesh);
  const connected = connections.flatMap((connection) => {
    if (connection.outcome === "denied" || isResolverQuery(connection)) return [];
    if (connection.port === resolverPort) return omit(connection, "dns-server");
    // A resolved name gets an entry below, whether its server has answered or not.
    if (connection.outcome === "unanswered")
      return naming.resolved.has(connection.to.name ?? "") ? [] : omit(connection, "unanswered");
    const entries = entriesFor(connection, mesh, naming);
    return entries.length > 0 ? entries : omit(connection, "no-entry");
  });
  const dnsServers = new Set(connections.flatMap(({ to, port }) => (port === resolverPort ? to.name : [])));
  const resolved = unlistedNames(connected, naming).filter((name) => !dnsServers.has(name));
  return [
    ...connected.map((entry) => ({ entry, reason: "connected" as const })),
    ...resolved.map((entry) => ({ entry, reason: "resolved" as const })),
  ];
}

function entriesFor(connection: ObservedConnection, mesh: SuggestionFacts, naming: Naming): readonly string[] {
  const { from, to } = connection;
  // An entry names a container by its DNS names, so unlike a policy's peer it needs no labels.
  const alone = (end: ObservedEnd): Workload => {
    const running = mesh.running.find(({ host, name }) => host === end.host && name === end.name);
    return {
      cluster: recordedCluster(end),
      namespace: "",
      name: end.name ?? "",
      selector: {},
      members: [running ?? end],
    };
  };
  const peer = peerOf({ subject: alone(from), own: from, remote: to, workload: alone(to), mesh });
  return "reason" in peer
    ? []
    : allowlistEntriesFor({ peer, services: [policyPortOf(connection) ?? []].flat() }, naming);
}

/** Appends the wanted entries that the list does not cover yet, in a stable order. */
function extended(list: AppliedAllowlist | undefined, wanted: readonly Addition[]): SuggestedListView {
  const entries = [...(list?.entries ?? [])];
  const reasons = ["connected", "resolved", "denied"];
  const sorted = wanted.toSorted(
    (a, b) => reasons.indexOf(a.reason) - reasons.indexOf(b.reason) || (a.entry < b.entry ? -1 : 1),
  );
  const added: Addition[] = [];
  for (const { isQuery = false, ...addition } of sorted) {
    const entry = parseEntry(addition.entry);
    if (entry === undefined || hasEntryFor(entries, entry, isQuery)) continue;
    entries.push(entry);
    added.push(addition);
  }
  return {
    list: list === undefined ? null : { scope: list.scope, name: list.name },
    entries: entries.map(formatEntry),
    added,
  };
}
