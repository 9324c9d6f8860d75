/** Describes the table of services for the API, `weave status` and the metrics. */
import type { ReplicaView, ServiceView } from "../../api/services.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { abridged } from "../../base/lists.ts";
import { gauge, type Metric } from "../../base/metric.ts";
import type { DirectoryView } from "../containers/directory.ts";
import { withoutDomain } from "../dns/answer.ts";
import { reservedOwner } from "../dns/approval.ts";
import { type NameRecord, replicaStateOf } from "../dns/name-index.ts";
import type { FeatureContext } from "../feature.ts";
import type { ServiceTable, VirtualService } from "./service-table.ts";

export interface ServiceViewDeps extends Pick<FeatureContext, "host"> {
  readonly directory: Pick<DirectoryView, "of">;
  /** The mesh's DNS domain. */
  readonly domain: string;
  readonly networkName: (network: number) => string | undefined;
}

const namesShownMax = 5;

/** Returns all services, each with its replicas ordered by host and name. O(directory entries of their hosts). */
export function serviceViewsOf(table: ServiceTable, deps: ServiceViewDeps): readonly ServiceView[] {
  const namesByHost = new Map<PeerKey, ReadonlyMap<string, string>>();
  const replicaView = (replica: NameRecord): ReplicaView => {
    const { id = "", name = "" } = deps.host(replica.host) ?? {};
    const names = namesByHost.getOrInsertComputed(replica.host, () => containerNamesOn(replica.host, deps));
    return {
      id: replica.owner,
      container: names.get(replica.owner) ?? replica.owner,
      host: { id, name },
      addresses: replica.addresses,
      state: replicaStateOf(replica),
    };
  };
  const sortKey = ({ host, container }: ReplicaView) => `${host.name} ${container}`;
  return table.all.map((service) => ({
    name: withoutDomain(service.name, deps),
    dnsName: service.name,
    network: deps.networkName(service.network) ?? String(service.network),
    address: service.address ?? null,
    problem: service.problem,
    health: healthOf(service),
    retired: service.isRetired,
    replicas: service.replicas
      // An approval reserves its name with a record that has no container.
      .filter(({ owner }) => owner !== reservedOwner)
      .map(replicaView)
      .sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1)),
  }));
}

/** Maps container ids to names. A stopped container's entry has no name, so its first DNS name stands in. */
function containerNamesOn(host: PeerKey, deps: ServiceViewDeps): ReadonlyMap<string, string> {
  const containers = deps.directory.of(host).filter(({ kind }) => kind === "container" || kind === "stopped");
  return new Map(containers.map(({ id, name, names }) => [id, name ?? withoutDomain(names[0]?.name ?? id, deps)]));
}

/** Replicas that are stopping or stopped do not degrade a service, because a user has stopped them. */
function healthOf({ ready, replicas }: VirtualService): ServiceView["health"] {
  if (ready.length === 0) return "down";
  return replicas.map(replicaStateOf).some((state) => state === "unhealthy" || state === "unreachable")
    ? "degraded"
    : "ok";
}

/** Returns the line for `weave status`, or undefined if there are no services. */
export function statusLineOf(table: ServiceTable, zone: Pick<ServiceViewDeps, "domain">): string | undefined {
  const services = table.all.filter(({ isRetired }) => !isRetired);
  if (services.length === 0) return undefined;
  const stateOf = (service: VirtualService) =>
    service.address === undefined && healthOf(service) !== "down" ? "unaddressed" : healthOf(service);
  const { ok = [], degraded = [], down = [], unaddressed = [] } = Object.groupBy(services, stateOf);
  const listed = (some: readonly VirtualService[], label: string) => {
    const names = some.map(({ name }) => withoutDomain(name, zone));
    return names.length === 0 ? [] : [`${label}: ${abridged(names, namesShownMax, ", ")}`];
  };
  const problems = [
    ...listed(down, "no ready replica"),
    ...listed(unaddressed, "no service address"),
    ...listed(degraded, "degraded"),
  ];
  return [`${ok.length} of ${services.length} ok`, ...problems].join("; ");
}

export const serviceMetrics: readonly Metric<ServiceTable>[] = [
  gauge(
    "services",
    "Services across the mesh by health: ok, degraded (some replicas are unhealthy or unreachable), or down (no replica is ready).",
    ["health"],
    ({ all }) =>
      (["ok", "degraded", "down"] as const).map((health) => [
        all.filter((service) => !service.isRetired && healthOf(service) === health).length,
        { health },
      ]),
  ),
];
