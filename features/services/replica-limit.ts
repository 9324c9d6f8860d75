/**
 * Limits what one host contributes to the table of services. Every router rebuilds that table whenever a name changes,
 * and writes its addresses into every client. A host's record has room for several hundred thousand pairs of a name and an
 * address, which would take seconds each time.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { NameRecord } from "../dns/name-index.ts";
import { type ServiceName, serviceKey } from "./addresses.ts";
import type { ServiceIndex } from "./service-table.ts";

/** The maximum number of addresses of one host's replicas, summed over all services. A stopped replica counts as one. */
export const replicaAddressesMax = 4_096;

/**
 * The services that leave a host out: all of them, or only those that have no label on that host. Any member can turn a
 * host's ordinary names into services, and that must not cost the host its own.
 */
export type IgnoredIn = "all" | "unlabelled";

/**
 * Returns a view of the index without the hosts that exceed the limit, and those hosts. A host is left out of a whole
 * class of services, because any choice among its replicas would shift whenever one of them changes. O(replicas).
 * @param allocated the services that have an address, including the retired ones
 */
export function withinReplicaLimit(
  index: ServiceIndex,
  allocated: Iterable<ServiceName>,
): { readonly index: ServiceIndex; readonly ignoredHosts: ReadonlyMap<PeerKey, IgnoredIn> } {
  const labelled = [...index.serviceRecords];
  // Count the labels first, so that no name of a host with too many is looked up.
  const withTooManyLabels = hostsOverLimit([labelled]);
  const winners = new Map<string, readonly NameRecord[]>();
  const winnersOf = (name: string, network: number) =>
    winners.getOrInsertComputed(serviceKey({ name, network }), () => index.winnersOf(name, network));
  const counted = labelled.filter(({ host }) => !withTooManyLabels.has(host));
  for (const { name, network } of [...counted, ...allocated]) winnersOf(name, network);
  const own = new Set([...winners.values()].flatMap(ofLabellingHosts));
  const ignoredHosts = new Map<PeerKey, IgnoredIn>();
  for (const host of hostsOverLimit(winners.values())) ignoredHosts.set(host, "unlabelled");
  for (const host of withTooManyLabels.union(hostsOverLimit([[...own]]))) ignoredHosts.set(host, "all");
  const isWithin = (record: NameRecord) => {
    const ignoredIn = ignoredHosts.get(record.host);
    return ignoredIn === undefined || (ignoredIn === "unlabelled" && own.has(record));
  };
  return {
    index: {
      serviceRecords: new Set(counted.filter(isWithin)),
      winnersOf: (name, network) => winnersOf(name, network).filter(isWithin),
    },
    ignoredHosts,
  };
}

/** Returns those replicas of one service whose host has the label on at least one of them. */
function ofLabellingHosts(replicas: readonly NameRecord[]): readonly NameRecord[] {
  const hosts = new Set(replicas.flatMap(({ isService, host }) => (isService ? host : [])));
  return replicas.filter(({ host }) => hosts.has(host));
}

function hostsOverLimit(groups: Iterable<readonly NameRecord[]>): ReadonlySet<PeerKey> {
  const counts = new Map<PeerKey, number>();
  for (const records of groups)
    for (const { host, addresses } of records)
      counts.set(host, (counts.get(host) ?? 0) + Math.max(1, addresses.length));
  return new Set([...counts].flatMap(([host, count]) => (count > replicaAddressesMax ? host : [])));
}
