/**
 * Decides which networks' names a client of the DNS server may see. The server identifies a client by its source
 * address. The anti-spoofing rules bind that address to a container, and features/networks/network-isolation.ts binds
 * it to a network.
 */

import { type Prefix, prefixContains } from "../../base/ip.ts";
import { type Attachment, dockerPartOf, sandboxOf } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import { inNetworkOrder } from "../networks/network-order.ts";

/** A separate network's subnet in one family: `10.38.0.0/24`. */
export interface Subnet {
  readonly network: number;
  readonly range: Prefix;
}

/** A container's interface, as the DNS server needs it. */
export type ClientRow = Attachment & Pick<EndpointRow, "dnsServers">;

export interface DnsClients {
  /** Each container's networks in DNS search order, keyed by each of its addresses and by its Docker sandbox id. */
  readonly containers: ReadonlyMap<string, readonly number[]>;
  /** The containers' interfaces, keyed by each of their addresses. */
  readonly addresses: ReadonlyMap<string, ClientRow>;
  /** One of the interfaces of each Docker sandbox (a container's network namespace), by sandbox id. */
  readonly sandboxes: ReadonlyMap<string | undefined, ClientRow>;
  /**
   * The subnets of the separate networks. They tell the network of a client that is not in `containers`, such as a
   * device on a bridged LAN, or a floating address.
   */
  readonly subnets: readonly Subnet[];
}

type NameOfNetwork = (network: number) => string | undefined;

export function clientsOf(
  attached: readonly ClientRow[],
  subnets: readonly Subnet[],
  nameOf: NameOfNetwork,
): DnsClients {
  const containers = new Map<string, readonly number[]>();
  // An interface of `weave attach` has no sandbox, but the other interfaces of its container may.
  const sandboxes = new Map(attached.filter(sandboxOf).map((row) => [dockerPartOf(row)?.container, sandboxOf(row)]));
  const containerOf = (row: Attachment) => sandboxOf(row) ?? sandboxes.get(row.containerId) ?? row.containerId;
  for (const interfaces of Map.groupBy(attached, containerOf).values()) {
    const networks = searchOrder(interfaces, nameOf);
    for (const key of interfaces.flatMap((row) => [sandboxOf(row) ?? [], addressesOn(row)].flat()))
      containers.set(key, networks);
  }
  const addresses = new Map(attached.flatMap((row) => addressesOn(row).map((address) => [address, row] as const)));
  return { containers, addresses, subnets, sandboxes: new Map(attached.map((row) => [sandboxOf(row), row])) };
}

/** Returns the networks of a container's interfaces, in the order in which the DNS server searches them for a name. */
export function searchOrder(
  interfaces: readonly Pick<Attachment, "network" | "priority">[],
  nameOf: NameOfNetwork,
): readonly number[] {
  const ordered = inNetworkOrder(interfaces, ({ network }) => nameOf(network) ?? String(network));
  return [...new Set(ordered.map(({ network }) => network))];
}

/** The network that an address is on. Addresses outside the mesh count as the default network's. */
export function clientNetworkAt(clients: DnsClients, address: string): number {
  return clients.addresses.get(address)?.network ?? (networksOf(clients, address)[0] as number);
}

/**
 * Returns the networks whose names a client sees, in the order in which they are searched.
 * @param client the client's source address, or the id of its Docker sandbox
 */
export function networksOf({ containers, subnets }: DnsClients, client: string): readonly number[] {
  return (
    containers.get(client) ?? [subnets.find(({ range }) => prefixContains(range, client))?.network ?? defaultNetwork]
  );
}
