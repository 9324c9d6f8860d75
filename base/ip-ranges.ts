/** Union and difference of address ranges of both families. */
import { type IpRange, ipFamilies } from "./ip.ts";

/** Returns the same addresses as ranges that are sorted, IPv4 first, and neither overlap nor touch. */
export function unionOf(ranges: readonly IpRange[]): readonly IpRange[] {
  return ipFamilies.flatMap((family) => {
    const sorted = ranges.filter((range) => range.family === family).toSorted((a, b) => Number(a.first - b.first));
    const union: IpRange[] = [];
    for (const range of sorted) {
      const previous = union.at(-1);
      if (previous === undefined || range.first > previous.last + 1n) union.push(range);
      else if (range.last > previous.last) union[union.length - 1] = { ...previous, last: range.last };
    }
    return union;
  });
}

/** Returns the addresses of `included` that are not in `excluded`, in the form of `unionOf`. O(included × excluded). */
export function differenceOf(included: readonly IpRange[], excluded: readonly IpRange[]): readonly IpRange[] {
  const holes = unionOf(excluded);
  return unionOf(included).flatMap(({ family, first, last }) => {
    const parts: IpRange[] = [];
    let next = first;
    for (const hole of holes) {
      if (hole.family !== family || hole.last < next || hole.first > last) continue;
      if (hole.first > next) parts.push({ family, first: next, last: hole.first - 1n });
      next = hole.last + 1n;
    }
    return next > last ? parts : [...parts, { family, first: next, last }];
  });
}
