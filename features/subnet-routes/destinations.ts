/** The networks that a route may lead to, and the addresses that `default` covers. */

import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { privateNetworks } from "../../base/private-networks.ts";
import { joined, overlaps, type Range, rangeOf, without } from "../../ipam-crdt/range.ts";

export const everywhere: Cidr = { address: 0, prefixLength: 0 };
/**
 * The shortest prefix that may be announced, apart from `default`. A few shorter prefixes, such as 0.0.0.0/1 and
 * 128.0.0.0/1, would replace the default route of every host.
 */
const prefixLengthMin = 8;

const networks = (...texts: readonly string[]) => texts.map((text) => parseCidr(text) as Cidr);
/**
 * Blocks of RFC 6890 that no route may overlap: "this network", loopback, link-local (which includes the metadata
 * service of clouds), multicast and reserved.
 */
const reserved = networks("0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3");
/**
 * The networks that the route `default` does not cover: reserved and private networks, the address of Azure's platform
 * services, and the IETF's protocol assignments, where Oracle's cloud has had its metadata service.
 */
export const notPublic: readonly Cidr[] = [
  ...reserved,
  ...privateNetworks,
  ...networks("168.63.129.16/32", "192.0.0.0/24"),
];

export const isDefault = ({ prefixLength }: Cidr): boolean => prefixLength === 0;
export const overlap = (a: Cidr, b: Cidr): boolean => overlaps(rangeOf(a), rangeOf(b));

/** Formats a route's destination as users write it: `default` or `192.168.5.0/24`. */
export function destinationText(network: Cidr): string {
  return isDefault(network) ? "default" : formatCidr(network);
}

/** Returns why no host may announce a route to the network, or undefined if the network is valid. */
export function whyNotRoutable(network: Cidr): string | undefined {
  if (isDefault(network)) return undefined;
  if (network.prefixLength < prefixLengthMin) return `the network is larger than /${prefixLengthMin}. Use default`;
  const conflict = reserved.find((block) => overlap(block, network));
  return conflict && `it overlaps the reserved addresses ${formatCidr(conflict)}`;
}

/** Returns the addresses of `included` that are not in `excluded`, as sorted and disjoint ranges. */
export function difference(included: readonly Range[], excluded: readonly Range[]): readonly Range[] {
  const holes = joined(excluded);
  return joined(included).flatMap((range) => without(range, holes));
}

/** The addresses to which routes lead. `default` covers the public addresses outside `ownNetworks`. */
export function addressesBehind(destinations: readonly Cidr[], ownNetworks: readonly Cidr[]): readonly Range[] {
  const excluded = [...notPublic, ...ownNetworks].map(rangeOf);
  return joined(
    destinations.flatMap((destination) =>
      isDefault(destination) ? difference([rangeOf(destination)], excluded) : rangeOf(destination),
    ),
  );
}
