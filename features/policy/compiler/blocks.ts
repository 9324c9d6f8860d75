/**
 * Turns overlapping IP blocks with exceptions into disjoint intervals, so that one look-up finds the rules that match
 * an address. Policies may have tens of thousands of blocks, so this is a single sweep over the address space.
 */

import type { IpFamily, IpRange } from "../../../base/ip.ts";
import { IpSet } from "../../../base/ip-set.ts";
import { compare } from "../../../base/lists.ts";
import { blockContains, type NumberedIp } from "../objects/ip.ts";
import type { BlockPeer, PolicyRule } from "../objects/policy.ts";
import { stepsOf, type Work } from "./work.ts";

export interface BlockInterval extends IpRange {
  /** The rules that match the whole interval, at least one. */
  readonly rules: readonly PolicyRule[];
}

/** An address at which a rule starts or stops matching. */
interface Edge {
  readonly at: bigint;
  readonly rule: PolicyRule;
  readonly by: 1 | -1;
}

/**
 * Splits the IP blocks of one family into sorted, disjoint intervals, each with the rules that match it.
 * @param naming for each `ipBlock` peer, the rules that contain it
 */
export function splitIntoIntervals(
  naming: ReadonlyMap<BlockPeer, readonly PolicyRule[]>,
  family: IpFamily,
  work?: Work,
): readonly BlockInterval[] {
  const edges = [...naming]
    .filter(([{ block }]) => block.family === family)
    .flatMap(([peer, rules]) => partsOf(peer).flatMap((part) => rules.flatMap((rule) => edgesOf(part, rule))))
    .sort((a, b) => compare(a.at, b.at));
  const intervals: BlockInterval[] = [];
  /** For each rule, the number of its CIDR blocks that cover the sweep's position. */
  const within = new Map<PolicyRule, number>();
  let first = 0n;
  let rules: readonly PolicyRule[] = [];
  for (let next = 0; next < edges.length;) {
    const { at } = edges[next] as Edge;
    const before = new Map<PolicyRule, boolean>();
    for (let edge = edges[next]; edge?.at === at; edge = edges[++next]) {
      const count = within.get(edge.rule) ?? 0;
      if (!before.has(edge.rule)) before.set(edge.rule, count > 0);
      if (count + edge.by === 0) within.delete(edge.rule);
      else within.set(edge.rule, count + edge.by);
    }
    if ([...before].every(([rule, wasWithin]) => within.has(rule) === wasWithin)) continue;
    if (rules.length > 0) intervals.push({ family, first, last: at - 1n, rules });
    first = at;
    work?.spend(stepsOf.element + stepsOf.listedRule * within.size);
    rules = [...within.keys()];
  }
  return intervals;
}

function edgesOf({ first, last }: IpRange, rule: PolicyRule): readonly Edge[] {
  return [
    { at: first, rule, by: 1 },
    { at: last + 1n, rule, by: -1 },
  ];
}

/** Returns the address ranges that remain of an `ipBlock` after its `except` ranges are removed. */
function partsOf({ block, except }: BlockPeer): readonly IpRange[] {
  return except.length === 0 ? [block] : IpSet.of([block]).without(IpSet.of(except)).ranges;
}

export function intervalAt(intervals: readonly BlockInterval[], ip: NumberedIp): BlockInterval | undefined {
  const found = intervals[placeOf(intervals, ip)];
  return found !== undefined && found.first <= ip.value ? found : undefined;
}

/** Whether all addresses from `least` to `most` lie in the same interval, or all lie outside every interval. */
export function areTogether(intervals: readonly BlockInterval[], least: NumberedIp, most: NumberedIp): boolean {
  const place = placeOf(intervals, least);
  return place === placeOf(intervals, most) && intervalAt(intervals, least) === intervalAt(intervals, most);
}

/** Returns the index of the first interval that does not end before the address, by binary search. */
function placeOf(intervals: readonly BlockInterval[], { value }: NumberedIp): number {
  let low = 0;
  let high = intervals.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((intervals[middle] as BlockInterval).last < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function isOf({ block, except }: BlockPeer, ip: NumberedIp): boolean {
  return blockContains(block, ip) && !except.some((excluded) => blockContains(excluded, ip));
}
