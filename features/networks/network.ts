/**
 * A network, and how its number and its default subnet follow from its name
 * (features/networks/README.md#declaring-networks).
 */
import { type Cidr, cidrSize } from "../../base/address.ts";
import { hashOf } from "../../base/bytes.ts";
import { subnetPrefixLength } from "../../ipam-crdt/future-subnets.ts";
import { overlaps, type Range, rangeOfCidr } from "../../ipam-crdt/range.ts";

export interface Network {
  readonly name: string;
  /**
   * The number that identifies the network in each frame: 0 for the default network, and 1 to 65,535 for a separate
   * one.
   */
  readonly number: number;
  /** The subnet from which the network's containers get their addresses. */
  readonly subnet: Cidr;
}

/** Every mesh has this network. */
export const defaultNetworkName = "weave";

/** The longest prefix that leaves addresses for containers. */
export const prefixLengthMax = 30;

/** Whether the text is a valid name for a network. The rule is the same as Docker's. */
export function isNetworkName(text: string): boolean {
  return /^[A-Za-z0-9][\w.-]{0,127}$/.test(text);
}

/**
 * Derives a network's number from its name. This is part of the protocol: hosts of all releases must compute the same
 * number.
 */
export function numberOf(name: string): number {
  return name === defaultNetworkName ? 0 : (hashOf(name) % 0xffff) + 1;
}

/**
 * Chooses a subnet for a new network. Its size is 1/256 of the mesh's range; in a small range it is a /24, but at most
 * 1/16 of the range. The search starts at an offset derived from the name, so hosts that create a network at the same
 * time choose the same subnet.
 * @param taken ranges that the subnet must not overlap
 * @param unwanted ranges that the subnet avoids if possible
 * @returns undefined if the range has no room
 */
export function chooseSubnet(
  name: string,
  range: Cidr,
  taken: readonly Range[],
  unwanted: readonly Range[],
): Cidr | undefined {
  const prefixLength = subnetPrefixLength(range);
  if (prefixLength > prefixLengthMax) return undefined;
  const count = 2 ** (prefixLength - range.prefixLength);
  const isApart = (subnet: Cidr, others: readonly Range[]) =>
    !others.some(overlaps.bind(undefined, rangeOfCidr(subnet)));
  const free = Array.from({ length: count }, (_, step) => ({
    address: range.address + ((numberOf(name) + step) % count) * cidrSize(prefixLength),
    prefixLength,
  })).filter((subnet) => isApart(subnet, taken));
  return free.find((subnet) => isApart(subnet, unwanted)) ?? free[0];
}
