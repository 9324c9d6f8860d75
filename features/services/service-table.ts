/** The table of services: each service's address on this host, and the replicas to which that address leads. */
import { familyOf } from "../../base/ip.ts";
import { type NameIndex, type NameRecord, type ReplicaState, replicaStateOf } from "../dns/name-index.ts";
import { type Allocation, type Declared, type ServiceName, serviceKey } from "./addresses.ts";

export interface VirtualService extends ServiceName {
  /** The service's IPv4 address on this host. Undefined if it could not get one. */
  readonly address: string | undefined;
  /** Why the service has no address, with the remedy. Its clients then get the replicas' own addresses. */
  readonly problem: string | undefined;
  /**
   * Whether no container has the label any more, not even a stopped one. The address is kept for a while, and leads to
   * the containers that have the name without the label, if any.
   */
  readonly isRetired: boolean;
  /** All records of the name's winning level, whatever their state. */
  readonly replicas: readonly NameRecord[];
  /** The IPv4 addresses of the replicas that get new connections, in a stable order. */
  readonly ready: readonly string[];
  /** The IPv4 addresses of the replicas that are stopping. They keep their flows, but get no new ones. */
  readonly draining: readonly string[];
}

/** An immutable snapshot of all services, including the retired ones. Look-ups take constant time. */
export class ServiceTable {
  /** The services, ordered by network and name. */
  readonly all: readonly VirtualService[];
  readonly #byName: ReadonlyMap<string, VirtualService>;
  readonly #byAddress: ReadonlyMap<string | undefined, VirtualService>;
  readonly #byNetwork: ReadonlyMap<number, readonly VirtualService[]>;
  #byReplica: Map<string, VirtualService[]> | undefined;

  constructor(services: readonly VirtualService[]) {
    this.all = services.toSorted((a, b) => a.network - b.network || (a.name < b.name ? -1 : 1));
    this.#byName = new Map(services.map((service) => [serviceKey(service), service]));
    this.#byAddress = new Map(services.map((service) => [service.address, service]));
    this.#byNetwork = Map.groupBy(this.all, ({ network }) => network);
  }

  named(name: ServiceName): VirtualService | undefined {
    return this.#byName.get(serviceKey(name));
  }

  /** Returns the service that has this address on this host. */
  at(address: string): VirtualService | undefined {
    return this.#byAddress.get(address);
  }

  /** Returns the services, except retired ones, that have a replica with this address. */
  withReplicaAt(address: string): readonly VirtualService[] {
    if (this.#byReplica === undefined) {
      this.#byReplica = new Map();
      for (const service of this.all.filter(({ isRetired }) => !isRetired))
        for (const own of new Set(service.replicas.flatMap(({ addresses }) => addresses)))
          this.#byReplica.getOrInsertComputed(own, () => []).push(service);
    }
    return this.#byReplica.get(address) ?? [];
  }

  on(network: number): readonly VirtualService[] {
    return this.#byNetwork.get(network) ?? [];
  }
}

/** The part of the DNS index from which the table is built. */
export type ServiceIndex = Pick<NameIndex, "serviceRecords" | "winnersOf">;

/** Returns the names for which a record of the winning level has the label. O(records with the label). */
export function declaredIn(index: ServiceIndex): readonly Declared[] {
  return [...Map.groupBy(index.serviceRecords, serviceKey).values()].flatMap((records) => {
    const { network, name } = records[0] as NameRecord;
    const hosts = index.winnersOf(name, network).flatMap(({ isService, host }) => (isService ? host : []));
    return hosts.length === 0 ? [] : { network, name, hosts: [...new Set(hosts)].sort() };
  });
}

/**
 * Builds the table from the declared services and those that still have an address.
 * @param problemOf explains why the service with this `serviceKey` has no address
 */
export function buildServiceTable(
  index: ServiceIndex,
  declared: readonly Declared[],
  allocations: ReadonlyMap<string, Allocation>,
  problemOf: (key: string) => string | undefined,
): ServiceTable {
  const declaredByKey = new Map(declared.map((service) => [serviceKey(service), service]));
  const all = new Map<string, ServiceName>([...allocations, ...declaredByKey]);
  const services = Array.from(all, ([key, { network, name }]): VirtualService => {
    const replicas = index.winnersOf(name, network);
    const address = allocations.get(key)?.address;
    return {
      network,
      name,
      address,
      problem: address === undefined ? problemOf(key) : undefined,
      isRetired: !declaredByKey.has(key),
      replicas,
      ready: addressesIn("ready", replicas),
      draining: addressesIn("stopping", replicas),
    };
  });
  return new ServiceTable(services);
}

function addressesIn(state: ReplicaState, replicas: readonly NameRecord[]): readonly string[] {
  const addresses = replicas.flatMap((replica) => (replicaStateOf(replica) === state ? replica.addresses : []));
  return [...new Set(addresses)].filter((address) => familyOf(address) === "IPv4").sort();
}
