/**
 * Warns on every host that a cluster's token is stolen (decision 0188). An *intruder* is a member that joined with the
 * token although no Node object of the cluster ever listed its public key. Only the cluster's controller knows the Node
 * objects, so the router of the controller's host shares the list of intruders with the mesh.
 */
import { intrudersMax } from "../../api/cluster.ts";
import { publicKey } from "../../api/members.ts";
import { abridged } from "../../base/lists.ts";
import { gauge, withReading } from "../../base/metric.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { SharedValue, validItems } from "../shared-value.ts";

export const intruderReports = new SharedValue({
  name: "KEY/cluster-intruders",
  schema: validItems(publicKey, intrudersMax),
  // A host that is confined to some networks may share this value too, because a cluster's token may confine all nodes.
  isWithin: () => true,
});

type IntrudersDeps = Pick<FeatureContext, "self" | "values" | "share" | "watchValues" | "members" | "clusterOf">;

export interface Theft {
  readonly cluster: string;
  /** The names that the intruders chose for themselves. */
  readonly names: readonly string[];
  /** Whether the token with which an intruder joined is still valid. */
  readonly isTokenValid: boolean;
}

export const intruderMetrics = [
  gauge<readonly Theft[]>(
    "cluster_intruders",
    "Hosts that joined with a cluster's token but match no Node. Counted until they are removed and the token is replaced.",
    ["cluster"],
    (thefts) => thefts.map(({ cluster, names }) => [names.length, { cluster }]),
  ),
];

const namedMax = 3;

export function intrudersFeature(deps: IntrudersDeps): Feature & { thefts(): readonly Theft[] } {
  const reports = intruderReports.on(deps);
  const thefts = (): readonly Theft[] => {
    const all = reports.all();
    // Return early: most meshes have no report, and `members()` costs O(hosts).
    if (all.length === 0) return [];
    const { hosts, invitations } = deps.members();
    const isOpen = (key: string | undefined) => invitations.some(({ invitation }) => invitation === key);
    const intruders = hosts.filter(({ peer, state, terms: { cluster }, invitation }) => {
      // A node may report only the members of its own cluster.
      const isReported = all.some(([{ host }, keys]) => deps.clusterOf(host) === cluster && keys.includes(peer));
      return cluster !== undefined && isReported && (state !== "removed" || isOpen(invitation));
    });
    return Array.from(
      Map.groupBy(intruders, ({ terms }) => terms.cluster as string),
      ([cluster, ofCluster]) => ({
        cluster,
        names: ofCluster.map(({ name }) => name),
        isTokenValid: ofCluster.some(({ invitation }) => isOpen(invitation)),
      }),
    );
  };
  return {
    name: "cluster intruders",
    warningKind: "members",
    thefts,
    warnings: () => thefts().map(theftText),
    metrics: async () => withReading(intruderMetrics, thefts()),
    handlers: {
      async "PUT /v1/cluster/intruders"({ keys }) {
        const own = { host: deps.self };
        const report = keys.length === 0 ? undefined : keys;
        if (!reports.has(own, report)) await reports.set(own, report);
        return { done: true };
      },
    },
  };
}

function theftText({ cluster, names, isTokenValid }: Theft): string {
  const intruders = abridged(names, namedMax);
  const remedy = isTokenValid
    ? `Replace the token: on an admin host, run weave invite --cluster ${cluster} --replace, or weave cluster k3s --replace-token if that host is the k3s server`
    : "The token is no longer valid, but an intruder is still a member. Remove it with weave host rm";
  return `the token for cluster ${cluster} has been stolen: ${intruders} joined with it, but no Node has a matching key. ${remedy}`;
}
