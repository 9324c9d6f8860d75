/**
 * Ranges of addresses, half open: [start, end), with end up to 2^32. Pure arithmetic; every function is O(ranges)
 * unless noted. A CIDR-aligned block is a range whose size is a power of two that divides its start. Donations consist
 * of such blocks, so that they can be written as routes and subnets. Plain numbers keep the ring fast; code
 * outside it uses base/ip-set.ts for unions and differences.
 */

import { type Cidr, cidrSize, formatCidr, type Ipv4, networkOf } from "../base/address.ts";
import { formatIpv6Prefix } from "../base/ipv6.ts";
import { partitionPoint } from "../base/lists.ts";
import { type Random, randomBelow } from "../base/random.ts";

export interface Range {
  readonly start: Ipv4;
  /** The first address after the range. */
  readonly end: number;
}

export function rangeOfCidr(cidr: Cidr): Range {
  const start = networkOf(cidr);
  return { start, end: start + cidrSize(cidr.prefixLength) };
}

export function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, range) => sum + range.end - range.start, 0);
}

export function contains(range: Range, address: Ipv4): boolean {
  return address >= range.start && address < range.end;
}

export function covers(outer: Range, inner: Range): boolean {
  return inner.start >= outer.start && inner.end <= outer.end;
}

export function overlaps(a: Range, b: Range): boolean {
  return a.start < b.end && b.start < a.end;
}

/** Whether any of `ranges` contains `address`. `ranges` must be sorted and disjoint. O(log ranges). */
export function isWithinAny(ranges: readonly Range[], address: Ipv4): boolean {
  const range = ranges[firstEndingAfter(ranges, address)];
  return range !== undefined && range.start <= address;
}

/** Returns the index of the first range that ends after `address`. `ranges` must be sorted and disjoint. O(log n). */
export function firstEndingAfter(ranges: readonly Range[], address: Ipv4): number {
  return partitionPoint(ranges, ({ end }) => end <= address);
}

/** The ranges that overlap `window`. `ranges` must be sorted and disjoint. O(log ranges + results). */
export function overlapping<R extends Range>(ranges: readonly R[], window: Range): readonly R[] {
  const first = firstEndingAfter(ranges, window.start);
  let end = first;
  while (end < ranges.length && (ranges[end] as R).start < window.end) end++;
  return ranges.slice(first, end);
}

/** The parts of `ranges` inside `window`. `ranges` must be sorted and disjoint. O(log ranges + parts). */
export function within(ranges: readonly Range[], window: Range): Range[] {
  return overlapping(ranges, window).map(({ start, end }) => ({
    start: Math.max(start, window.start),
    end: Math.min(end, window.end),
  }));
}

/** Returns `range` minus the addresses of `holes`, which must be sorted and disjoint. O(log holes + parts). */
export function without(range: Range, holes: readonly Range[]): Range[] {
  const parts: Range[] = [];
  let start = range.start;
  for (const hole of overlapping(holes, range)) {
    if (hole.start > start) parts.push({ start, end: hole.start });
    start = Math.max(start, hole.end);
  }
  if (start < range.end) parts.push({ start, end: range.end });
  return parts;
}

/** Sorts the ranges, and merges those that touch or overlap. */
export function mergeRanges(ranges: readonly Range[]): Range[] {
  const result: Range[] = [];
  for (const range of ranges.toSorted((a, b) => a.start - b.start)) {
    const last = result.at(-1);
    if (last && range.start <= last.end)
      result[result.length - 1] = { start: last.start, end: Math.max(last.end, range.end) };
    else result.push(range);
  }
  return result;
}

/** Returns the largest CIDR-aligned block inside `range`. Of two equally large blocks, returns the higher. */
export function largestAlignedBlock(range: Range): Range | undefined {
  for (let size = 2 ** Math.floor(Math.log2(range.end - range.start)); size >= 1; size /= 2) {
    const end = range.end - (range.end % size);
    if (end - size >= range.start) return { start: end - size, end };
  }
  return undefined;
}

/** Picks an aligned block of `size` addresses inside `ranges`, uniformly at random. Undefined if no such block fits. */
export function randomBlock(ranges: readonly Range[], size: number, random: Random): Range | undefined {
  const numbers = ranges
    .map(({ start, end }) => ({ start: Math.ceil(start / size), end: Math.floor(end / size) }))
    .filter(({ start, end }) => start < end);
  if (numbers.length === 0) return undefined;
  let skipped = randomBelow(random, sizeOf(numbers));
  for (const { start, end } of numbers) {
    if (skipped < end - start) return { start: (start + skipped) * size, end: (start + skipped + 1) * size };
    skipped -= end - start;
  }
  return undefined;
}

/** Splits a range into the fewest CIDR blocks (at most 62), in ascending order, for use in routes. */
export function alignedBlocks({ start, end }: Range): readonly Cidr[] {
  const blocks: Cidr[] = [];
  for (let at = start; at < end;) {
    let prefixLength = 32;
    // Double the block while it stays aligned and within the range.
    while (prefixLength > 0 && at % 2 ** (33 - prefixLength) === 0 && at + 2 ** (33 - prefixLength) <= end)
      prefixLength--;
    blocks.push({ address: at, prefixLength });
    at += 2 ** (32 - prefixLength);
  }
  return blocks;
}

/** Returns the mesh's IPv4 and IPv6 ranges in CIDR notation. The list is empty while there is no ring. */
export function rangesOf(mesh: {
  readonly range: Cidr | undefined;
  readonly ipv6Prefix: Uint8Array | undefined;
}): readonly string[] {
  const { range, ipv6Prefix } = mesh;
  return [...(range ? [formatCidr(range)] : []), ...(ipv6Prefix ? [formatIpv6Prefix(ipv6Prefix)] : [])];
}
