/** An `IpSet` agrees with a set of single addresses. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { formatCidr, formatIpv4 } from "./address.ts";
import { type IpRange, ipFamilies, ipValue } from "./ip.ts";
import { IpSet } from "./ip-set.ts";

const highest = { IPv4: 2n ** 32n - 1n, IPv6: 2n ** 128n - 1n };
/** Short ranges near both ends of each family's address space, so that they often overlap or touch. */
const range = fc
  .tuple(fc.constantFrom(...ipFamilies), fc.boolean(), fc.bigInt(0n, 12n), fc.bigInt(0n, 6n))
  .map(([family, isHigh, offset, more]): IpRange => {
    const first = isHigh ? highest[family] - offset - more : offset;
    return { family, first, last: first + more };
  });
const ranges = fc.array(range, { maxLength: 12, size: "max" });
const runs = { numRuns: 500 };

const addressesIn = (all: readonly IpRange[]) =>
  all.flatMap(({ family, first, last }) =>
    Array.from({ length: Number(last - first) + 1 }, (_, step) => `${family} ${first + BigInt(step)}`),
  );
const modelOf = (all: readonly IpRange[]) => new Set(addressesIn(all));

/** Checks that the set has each expected address once, in ranges that are sorted and do not touch. */
function expectSet(set: IpSet, expected: ReadonlySet<string>): void {
  expect(addressesIn(set.ranges).toSorted()).toEqual([...expected].toSorted());
  expect(set.isEmpty).toBe(expected.size === 0);
  for (const [at, next] of set.ranges.slice(1).entries()) {
    const previous = set.ranges[at] as IpRange;
    if (previous.family === next.family) expect(next.first).toBeGreaterThan(previous.last + 1n);
    else expect(previous.family).toBe("IPv4");
  }
}

test("a union has the addresses of all its items", async () => {
  await fc.assert(
    fc.property(ranges, ranges, (a, b) => expectSet(IpSet.of([IpSet.of(a), ...b]), modelOf([...a, ...b]))),
    runs,
  );
});

test("a difference has the remaining addresses", async () => {
  await fc.assert(
    fc.property(ranges, ranges, (a, b) =>
      expectSet(IpSet.of(a).without(IpSet.of(b)), modelOf(a).difference(modelOf(b))),
    ),
    runs,
  );
});

test("a set covers exactly its subsets", async () => {
  await fc.assert(
    fc.property(ranges, fc.array(range, { maxLength: 2 }), (a, b) => {
      expect(IpSet.of(a).covers(IpSet.of(b))).toBe(modelOf(a).isSupersetOf(modelOf(b)));
    }),
    runs,
  );
});

test("the forms for nftables and for the ring have the set's addresses", async () => {
  await fc.assert(
    fc.property(ranges, (all) => {
      const set = IpSet.of(all);
      expect(set.intervals().map(({ from, to }) => [ipValue(from), ipValue(to)])).toEqual(
        set.ranges.map(({ first, last }) => [first, last]),
      );
      const ipv4 = set
        .ipv4Ranges()
        .flatMap(({ start, end }) => Array.from({ length: end - start }, (_, at) => start + at));
      expect(IpSet.of(ipv4)).toEqual(IpSet.of(all.filter(({ family }) => family === "IPv4")));
    }),
  );
});

test("an IPv4 address or network gives the same set in each representation", async () => {
  await fc.assert(
    fc.property(fc.nat(2 ** 32 - 1), fc.nat(32), (address, prefixLength) => {
      const cidr = { address, prefixLength };
      expect(IpSet.of([cidr])).toEqual(IpSet.of([formatCidr(cidr)]));
      expect(IpSet.of([address])).toEqual(IpSet.of([formatIpv4(address)]));
      expect(IpSet.of([cidr]).covers(address)).toBe(true);
    }),
  );
});

test("parsing accepts any spelling, and leaves out other texts", () => {
  expect(IpSet.parse(["FD00:0::1", "10.0.0.9/30", "example.org", "10.0.0.0/33"]).intervals()).toEqual([
    { from: "10.0.0.8", to: "10.0.0.11" },
    { from: "fd00::1", to: "fd00::1" },
  ]);
});
