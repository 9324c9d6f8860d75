/**
 * Sets of IP addresses of both families, after Tailscale's `netipx.IPSet`. Use them for all arithmetic on addresses
 * outside the ring, whose ranges have owners and are plain numbers for speed (ipam-crdt/range.ts).
 */
import { type Cidr, cidrSize, type Ipv4, networkOf } from "./address.ts";
import { type Ip, type IpRange, ipFromValue, type Prefix, parseIpOrPrefix, prefixOf, rangeOf } from "./ip.ts";
import { partitionPoint } from "./lists.ts";

/** Some addresses. A `Prefix` or a `Cidr` stands for its whole network, even if it has host bits. */
export type Addresses = Ip | Ipv4 | Prefix | Cidr | IpRange | IpSet;

/** An immutable set. Equal sets have equal `ranges`, so `isDeepStrictEqual` compares them. */
export class IpSet {
  /** The ranges are sorted, IPv4 first, and neither overlap nor touch. */
  readonly ranges: readonly IpRange[];

  private constructor(ranges: readonly IpRange[]) {
    this.ranges = ranges;
  }

  /** Returns the union of the items. O(n log n). */
  static of(items: readonly Addresses[]): IpSet {
    const union: IpRange[] = [];
    for (const { family, first, last } of items.flatMap(rangesIn).sort(byFirst)) {
      const previous = union.at(-1);
      if (previous?.family !== family || first > previous.last + 1n) union.push({ family, first, last });
      else if (last > previous.last) union[union.length - 1] = { ...previous, last };
    }
    return new IpSet(union);
  }

  /** Returns the union of addresses and prefixes in any spelling. Texts that are neither are left out. */
  static parse(texts: readonly string[]): IpSet {
    return IpSet.of(texts.flatMap((text) => parseIpOrPrefix(text) ?? []));
  }

  get isEmpty(): boolean {
    return this.ranges.length === 0;
  }

  /** Whether the set has all of these addresses. O(log n) for each of their ranges. */
  covers(addresses: Addresses): boolean {
    return rangesIn(addresses).every(({ family, first, last }) => {
      const found = this.ranges[this.#firstReaching(family, first)];
      return found?.family === family && found.first <= first && last <= found.last;
    });
  }

  /** Whether the set has any address of the range. */
  overlaps({ family, first, last }: IpRange): boolean {
    const found = this.ranges[this.#firstReaching(family, first)];
    return found?.family === family && found.first <= last;
  }

  /** Returns the addresses of this set that are in none of `excluded`. */
  without(...excluded: readonly Addresses[]): IpSet {
    const holes = IpSet.of(excluded);
    const parts: IpRange[] = [];
    for (const { family, first, last } of this.ranges) {
      let next = first;
      for (let at = holes.#firstReaching(family, first); ; at++) {
        const hole = holes.ranges[at];
        if (hole?.family !== family || hole.first > last) break;
        if (hole.first > next) parts.push({ family, first: next, last: hole.first - 1n });
        next = hole.last + 1n;
      }
      if (next <= last) parts.push({ family, first: next, last });
    }
    return new IpSet(parts);
  }

  /** Returns the ranges as nftables takes them: with both ends included. */
  intervals(): readonly { readonly from: Ip; readonly to: Ip }[] {
    return this.ranges.map(({ family, first, last }) => ({
      from: ipFromValue(family, first),
      to: ipFromValue(family, last),
    }));
  }

  /** Returns the IPv4 ranges as the ring and the datapath take them: `end` is the first address after a range. */
  ipv4Ranges(): readonly { readonly start: Ipv4; readonly end: number }[] {
    return this.ranges
      .filter(({ family }) => family === "IPv4")
      .map(({ first, last }) => ({ start: Number(first), end: Number(last) + 1 }));
  }

  /** Returns the index of the first range that does not end before the address. */
  #firstReaching(family: IpRange["family"], value: bigint): number {
    return partitionPoint(this.ranges, (range) => (range.family === family ? range.last < value : family === "IPv6"));
  }
}

function rangesIn(addresses: Addresses): readonly IpRange[] {
  if (typeof addresses === "number") return rangesIn({ address: addresses, prefixLength: 32 });
  if (typeof addresses === "string") return [rangeOf(isPrefix(addresses) ? addresses : prefixOf(addresses))];
  if (addresses instanceof IpSet) return addresses.ranges;
  if ("family" in addresses) return [addresses];
  const first = networkOf(addresses);
  return [{ family: "IPv4", first: BigInt(first), last: BigInt(first + cidrSize(addresses.prefixLength) - 1) }];
}

function isPrefix(text: Ip | Prefix): text is Prefix {
  return text.includes("/");
}

function byFirst(a: IpRange, b: IpRange): number {
  if (a.family !== b.family) return a.family === "IPv4" ? -1 : 1;
  return Number(a.first - b.first);
}
