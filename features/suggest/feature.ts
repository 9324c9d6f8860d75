/** The API's handlers for `weave policy suggest`, and for the dry run of `weave policy apply`. */
import { apiError } from "../../api/error.ts";
import type { FlowRecordsView } from "../../api/mesh-map.ts";
import type { PolicyDryRunView, PolicySuggestionView, RefusedConnectionView } from "../../api/policy-suggestion.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { shown } from "../../base/json/values.ts";
import { abridged, pushAll } from "../../base/lists.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { HostPolicy } from "../policy/host-policy.ts";
import { isContainer, podOf, uidOf } from "../policy/mesh-objects.ts";
import { connectionsIn, type Mesh, type RunningContainer } from "./connections.ts";
import { dryRunOf, isAtStake } from "./dry-run.ts";
import { suggestionOf } from "./suggestion.ts";

interface Deps extends Pick<FeatureContext, "members" | "clock"> {
  readonly directory: Pick<DirectoryView, "all">;
  readonly policy: Pick<HostPolicy, "preview">;
  /** Returns the fully qualified DNS names that admins have given to machines behind subnet routes. */
  readonly routeNames: () => readonly { readonly name: string; readonly addresses: readonly string[] }[];
  /** The domain of the mesh's DNS. */
  readonly domain: string;
  /** Fetches the flows of the last week from all hosts. */
  records(): Promise<FlowRecordsView>;
}

/** The number of connections that a dry run checks before it yields to the router's other work. */
const judgedAtOnce = 200;
const namespacesShown = 10;

export function suggestFeature(deps: Deps): Feature {
  return {
    name: "suggest",
    handlers: {
      "GET /v1/policy/suggestion": ({ namespace }) => suggest(deps, namespace),
      "POST /v1/policy/dry-run": ({ manifests }) => dryRun(deps, manifests),
    },
  };
}

/** @throws POLICY_NAMESPACE_UNKNOWN */
async function suggest(deps: Deps, namespace: string | undefined): Promise<PolicySuggestionView> {
  const inForce = deps.policy.preview([]).objects;
  const recorded = await readRecords(deps, inForce.podRanges, confinedHostsOf(deps));
  const { hosts, running, connections } = recorded;
  const ends = [...running, ...connections.flatMap(({ from, to }) => [from, to])];
  const known = new Set(ends.flatMap((end) => end.namespace ?? []));
  if (namespace !== undefined && !known.has(namespace)) {
    const others = known.size === 0 ? "" : `. Use one of ${abridged([...known].toSorted(), namespacesShown)}`;
    const text = `no container of the namespace ${shown(namespace)} is running or was recorded${others}`;
    throw apiError("POLICY_NAMESPACE_UNKNOWN", text, { namespace });
  }
  return { hosts, ...suggestionOf({ ...recorded, namespace, inForce }) };
}

/** @throws POLICY_INVALID */
async function dryRun(deps: Deps, manifests: readonly unknown[]): Promise<PolicyDryRunView> {
  // Copy the policies before and after the change now, ahead of the first `await`. `weave policy apply` goes on to
  // apply the manifests while this function still waits for the other hosts' flow records.
  const { objects: before } = deps.policy.preview([]);
  const { objects: after, applied } = deps.policy.preview(manifests);
  // A dry run permits nothing, so it need not distrust confined hosts, and merges all records.
  const { hosts, connections, running } = await readRecords(deps, after.podRanges, new Map());
  const atStake = connections.filter(isAtStake);
  const dnsNames = new Map(running.map((container) => [`${container.host} ${container.name}`, container.dnsNames]));
  const refusalOf = dryRunOf({ before, after }, ({ host, name, services = [] }) =>
    [...services, ...(dnsNames.get(`${host} ${name}`) ?? [])].map((short) => `${short}.${deps.domain}`),
  );
  const refused: RefusedConnectionView[] = [];
  for (const [at, connection] of atStake.entries()) {
    if (at % judgedAtOnce === 0) await deps.clock.sleep(0);
    const refusal = refusalOf(connection);
    if (refusal !== undefined) refused.push(refusal);
  }
  return { hosts, policies: applied.map(policyIdOf), judged: atStake.length, refused };
}

async function readRecords(deps: Deps, ranges: readonly string[], confinedHosts: Mesh["confinedHosts"]) {
  const { hosts } = await deps.records();
  const mesh = {
    domain: deps.domain,
    ranges,
    running: runningContainers(deps),
    givenNames: givenNamesOf(deps, confinedHosts),
    confinedHosts,
  };
  return { ...mesh, hosts: hosts.map(({ flows: _flows, ...host }) => host), connections: connectionsIn(hosts, mesh) };
}

function confinedHostsOf({ members }: Deps): Mesh["confinedHosts"] {
  const confined = members().hosts.filter(({ terms }) => terms.networks !== undefined && terms.cluster === undefined);
  return new Map(confined.map(({ id, name }) => [id, name]));
}

/** Lists the running containers and pods of all hosts, with the labels that policies see. */
function runningContainers({ directory, domain }: Deps): readonly RunningContainer[] {
  const entries = [...directory.all()].filter((entry) => isContainer(entry) || entry.asPod !== undefined);
  return [...Map.groupBy(entries, ({ host, id }) => uidOf(host, id)).values()].flatMap((interfaces) => {
    const { name, id, hostId, asPod, cluster } = interfaces[0] as DirectoryEntry;
    const pod = podOf(interfaces);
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
  { directory, domain, routeNames }: Deps,
  confinedHosts: Mesh["confinedHosts"],
): ReadonlyMap<string, readonly string[]> {
  const names = new Map<string, string[]>();
  for (const entry of directory.all().filter(({ kind }) => kind === "name")) {
    // By naming an outside address, a confined host could add any name to the label that another service is offered.
    const outside = confinedHosts.has(entry.hostId) ? [] : entry.outside;
    for (const address of [...entry.addresses, ...outside])
      pushAll(
        getOrCreate(names, address, () => []),
        shortNamesOf(entry, domain),
      );
  }
  for (const record of routeNames())
    for (const address of record.addresses)
      pushAll(
        getOrCreate(names, address, () => []),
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
