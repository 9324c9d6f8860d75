/** Differences of ranges agree with differences of sets of single addresses. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { type IpRange, ipFamilies } from "./ip.ts";
import { differenceOf } from "./ip-ranges.ts";

const bound = fc.bigInt(0n, 12n);
const ranges = fc.array(
  fc
    .tuple(fc.constantFrom(...ipFamilies), bound, bound)
    .map(([family, first, more]): IpRange => ({ family, first, last: first + more })),
  { maxLength: 5 },
);
const addressesIn = (all: readonly IpRange[]) =>
  all.flatMap(({ family, first, last }) =>
    Array.from({ length: Number(last - first) + 1 }, (_, step) => `${family} ${first + BigInt(step)}`),
  );

test("a difference has each remaining address once, in ranges that do not touch", () => {
  fc.assert(
    fc.property(ranges, ranges, (included, excluded) => {
      const result = differenceOf(included, excluded);
      const expected = new Set(addressesIn(included)).difference(new Set(addressesIn(excluded)));
      expect(addressesIn(result).toSorted()).toEqual([...expected].toSorted());
      for (const [at, range] of result.entries())
        if (result[at - 1]?.family === range.family)
          expect(range.first - 1n).toBeGreaterThan(result[at - 1]?.last ?? 0n);
    }),
  );
});
