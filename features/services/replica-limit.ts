/**
 * Limits what one host contributes to the table of services. Every router rebuilds that table whenever a name changes,
 * and writes its addresses into every client. A host's record has room for half a million pairs of a name and an
 * address, which would take seconds each time.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { NameRecord } from "../dns/name-index.ts";
import { keyOf, type ServiceName } from "./addresses.ts";
import type { ServiceIndex } from "./service-table.ts";

/** The maximum number of addresses of one host's replicas, summed over all services. A stopped replica counts as one. */
export const replicaAddressesMax = 4_096;

/**
 * Returns a view of the index without the hosts that exceed the limit, and those hosts. A host is left out entirely,
 * because any choice among its replicas would shift whenever one of them changes. O(replicas).
 * @param allocated the services that have an address, including the retired ones
 */
export function withinReplicaLimit(
  index: ServiceIndex,
  allocated: Iterable<ServiceName>,
): { readonly index: ServiceIndex; readonly ignoredHosts: ReadonlySet<PeerKey> } {
  const labelled = [...index.serviceRecords];
  // Count the labels first, so that no name of a host with too many is looked up.
  const withTooManyLabels = hostsOverLimit([labelled]);
  const winners = new Map<string, readonly NameRecord[]>();
  const winnersOf = (name: string, network: number) =>
    getOrCreate(winners, keyOf({ name, network }), () => index.winnersOf(name, network));
  const counted = labelled.filter(({ host }) => !withTooManyLabels.has(host));
  for (const { name, network } of [...counted, ...allocated]) winnersOf(name, network);
  const ignoredHosts = withTooManyLabels.union(hostsOverLimit(winners.values()));
  const isWithin = ({ host }: NameRecord) => !ignoredHosts.has(host);
  return {
    index: {
      serviceRecords: new Set(counted.filter(isWithin)),
      winnersOf: (name, network) => winnersOf(name, network).filter(isWithin),
    },
    ignoredHosts,
  };
}

function hostsOverLimit(groups: Iterable<readonly NameRecord[]>): ReadonlySet<PeerKey> {
  const counts = new Map<PeerKey, number>();
  for (const records of groups)
    for (const { host, addresses } of records)
      counts.set(host, (counts.get(host) ?? 0) + Math.max(1, addresses.length));
  return new Set([...counts].flatMap(([host, count]) => (count > replicaAddressesMax ? host : [])));
}
