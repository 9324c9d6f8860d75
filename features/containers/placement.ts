/** Where an interface goes: its name, its addresses in both families, and its gateway. */
import type { AddressRequest } from "../../api/address-notation.ts";
import { apiError } from "../../api/error.ts";
import { type Cidr, formatCidr } from "../../base/address.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { type AttachRequest, containerInterface } from "../../host/attach.ts";
import type { Attachment } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { covers, rangeOf } from "../../ipam-crdt/range.ts";
import type { Network } from "../networks/network.ts";

/** Each network has a name of its own, so that a container can be on several. */
export function interfaceFor({ number }: Network): string {
  return containerInterface + (number === defaultNetwork ? "" : number.toString(16).padStart(4, "0"));
}

/** In a separate network, `net:default` means that network's subnet. */
export function requestIn({ number, subnet }: Network, requested: AddressRequest): AddressRequest {
  return number !== defaultNetwork && requested.kind === "default" ? { kind: "subnet", subnet } : requested;
}

/**
 * The host finds a container's bridge by the subnet of its address. Only this host's networks count, because any member can
 * declare others.
 * @throws NETWORK_REFUSED
 */
export function assertOutsideOthers(own: Network, requested: AddressRequest, separate: readonly Network[]): void {
  if (requested.kind === "default") return;
  const asked = requested.kind === "exact" ? { ...requested.address, prefixLength: 32 } : requested.subnet;
  const other = separate.find(({ subnet }) => covers(rangeOf(subnet), rangeOf(asked)));
  if (other === undefined || (covers(rangeOf(own.subnet), rangeOf(asked)) && own.number !== defaultNetwork)) return;
  const text = `${formatCidr(asked)} belongs to network ${other.name}. Use --network ${other.name}, or an address outside ${formatCidr(other.subnet)}`;
  throw apiError("NETWORK_REFUSED", text, { network: other.name });
}

/** @throws NETWORK_REFUSED */
export function assertSameNetwork(existing: Attachment, { name, number }: Network): void {
  if (existing.network === number) return;
  const text = `cannot attach ${existing.containerId} to network ${name}: its interface ${existing.interface} is on another network. Name that one with --network, or use another --interface`;
  throw apiError("NETWORK_REFUSED", text, { network: name });
}

/** In a mesh that routes, a container is alone on its segment, and IPv6 is not routed. */
export function placeOf(
  { mode, range, ipv6Prefix }: IpamStatus,
  addresses: readonly Cidr[],
  ipv6: readonly string[] | undefined,
): Pick<AttachRequest, "addresses" | "ipv6" | "gateway"> {
  if (mode !== "routed" || range === undefined) return { addresses, ipv6: ipv6 ?? ipv6For(ipv6Prefix, addresses) };
  const own = addresses.map(({ address }) => ({ address, prefixLength: 32 }));
  return { addresses: own, ipv6: [], gateway: { address: linkLocalAddress, range } };
}

export function ipv6For(prefix: Uint8Array | undefined, addresses: readonly Cidr[]): readonly string[] {
  return prefix === undefined ? [] : addresses.map((cidr) => ipv6Of(prefix, cidr));
}
