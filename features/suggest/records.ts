/** Reads the recorded connections of all hosts, with the running containers and the names that describe their ends. */
import type { FlowRecordsView } from "../../api/mesh-map.ts";
import { pushAll } from "../../base/lists.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { buildPodObject, isContainer, uidOf } from "../policy/mesh-objects.ts";
import { connectionsIn, lookupsIn, type RunningContainer, type SuggestionFacts } from "./connections.ts";

export interface RecordsDeps {
  readonly directory: Pick<DirectoryView, "all">;
  /** Returns the fully qualified DNS names that admins have given to machines behind subnet routes. */
  readonly routeNames: () => readonly { readonly name: string; readonly addresses: readonly string[] }[];
  /** The domain of the mesh's DNS. */
  readonly domain: string;
  /** Fetches the flows of the last week from all hosts. */
  records(): Promise<FlowRecordsView>;
}

/** Fetches the records of all hosts, and merges them into connections. `ranges` are the mesh's CIDRs. */
export async function readRecords(
  deps: RecordsDeps,
  ranges: readonly string[],
  confinedHosts: SuggestionFacts["confinedHosts"],
) {
  const { hosts } = await deps.records();
  const mesh = suggestionFactsOf(deps, ranges, confinedHosts);
  return {
    ...mesh,
    hosts: hosts.map(({ flows: _flows, ...host }) => host),
    connections: connectionsIn(hosts, mesh),
    lookups: lookupsIn(hosts, mesh),
  };
}

/** Returns the present facts that describe the ends of recorded connections. */
export function suggestionFactsOf(
  deps: RecordsDeps,
  ranges: readonly string[],
  confinedHosts: SuggestionFacts["confinedHosts"],
): SuggestionFacts {
  const givenNames = givenNamesOf(deps, confinedHosts);
  return { domain: deps.domain, ranges, running: runningContainers(deps), givenNames, confinedHosts };
}

/** Lists the running containers and pods of all hosts, with the labels that policies see. */
function runningContainers({ directory, domain }: RecordsDeps): readonly RunningContainer[] {
  const entries = [...directory.all()].filter((entry) => isContainer(entry) || entry.asPod !== undefined);
  return [...Map.groupBy(entries, ({ host, id }) => uidOf(host, id)).values()].flatMap((interfaces) => {
    const { name, id, hostId, asPod, cluster } = interfaces[0] as DirectoryEntry;
    const pod = buildPodObject(interfaces);
    if (pod === undefined) return [];
    return {
      type: "container",
      address: null,
      name: name ?? id,
      host: hostId,
      namespace: pod.namespace,
      labels: pod.labels,
      ...(asPod && { namespaceLabels: asPod.namespaceLabels }),
      ...(cluster !== undefined && { cluster }),
      floating: interfaces.flatMap(({ floating = [] }) => floating),
      dnsNames: interfaces.flatMap((entry) => shortNamesOf(entry, domain)),
    };
  });
}

function givenNamesOf(
  { directory, domain, routeNames }: RecordsDeps,
  confinedHosts: SuggestionFacts["confinedHosts"],
): ReadonlyMap<string, readonly string[]> {
  const names = new Map<string, string[]>();
  for (const entry of directory.all().filter(({ kind }) => kind === "name")) {
    // By naming an outside address, a confined host could add any name to the label that another service is offered.
    const outside = confinedHosts.has(entry.hostId) ? [] : entry.outside;
    for (const address of [...entry.addresses, ...outside])
      pushAll(
        names.getOrInsertComputed(address, () => []),
        shortNamesOf(entry, domain),
      );
  }
  for (const record of routeNames())
    for (const address of record.addresses)
      pushAll(
        names.getOrInsertComputed(address, () => []),
        shortNamesOf({ names: [record] }, domain),
      );
  return names;
}

/**
 * Returns an entry's names in the mesh's domain, without that domain. Names outside the domain are dropped: other hosts
 * ignore them, and in the label `weave.egress` they would permit the internet site of that name.
 */
function shortNamesOf({ names }: Pick<DirectoryEntry, "names">, domain: string): readonly string[] {
  return names.flatMap(({ name }) => (name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : []));
}
