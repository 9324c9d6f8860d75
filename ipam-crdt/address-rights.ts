/**
 * The one definition of the addresses that a confined host may use. It decides what the host assigns, what other hosts
 * give it, what an admin takes back (hoarded-space.ts), and which sources the datapath accepts from it.
 */
import type { Cidr } from "../base/address.ts";
import { mergeRanges, type Range, rangeOfCidr, without } from "./range.ts";

/** The subnets of all networks except the default network. They may overlap. */
export type SeparateNetworks = readonly { readonly subnet: Cidr }[];

/**
 * Returns the sorted, disjoint ranges that a confined host may use, or undefined if the host is not confined.
 * A grant of the default network (prefix length 0) covers all addresses outside the separate networks.
 */
export function usableRanges(
  { networks }: { readonly networks: readonly { readonly subnet: Cidr }[] | undefined },
  separate: SeparateNetworks,
): readonly Range[] | undefined {
  if (networks === undefined) return undefined;
  const others = mergeRanges(separate.map(({ subnet }) => rangeOfCidr(subnet)));
  return mergeRanges(
    networks.flatMap(({ subnet }) => without(rangeOfCidr(subnet), subnet.prefixLength === 0 ? others : [])),
  );
}

/** Whether all of `range` lies within `usable`, a result of `usableRanges`. */
export function mayOwn(usable: readonly Range[] | undefined, range: Range): boolean {
  return usable === undefined || without(range, usable).length === 0;
}
