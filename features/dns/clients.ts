/**
 * Which networks' names a client of the DNS server may see. The server knows a client by its source address, which the
 * anti-spoofing rules bind to its container, and features/networks/network-isolation.ts to its network.
 */

import { type Prefix, prefixContains } from "../../base/ip.ts";
import type { Attachment } from "../../host/attachment.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { addressesOn } from "../containers/endpoint-row.ts";

/** A separate network's subnet in one family: `10.44.0.0/24`. */
export interface Subnet {
  readonly network: number;
  readonly name: string;
  readonly range: Prefix;
}

export interface Clients {
  /** The networks of a container in the order of `searchOrder`, by each of its addresses and by its sandbox. */
  readonly containers: ReadonlyMap<string, readonly number[]>;
  /** The network that each address of a container is on. */
  readonly addresses: ReadonlyMap<string, number>;
  /** For other clients: devices behind a LAN port, and floating addresses. */
  readonly subnets: readonly Subnet[];
  /** Addresses of containers without a way out. A forwarded question would be one. */
  readonly internal: ReadonlySet<string>;
}

export const noClients: Clients = { containers: new Map(), addresses: new Map(), subnets: [], internal: new Set() };
export const defaultNetworkOnly: readonly number[] = [defaultNetwork];

export function clientsOf(attached: readonly Attachment[], subnets: readonly Subnet[]): Clients {
  const containers = new Map<string, readonly number[]>();
  const addresses = new Map<string, number>();
  for (const interfaces of Map.groupBy(attached, (one) => one.sandbox ?? one.containerId).values()) {
    const networks = searchOrder(interfaces, subnets);
    const sandbox = interfaces[0]?.sandbox;
    if (sandbox !== undefined) containers.set(sandbox, networks);
    for (const one of interfaces)
      for (const address of addressesOn(one)) {
        containers.set(address, networks);
        addresses.set(address, one.network);
      }
  }
  const internal = new Set(attached.filter((one) => one.isInternal).flatMap(addressesOn));
  return { containers, addresses, subnets, internal };
}

/**
 * The separate networks by name, and then the default network. That one is last because every member can publish any name on
 * it. The order of the interfaces must not count: Docker connects them in another order at each start.
 */
function searchOrder(interfaces: readonly Attachment[], subnets: readonly Subnet[]): readonly number[] {
  const networks = new Set(interfaces.map(({ network }) => network));
  const hasDefault = networks.delete(defaultNetwork);
  const nameOf = (network: number) => Buffer.from(subnets.find((one) => one.network === network)?.name ?? "");
  const separate = [...networks].sort((a, b) => Buffer.compare(nameOf(a), nameOf(b)) || a - b);
  return hasDefault ? [...separate, defaultNetwork] : separate;
}

/** The network that an address is on. Addresses outside the mesh count as the default network's. */
export function networkAt(clients: Clients, address: string): number {
  return clients.addresses.get(address) ?? (networksOf(clients, address)[0] as number);
}

/** The networks whose names a client sees, in the order in which they are searched. Never empty. */
export function networksOf({ containers, subnets }: Clients, address: string): readonly number[] {
  const known = containers.get(address);
  if (known !== undefined) return known;
  const subnet = subnets.find(({ range }) => prefixContains(range, address));
  return subnet === undefined ? defaultNetworkOnly : [subnet.network];
}

/** Empty if the container has left all networks. */
export function networksOfSandbox({ containers, subnets }: Clients, sandbox: string): readonly number[] {
  return subnets.length === 0 ? defaultNetworkOnly : (containers.get(sandbox) ?? []);
}
