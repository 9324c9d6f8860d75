/**
 * Keeps a part of every future network's subnet away from confined hosts (ipam-crdt/README.md#hoarded-addresses).
 * Until that network exists, its addresses belong to the default network, so a confined host may ask for them.
 */
import { type Cidr, cidrSize } from "../base/address.ts";
import { overlaps, type Range, rangeOfCidr, sizeOf, within } from "./range.ts";

/** This is not a power of two, so that the owner of one whole block always has something to spare. */
const keptShare = 1 / 5;
/** A range with smaller subnets has no addresses to set aside. */
const subnetSizeMin = 256;

/** Returns the prefix length of the subnets that weave chooses for separate networks in the mesh's `range`. */
export function subnetPrefixLength(range: Cidr): number {
  return Math.max(range.prefixLength + 4, Math.min(range.prefixLength + 8, 24));
}

/**
 * Returns the parts of `offered` that a donor can spare for a confined host: a donor that owns a fifth of a future subnet
 * keeps a fifth. `offered` is a part of `owned`, and both are sorted and disjoint, as is the result.
 * @param granted the subnets of the confined host's networks. Nothing is kept of its separate networks
 */
export function spareForConfined(
  offered: readonly Range[],
  owned: readonly Range[],
  range: Cidr,
  granted: readonly { readonly subnet: Cidr }[],
): readonly Range[] {
  const size = cidrSize(subnetPrefixLength(range));
  if (size < subnetSizeMin) return offered;
  const kept = Math.ceil(keptShare * size);
  const separate = granted.flatMap(({ subnet }) => (subnet.prefixLength > 0 ? rangeOfCidr(subnet) : []));
  const subnets = Array.from({ length: cidrSize(range.prefixLength) / size }, (_, at) => {
    const start = range.address + at * size;
    return { start, end: start + size };
  });
  return subnets.flatMap((subnet) => {
    const parts = within(offered, subnet);
    if (parts.length === 0 || separate.some((network) => overlaps(network, subnet))) return parts;
    const spare = sizeOf(within(owned, subnet)) - kept;
    return spare < 0 ? parts : withoutLowest(parts, sizeOf(parts) - spare);
  });
}

function withoutLowest(ranges: readonly Range[], count: number): readonly Range[] {
  let left = Math.max(0, count);
  return ranges.flatMap(({ start, end }) => {
    const skipped = Math.min(left, end - start);
    left -= skipped;
    return start + skipped < end ? { start: start + skipped, end } : [];
  });
}
