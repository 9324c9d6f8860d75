/**
 * Chooses the block that an owner gives to a host without free addresses: the largest free aligned one in the requested
 * range, or its upper half if it is more than half of the free space there. So both hosts keep large aligned blocks,
 * and a peer is asked about log2(range) times. The block has an address that the host may choose, unless the host asked for one address.
 */
import type { Cidr } from "../base/address.ts";
import type { Random } from "../base/random.ts";
import { choosableCount } from "./address-checks.ts";
import { largestAlignedBlock, type Range, randomBlock, rangeOf, sizeOf, within, without } from "./range.ts";

/** The part of `owned` to give away in `wanted`; undefined when nothing is free. `busy` is sorted and apart. `sizeMax` is a power of two. */
export function donatedBlock(
  owned: readonly Range[],
  busy: readonly Range[],
  wanted: Cidr,
  sizeMax: number = Number.POSITIVE_INFINITY,
): Range | undefined {
  let best: Range | undefined;
  let free = 0;
  for (const piece of freeIn(owned, busy, wanted)) {
    free += piece.end - piece.start;
    const block = largestAlignedBlock(piece);
    if (block && (!best || sizeOf([block]) >= sizeOf([best])) && isUseful(block, wanted)) best = block;
  }
  if (!best) return undefined;
  const size = best.end - best.start;
  const given = size > free / 2 && size > 1 ? size / 2 : size;
  const upper = { start: best.end - Math.min(given, sizeMax), end: best.end };
  // Only the upper half of two addresses can be useless.
  return isUseful(upper, wanted) ? upper : best;
}

/** Enough for the containers of most hosts, so a cautious giver adds one token for each host that asks. */
const cautiousGiftMax = 256;
/** The least number of places that a cautious gift could have. It bounds the chance of a duplicate in a small subnet. */
const cautiousPlacesMin = 8;

/**
 * As `donatedBlock`, for a host whose store may be an old copy (store-check.ts). Its usual choice would be the block that it
 * gave in the forgotten time. A small block at a random place seldom has an address that a container uses.
 */
export function cautiousBlock(
  owned: readonly Range[],
  busy: readonly Range[],
  wanted: Cidr,
  random: Random,
  sizeMax: number = Number.POSITIVE_INFINITY,
): Range | undefined {
  const free = freeIn(owned, busy, wanted);
  const share = 2 ** Math.floor(Math.log2(sizeOf(free) / cautiousPlacesMin));
  for (let size = Math.min(sizeMax, cautiousGiftMax, Math.max(1, share)); size >= 1; size /= 2) {
    const block = randomBlock(free, size, random);
    if (block && isUseful(block, wanted)) return block;
  }
  return donatedBlock(owned, busy, wanted, 1);
}

function freeIn(owned: readonly Range[], busy: readonly Range[], wanted: Cidr): readonly Range[] {
  return within(owned, rangeOf(wanted)).flatMap((range) => without(range, busy));
}

function isUseful(block: Range, wanted: Cidr): boolean {
  return wanted.prefixLength > 30 || choosableCount([block], wanted) > 0;
}

const ephemeralGiftMin = 16;

/**
 * The addresses of an ephemeral host return only a day after it has vanished. With half of the free space for each, twenty
 * such hosts would use up the default range. So it gets a small block, and then at most as many addresses as it has in
 * `window`.
 */
export function ephemeralGiftMax(itsRanges: readonly Range[], window: Range): number {
  return Math.max(ephemeralGiftMin, 2 ** Math.floor(Math.log2(sizeOf(within(itsRanges, window)))));
}
