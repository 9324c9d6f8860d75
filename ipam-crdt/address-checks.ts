/**
 * Checks the addresses and subnets that users ask for. A container never gets the first or the last address (network
 * and broadcast) of the mesh's range, or of the requested subnet. An address that ends in .0 or .255 is given only to a
 * user who asks for it.
 */

import { type Cidr, cidrSize, formatCidr, formatIpv4, type Ipv4, networkOf } from "../base/address.ts";
import { mayOwn, type SeparateNetworks, usableRanges } from "./address-rights.ts";
import type { AddressOwner, HostTerms, IpamReply } from "./ipam-types.ts";
import { covers, type Range, rangeOfCidr, within } from "./range.ts";

export type AddressRefusal = Extract<IpamReply, { readonly ok: false }>;

export function addressRefusal(code: string, message: string): AddressRefusal {
  return { ok: false, code, message };
}

/** Returns the addresses of `subnet` that a container may have: all but the network and the broadcast address. */
export function givable(subnet: Cidr): Range {
  const { start, end } = rangeOfCidr(subnet);
  return { start: start + 1, end: end - 1 };
}

/**
 * Whether weave may choose this address by itself. It avoids addresses that end in .0 or .255, because some programs
 * and firewalls treat them as network and broadcast addresses in any subnet.
 */
export function isChoosable(address: Ipv4): boolean {
  return address % 256 !== 0 && address % 256 !== 255;
}

/** Counts the addresses of `ranges` that weave may choose in `subnet`. `ranges` must be sorted and disjoint. */
export function choosableCount(ranges: readonly Range[], subnet: Cidr): number {
  const below = (end: number) => end - Math.ceil(end / 256) - Math.floor(end / 256);
  return within(ranges, givable(subnet)).reduce((sum, { start, end }) => sum + below(end) - below(start), 0);
}

/** Returns the reason why no address can be allocated in `subnet`, or undefined if it is a valid subnet of `range`. */
export function wrongSubnet(subnet: Cidr, range: Cidr): AddressRefusal | undefined {
  if (networkOf(subnet) !== subnet.address) {
    return addressRefusal("IPAM_SUBNET_INVALID", `${formatCidr(subnet)} has host bits set; use its network address`);
  }
  if (subnet.prefixLength > 30) {
    return addressRefusal(
      "IPAM_SUBNET_TOO_SMALL",
      `${formatCidr(subnet)} has no assignable addresses; use /30 or larger`,
    );
  }
  if (!covers(rangeOfCidr(range), rangeOfCidr(subnet))) {
    return addressRefusal(
      "IPAM_OUT_OF_RANGE",
      `${formatCidr(subnet)} is not inside the allocation range ${formatCidr(range)}; choose a subnet within that range`,
    );
  }
  return undefined;
}

/** Returns a refusal if `address` is the network or broadcast address of its subnet, and otherwise undefined. */
export function wrongAddress(address: Cidr): AddressRefusal | undefined {
  if (address.prefixLength > 30) return undefined;
  const offset = address.address - networkOf(address);
  if (offset !== 0 && offset !== cidrSize(address.prefixLength) - 1) return undefined;
  const which = offset === 0 ? "network" : "broadcast";
  return addressRefusal(
    "IPAM_ADDRESS_RESERVED",
    `${formatIpv4(address.address)} is the ${which} address of its subnet`,
  );
}

/** Returns the refusal for an address that is in use. `holder` names its user, for example "container web (eth0)". */
export function inUse(address: Ipv4, holder: string): AddressRefusal {
  return addressRefusal(
    "IPAM_ADDRESS_IN_USE",
    `${formatIpv4(address)} is in use by ${holder}; release it there first, or request a different address`,
  );
}

/** Formats the holder of an address for error messages. */
export function holderText({ container, interface: name }: AddressOwner): string {
  return `container ${container} (${name})`;
}

/**
 * Returns a refusal if this host is confined to networks that do not cover `wanted`, and otherwise undefined. Smaller
 * networks inside `wanted` are no reason to refuse, because the allocator skips their addresses.
 */
export function outsideNetworks(
  terms: Pick<HostTerms, "networks">,
  separate: SeparateNetworks,
  wanted: Cidr,
): AddressRefusal | undefined {
  const enclosing = separate.filter(({ subnet }) => covers(rangeOfCidr(subnet), rangeOfCidr(wanted)));
  if (mayOwn(usableRanges(terms, enclosing), rangeOfCidr(wanted))) return undefined;
  return addressRefusal(
    "NETWORK_REFUSED",
    `cannot use addresses in ${formatCidr(wanted)}: ${confinementText(terms.networks ?? [])}`,
  );
}

/** The error message of a confined host that refuses another network. */
export function confinementText(networks: readonly { readonly name: string }[]): string {
  const names = networks.map(({ name }) => name).join(", ") || "no network";
  return `this host is confined to ${names}. Pass one of these networks to --network. To use other networks, run \`weave host confine\` on an admin host. If \`weave status\` shows a limit, also run \`weave network accept\` here`;
}
