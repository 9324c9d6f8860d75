/**
 * Which networks' names a client of the DNS server may see. The server knows a client by its source address, which the
 * anti-spoofing rules bind to its container, and features/networks/network-isolation.ts to its network.
 */

import { type Prefix, prefixContains } from "../../base/ip.ts";
import { type Attachment, dockerPartOf, sandboxOf } from "../../host/attachment.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import { inNetworkOrder } from "../networks/network-order.ts";

/** A separate network's subnet in one family: `10.38.0.0/24`. */
export interface Subnet {
  readonly network: number;
  readonly range: Prefix;
}

/** A container's interface, as the DNS server needs it. */
export type ClientRow = Attachment & Pick<EndpointRow, "dnsServers">;

export interface Clients {
  /** The networks of a container in the order of `searchOrder`, by each of its addresses and by its sandbox. */
  readonly containers: ReadonlyMap<string, readonly number[]>;
  /** The interface that has each address of a container. */
  readonly addresses: ReadonlyMap<string, ClientRow>;
  /** An interface of each sandbox. */
  readonly sandboxes: ReadonlyMap<string | undefined, ClientRow>;
  /** For other clients: devices behind a LAN port, and floating addresses. */
  readonly subnets: readonly Subnet[];
}

type NameOfNetwork = (network: number) => string | undefined;

export function clientsOf(attached: readonly ClientRow[], subnets: readonly Subnet[], nameOf: NameOfNetwork): Clients {
  const containers = new Map<string, readonly number[]>();
  // An interface of `weave attach` has no sandbox, but the other interfaces of its container may.
  const sandboxes = new Map(attached.filter(sandboxOf).map((row) => [dockerPartOf(row)?.container, sandboxOf(row)]));
  const containerOf = (row: Attachment) => sandboxOf(row) ?? sandboxes.get(row.containerId) ?? row.containerId;
  for (const interfaces of Map.groupBy(attached, containerOf).values()) {
    const networks = searchOrder(interfaces, nameOf);
    for (const key of interfaces.flatMap((row) => [sandboxOf(row) ?? [], addressesOn(row)].flat()))
      containers.set(key, networks);
  }
  const addresses = new Map(attached.flatMap((one) => addressesOn(one).map((address) => [address, one] as const)));
  return { containers, addresses, subnets, sandboxes: new Map(attached.map((row) => [sandboxOf(row), row])) };
}

/** The networks of a container's interfaces, in the order in which it searches them for a name. */
export function searchOrder(
  interfaces: readonly Pick<Attachment, "network" | "priority">[],
  nameOf: NameOfNetwork,
): readonly number[] {
  const ordered = inNetworkOrder(interfaces, ({ network }) => nameOf(network) ?? String(network));
  return [...new Set(ordered.map(({ network }) => network))];
}

/** The network that an address is on. Addresses outside the mesh count as the default network's. */
export function networkAt(clients: Clients, address: string): number {
  return clients.addresses.get(address)?.network ?? (networksOf(clients, address)[0] as number);
}

/** The networks whose names a client sees, in the order in which they are searched. `client`: an address or a sandbox. */
export function networksOf({ containers, subnets }: Clients, client: string): readonly number[] {
  return (
    containers.get(client) ?? [subnets.find(({ range }) => prefixContains(range, client))?.network ?? defaultNetwork]
  );
}
