/** The networks that a route may lead to, and the addresses that `default` covers. */

import { type Cidr, formatCidr } from "../../base/address.ts";
import { IpSet } from "../../base/ip-set.ts";
import { publicIpv4, reservedIpv4 } from "../../base/public-address.ts";
import { overlaps, rangeOfCidr } from "../../ipam-crdt/range.ts";

export const everywhere: Cidr = { address: 0, prefixLength: 0 };
/**
 * The shortest prefix that may be announced, apart from `default`. A few shorter prefixes, such as 0.0.0.0/1 and
 * 128.0.0.0/1, would replace the default route of every host.
 */
const prefixLengthMin = 8;

export const isDefaultRoute = ({ prefixLength }: Cidr): boolean => prefixLength === 0;
export const destinationsOverlap = (a: Cidr, b: Cidr): boolean => overlaps(rangeOfCidr(a), rangeOfCidr(b));

/** Formats a route's destination as users write it: `default` or `192.168.5.0/24`. */
export function destinationText(network: Cidr): string {
  return isDefaultRoute(network) ? "default" : formatCidr(network);
}

/** Returns why no host may announce a route to the network, or undefined if the network is valid. */
export function whyNotRoutable(network: Cidr): string | undefined {
  if (isDefaultRoute(network)) return undefined;
  if (network.prefixLength < prefixLengthMin)
    return `the range is larger than /${prefixLengthMin}. Use default instead`;
  const conflict = reservedIpv4.find((block) => destinationsOverlap(block, network));
  return conflict && `it overlaps the reserved range ${formatCidr(conflict)}`;
}

/** The addresses to which routes lead. `default` covers the public addresses outside `ownNetworks`. */
export function addressesBehind(destinations: readonly Cidr[], ownNetworks: readonly Cidr[]): IpSet {
  return IpSet.of(
    destinations.map((destination) =>
      isDefaultRoute(destination) ? publicIpv4.without(IpSet.of(ownNetworks)) : destination,
    ),
  );
}
