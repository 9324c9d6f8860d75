/**
 * Chooses the block that an owner donates to a host without free addresses: the largest free CIDR block in the
 * requested range, or its upper half if the block is more than half of the free space there. So both hosts keep large
 * aligned blocks, and a peer is asked about log2(range) times. The block contains at least one address that the
 * requester may choose (`isChoosable`), unless the request was for a single address.
 */
import type { Cidr } from "../base/address.ts";
import type { Random } from "../base/random.ts";
import { choosableCount } from "./address-checks.ts";
import { largestAlignedBlock, type Range, randomBlock, rangeOfCidr, sizeOf, within, without } from "./range.ts";

/**
 * Returns the block of `owned` to donate for a request in `wanted`, or undefined if nothing is free there.
 * `busy` must be sorted and disjoint. `sizeMax` is a number of addresses, and must be a power of two.
 */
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
  // The upper part can lack a choosable address only if it is one half of a two-address block. Then donate the whole
  // block.
  return isUseful(upper, wanted) ? upper : best;
}

/**
 * The most addresses that a host donates at once while its store may be outdated (store-check.ts). That is enough for
 * most hosts, so each requester adds only one ownership record to the ring.
 */
const cautiousDonationMax = 256;
/**
 * While the store may be outdated, a donated block must fit into the free space at least this many times. In a small
 * subnet, this bounds the chance that the randomly placed block has an address that is in use elsewhere.
 */
const cautiousPlacesMin = 8;

/**
 * Like `donatedBlock`, but for a host whose store may have been restored from a backup (store-check.ts). `donatedBlock`
 * would choose the same block that the host donated after the backup. A small block at a random place seldom has an
 * address that a container uses.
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
  for (let size = Math.min(sizeMax, cautiousDonationMax, Math.max(1, share)); size >= 1; size /= 2) {
    const block = randomBlock(free, size, random);
    if (block && isUseful(block, wanted)) return block;
  }
  return donatedBlock(owned, busy, wanted, 1);
}

/**
 * Returns a block of `size` addresses from those that departed hosts have `returned`. Its record replaces that of the
 * block's last transfer, whereas a block at a new place would add a record to the ring for every ephemeral host.
 */
export function reusedBlock(
  returned: readonly Range[],
  busy: readonly Range[],
  wanted: Cidr,
  random: Random,
  size: number,
): Range | undefined {
  return randomBlock(freeIn(returned, busy, wanted), size, random);
}

function freeIn(owned: readonly Range[], busy: readonly Range[], wanted: Cidr): readonly Range[] {
  return within(owned, rangeOfCidr(wanted)).flatMap((range) => without(range, busy));
}

function isUseful(block: Range, wanted: Cidr): boolean {
  return wanted.prefixLength > 30 || choosableCount([block], wanted) > 0;
}

const ephemeralDonationMin = 16;

/**
 * Returns the maximum size of a donation to an ephemeral host that owns `itsRanges`. The addresses of such a host are
 * recovered only a day after it has vanished. If each got half of the free space, twenty such hosts would use up the
 * default range. So an ephemeral host gets a small block first, and then at most as many addresses as it already has in
 * `window`.
 */
export function ephemeralDonationMax(itsRanges: readonly Range[], window: Range): number {
  return Math.max(ephemeralDonationMin, 2 ** Math.floor(Math.log2(sizeOf(within(itsRanges, window)))));
}
