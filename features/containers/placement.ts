/** Chooses a container interface's name, its addresses in both families, and its gateway. */
import type { AddressRequest } from "../../api/address-notation.ts";
import { apiError } from "../../api/error.ts";
import { type Cidr, formatCidr } from "../../base/address.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { containerInterface, type InterfaceRequest } from "../../host/containers/attach.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { covers, rangeOfCidr } from "../../ipam-crdt/range.ts";
import type { Network } from "../networks/network.ts";

/**
 * Returns the default interface name for a network. The names differ between networks, so that a container can be on
 * several.
 */
export function interfaceFor({ number }: Network): string {
  return containerInterface + (number === defaultNetwork ? "" : number.toString(16).padStart(4, "0"));
}

/** Adapts an address request to a network: in a separate network, `net:default` means that network's subnet. */
export function requestIn({ number, subnet }: Network, requested: AddressRequest): AddressRequest {
  return number !== defaultNetwork && requested.kind === "default" ? { kind: "subnet", subnet } : requested;
}

/**
 * Refuses an address in the subnet of another separate network, because the host finds a container's bridge by the
 * subnet of its address. Only the networks in use on this host count, because any member can declare further networks.
 * @throws NETWORK_REFUSED
 */
export function assertOutsideOthers(own: Network, requested: AddressRequest, separate: readonly Network[]): void {
  if (requested.kind === "default") return;
  const asked = requested.kind === "exact" ? { ...requested.address, prefixLength: 32 } : requested.subnet;
  const covering = separate.find(({ subnet }) => covers(rangeOfCidr(subnet), rangeOfCidr(asked)));
  if (covering === undefined || (covers(rangeOfCidr(own.subnet), rangeOfCidr(asked)) && own.number !== defaultNetwork))
    return;
  const text = `${formatCidr(asked)} belongs to network ${covering.name}. Use --network ${covering.name}, or an address outside ${formatCidr(covering.subnet)}`;
  throw apiError("NETWORK_REFUSED", text, { network: covering.name });
}

/** Refuses to attach an existing interface to a different network. @throws NETWORK_REFUSED */
export function assertSameNetwork(existing: Attachment, { name, number }: Network): void {
  if (existing.network === number) return;
  const text = `cannot attach ${existing.containerId} to network ${name}: its interface ${existing.interface} is on a different network. Specify that network with --network, or use a different --interface`;
  throw apiError("NETWORK_REFUSED", text, { network: name });
}

/**
 * Returns the addresses and the gateway with which an interface is configured. In a routed mesh, a container is alone
 * on its segment, so it gets /32 addresses and a gateway, and no IPv6.
 */
export function placeOf(
  { mode, range, ipv6Prefix }: IpamStatus,
  addresses: readonly Cidr[],
  ipv6: readonly string[] | undefined,
): Pick<InterfaceRequest, "addresses" | "ipv6" | "gateway"> {
  if (mode !== "routed" || range === undefined) return { addresses, ipv6: ipv6 ?? ipv6For(ipv6Prefix, addresses) };
  const own = addresses.map(({ address }) => ({ address, prefixLength: 32 }));
  return { addresses: own, ipv6: [], gateway: { address: linkLocalAddress, range } };
}

export function ipv6For(prefix: Uint8Array | undefined, addresses: readonly Cidr[]): readonly string[] {
  return prefix === undefined ? [] : addresses.map((cidr) => ipv6Of(prefix, cidr));
}
