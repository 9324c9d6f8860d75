/**
 * Which networks' names a client of the DNS server may see. The server knows a client by its source address, which the
 * anti-spoofing rules bind to its container, and features/networks/network-isolation.ts to its network.
 */

import { formatIpv4 } from "../../base/address.ts";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import type { Attachment } from "../../host/attachment.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { checkedAddress } from "./user-input.ts";

/** A separate network's subnet in one family: `10.44.0.0/24`. */
export interface Subnet {
  readonly network: number;
  readonly name: string;
  readonly range: Prefix;
}

export interface Clients {
  /** The networks of a container by each of its addresses, first the one that the address is on; and by its sandbox. */
  readonly containers: ReadonlyMap<string, readonly number[]>;
  /** For other clients: devices behind a LAN port, and floating addresses. */
  readonly subnets: readonly Subnet[];
  /** Addresses of containers without a way out. A forwarded question would be one. */
  readonly internal: ReadonlySet<string>;
}

export const noClients: Clients = { containers: new Map(), subnets: [], internal: new Set() };
export const defaultNetworkOnly: readonly number[] = [defaultNetwork];

export function clientsOf(attached: readonly Attachment[], subnets: readonly Subnet[]): Clients {
  const containers = new Map<string, readonly number[]>();
  for (const interfaces of Map.groupBy(attached, (one) => one.sandbox ?? one.containerId).values()) {
    const all = interfaces.map(({ network }) => network);
    const sandbox = interfaces[0]?.sandbox;
    const byRank = interfaces.toSorted((a, b) => (a.rank ?? 0) - (b.rank ?? 0)).map(({ network }) => network);
    if (sandbox !== undefined) containers.set(sandbox, byRank);
    for (const one of interfaces)
      for (const address of addressesOn(one)) containers.set(address, [...new Set([one.network, ...all])]);
  }
  return { containers, subnets, internal: new Set(attached.filter((one) => one.isInternal).flatMap(addressesOn)) };
}

/** Never empty. The first is the network that the address is on. */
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

/** As `Registration.addresses` has them. */
export function addressesOn({ addresses, ipv6 }: Attachment): readonly string[] {
  return [...addresses.map(({ address }) => formatIpv4(address)), ...ipv6.map(checkedAddress)];
}
