/**
 * Chooses the block that an owner gives to a host without free addresses: the largest free aligned one in the requested
 * range, or its upper half if it is more than half of the free space there. So both hosts keep large aligned blocks,
 * and a peer is asked about log2(range) times.
 */
import { largestAlignedBlock, type Range, sizeOf, within, without } from "./range.ts";

/** The part of `owned` to give away in `window`; undefined when nothing is free. `busy` is sorted and apart. `sizeMax` is a power of two. */
export function donatedBlock(
  owned: readonly Range[],
  busy: readonly Range[],
  window: Range,
  sizeMax: number = Number.POSITIVE_INFINITY,
): Range | undefined {
  let best: Range | undefined;
  let free = 0;
  for (const piece of within(owned, window).flatMap((range) => without(range, busy))) {
    free += piece.end - piece.start;
    const block = largestAlignedBlock(piece);
    if (block && (!best || sizeOf([block]) >= sizeOf([best])) && !isUseless(block, window)) best = block;
  }
  if (!best) return undefined;
  const size = best.end - best.start;
  const given = size > free / 2 && size > 1 ? size / 2 : size;
  return { start: best.end - Math.min(given, sizeMax), end: best.end };
}

const ephemeralGiftMin = 16;

/**
 * The addresses of an ephemeral host return only a day after it has vanished. With half of the free space for each, twenty
 * such hosts would use up a /12. So it gets a small block, and then at most as many addresses as it has in `window`.
 */
export function ephemeralGiftMax(itsRanges: readonly Range[], window: Range): number {
  return Math.max(ephemeralGiftMin, 2 ** Math.floor(Math.log2(sizeOf(within(itsRanges, window)))));
}

/** A subnet's network or broadcast address alone is of no use. */
function isUseless(block: Range, window: Range): boolean {
  if (block.end - block.start > 1 || window.end - window.start < 4) return false;
  return block.start === window.start || block.end === window.end;
}
