/** A network, and how its number and its default subnet follow from its name (decision 0042). */
import { type Cidr, cidrSize } from "../../base/address.ts";
import { hashOf } from "../../base/bytes.ts";
import { overlaps, type Range, rangeOf } from "../../ipam-crdt/range.ts";

export interface Network {
  readonly name: string;
  /** Travels in each frame. 0: the default network; 1 to 65,535: a separate one. */
  readonly number: number;
  /** Its containers get their addresses from here. */
  readonly subnet: Cidr;
}

/** Every mesh has this network. */
export const defaultNetworkName = "weave";

/** The longest prefix that leaves addresses for containers. */
export const prefixLengthMax = 30;

/** The same rule as for Docker's names of networks. */
export function isNetworkName(text: string): boolean {
  return /^[A-Za-z0-9][\w.-]{0,127}$/.test(text);
}

/** Part of the protocol: hosts of all releases must compute the same number. */
export function numberOf(name: string): number {
  return name === defaultNetworkName ? 0 : (hashOf(name) % 0xffff) + 1;
}

/**
 * A 256th of the range; in a small range a /24, but at most a 16th. The search starts at a place that follows from the name,
 * so hosts that create a network at the same time choose the same subnet.
 * @param taken the subnet overlaps none of these
 * @param unwanted nor these, if possible
 * @returns undefined if the range has no room
 */
export function chooseSubnet(
  name: string,
  range: Cidr,
  taken: readonly Range[],
  unwanted: readonly Range[],
): Cidr | undefined {
  const prefixLength = Math.max(range.prefixLength + 4, Math.min(range.prefixLength + 8, 24));
  if (prefixLength > prefixLengthMax) return undefined;
  const count = 2 ** (prefixLength - range.prefixLength);
  const isApart = (subnet: Cidr, others: readonly Range[]) => !others.some(overlaps.bind(undefined, rangeOf(subnet)));
  const free = Array.from({ length: count }, (_, step) => ({
    address: range.address + ((numberOf(name) + step) % count) * cidrSize(prefixLength),
    prefixLength,
  })).filter((subnet) => isApart(subnet, taken));
  return free.find((subnet) => isApart(subnet, unwanted)) ?? free[0];
}
