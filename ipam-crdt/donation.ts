/**
 * Chooses the block that an owner gives to a host without free addresses: the largest free aligned one in the requested
 * range, or its upper half if it is more than half of the free space there. So both hosts keep large aligned blocks,
 * and a peer is asked about log2(range) times. The block has an address that the host may choose, unless the host asked for one address.
 */
import type { Cidr } from "../base/address.ts";
import { choosableCount } from "./address-checks.ts";
import { largestAlignedBlock, type Range, rangeOf, sizeOf, within, without } from "./range.ts";

/** The part of `owned` to give away in `wanted`; undefined when nothing is free. `busy` is sorted and apart. `sizeMax` is a power of two. */
export function donatedBlock(
  owned: readonly Range[],
  busy: readonly Range[],
  wanted: Cidr,
  sizeMax: number = Number.POSITIVE_INFINITY,
): Range | undefined {
  const isUseful = (block: Range) => wanted.prefixLength > 30 || choosableCount([block], wanted) > 0;
  let best: Range | undefined;
  let free = 0;
  for (const piece of within(owned, rangeOf(wanted)).flatMap((range) => without(range, busy))) {
    free += piece.end - piece.start;
    const block = largestAlignedBlock(piece);
    if (block && (!best || sizeOf([block]) >= sizeOf([best])) && isUseful(block)) best = block;
  }
  if (!best) return undefined;
  const size = best.end - best.start;
  const given = size > free / 2 && size > 1 ? size / 2 : size;
  const upper = { start: best.end - Math.min(given, sizeMax), end: best.end };
  // Only the upper half of two addresses can be useless.
  return isUseful(upper) ? upper : best;
}

const ephemeralGiftMin = 16;

/**
 * The addresses of an ephemeral host return only a day after it has vanished. With half of the free space for each, twenty
 * such hosts would use up a /12. So it gets a small block, and then at most as many addresses as it has in `window`.
 */
export function ephemeralGiftMax(itsRanges: readonly Range[], window: Range): number {
  return Math.max(ephemeralGiftMin, 2 ** Math.floor(Math.log2(sizeOf(within(itsRanges, window)))));
}
