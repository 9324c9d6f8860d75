/** Routes as a function of the ring: one way for each address, and blocks that are withdrawn. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { cidrContains, type Ipv4, parseCidr, parseIpv4 } from "../../base/address.ts";
import type { HostId, PeerKey } from "../../base/host-id.ts";
import type { RoutedOwnership } from "../../ipam-crdt/ipam-types.ts";
import { mergeRanges, type Range } from "../../ipam-crdt/range.ts";
import {
  blocksPerOwnerMax,
  type DirectNextHop,
  owns,
  planHostRoutes,
  type RoutePlan,
  type RouteTarget,
  unroutedText,
} from "./route-plan.ts";

const range = { address: parseIpv4("10.9.0.0") as Ipv4, prefixLength: 24 };
const hosts = ["a", "b", "c"] as const;
const idOf = (key: PeerKey) => `name-${key}` as HostId;
const hop = (host: string): DirectNextHop => ({ address: `192.0.2.${hosts.indexOf(host as "a") + 1}`, device: "eth0" });

/** The blocks of the ring with their owners; undefined where the owner is disputed. */
const owners = fc.array(
  fc.record({ size: fc.constantFrom(1, 2, 5, 16, 64, 128), owner: fc.constantFrom(...hosts, undefined) }),
  { minLength: 1, maxLength: 12 },
);

function ownedBy(stretches: readonly { readonly size: number; readonly owner: string | undefined }[]) {
  const owned = new Map<PeerKey, Range[]>();
  const end = range.address + 256;
  let start = range.address;
  for (const { size, owner } of stretches) {
    const next = Math.min(end, start + size);
    if (owner !== undefined && next > start) {
      const key = owner as PeerKey;
      owned.set(key, mergeRanges([...(owned.get(key) ?? []), { start, end: next }]));
    }
    start = next;
  }
  return owned;
}

const viewOf = (self: string, owned: RoutedOwnership["owned"]): RoutedOwnership => ({
  self: self as PeerKey,
  range,
  owned,
  present: new Set(hosts) as ReadonlySet<string> as ReadonlySet<PeerKey>,
  idOf,
});

/** The way of each address of the range, by longest prefix match as in the kernel. */
function targetsOf(plan: RoutePlan): readonly (RouteTarget | undefined)[] {
  const blocks = [...plan].map(([text, target]) => ({ block: parseCidr(text), target }));
  // A later one is the more special.
  blocks.sort((x, y) => (x.block?.prefixLength ?? 0) - (y.block?.prefixLength ?? 0));
  return addresses.map((address) => blocks.findLast(({ block }) => block && cidrContains(block, address))?.target);
}

const addresses = Array.from({ length: 256 }, (_, index) => range.address + index);

test("each address has the way to its owner, by the segment where that works and else by the sleeve", async () => {
  await fc.assert(
    fc.property(owners, fc.subarray([...hosts]), (stretches, live) => {
      const owned = ownedBy(stretches);
      const direct = new Map(live.map((host) => [idOf(host as PeerKey), hop(host)]));
      const expected = addresses.map((address): RouteTarget => {
        const owner = hosts.find((host) => owns({ owned }, host as PeerKey, address));
        if (owner === undefined || owner === "a") return { kind: "bridge" };
        const isDirect = live.includes(owner as "b");
        return isDirect
          ? { kind: "direct", isProbe: false, ...hop(owner) }
          : { kind: "sleeve", owner: idOf(owner as PeerKey) };
      });
      expect(targetsOf(planHostRoutes(viewOf("a", owned), direct, new Map()))).toEqual(expected);
    }),
  );
});

test("who leaves the ring has no route any more, and a host without a block only such", () => {
  const owned = ownedBy([
    { size: 64, owner: "a" },
    { size: 64, owner: "b" },
    { size: 128, owner: "c" },
  ]);
  const probe = new Map([[range.address + 70, hop("b")]]);
  expect(Object.fromEntries(planHostRoutes(viewOf("a", owned), new Map(), probe))).toEqual({
    "10.9.0.0/24": { kind: "bridge" },
    "10.9.0.64/26": { kind: "sleeve", owner: "name-b" },
    "10.9.0.70/32": { kind: "direct", isProbe: true, ...hop("b") },
    "10.9.0.128/25": { kind: "sleeve", owner: "name-c" },
  });
  const without = { ...viewOf("a", owned), present: new Set(["a", "b"] as PeerKey[]) };
  expect(planHostRoutes(without, new Map(), new Map()).get("10.9.0.128/25")).toEqual({ kind: "unreachable" });
  owned.delete("c" as PeerKey);
  expect([...planHostRoutes(viewOf("a", owned), new Map(), new Map()).keys()]).toEqual(["10.9.0.0/24", "10.9.0.64/26"]);
  const all = ownedBy([{ size: 256, owner: "a" }].map((one) => ({ ...one, size: 256 })));
  expect(Object.fromEntries(planHostRoutes(viewOf("b", all), new Map(), new Map()))).toEqual({
    "10.9.0.0/24": { kind: "sleeve", owner: "name-a" },
  });
});

test("who owns too many small blocks has routes to the largest, and others to all of theirs", () => {
  const singles = Array.from({ length: 3_000 }, (_, i) => ({ start: 2 * i, end: 2 * i + 1 }));
  const owned = new Map([
    ["b" as PeerKey, [...singles, { start: 8_192, end: 16_384 }]],
    ["c" as PeerKey, [{ start: 16_384, end: 32_768 }]],
  ]);
  const plan = planHostRoutes({ ...viewOf("a", owned), range: { address: 0, prefixLength: 16 } }, new Map(), new Map());
  expect(plan.size).toBe(2 + blocksPerOwnerMax);
  expect([...plan.keys()]).toEqual(expect.arrayContaining(["0.0.32.0/19", "0.0.64.0/18"]));
  const text = unroutedText(viewOf("a", owned));
  expect(text).toMatch(/^1977 blocks owned by name-b have no route .*weave ipam name-b$/);
  expect(unroutedText(viewOf("b", owned))).toBeUndefined();
});
