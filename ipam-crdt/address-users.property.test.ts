/** The table of users against the rule for each single address. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { cidrContains, networkOf } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { addressUsersOf, withinTerms } from "./address-users.ts";
import type { RangeClaim } from "./ownership.ts";
import { contains } from "./range.ts";
import { floatingMax, type Usage } from "./record.ts";

const size = 16;
const host = fc.constantFrom(...(["a", "b", "c", "d"] as PeerKey[]));
const address = fc.nat(size);
/** Claims of four addresses each; some have no owner, and some are disputed. */
const claims = fc.array(fc.uniqueArray(host, { maxLength: 2 }), { minLength: 4, maxLength: 4 }).map((all) =>
  all.flatMap((owners, at): RangeClaim[] => {
    const unmoved = { epoch: 0, version: 0, author: undefined, transfer: undefined };
    return owners.length === 0 ? [] : [{ start: 4 * at, end: 4 * at + 4, owners, ...unmoved }];
  }),
);
const usage: fc.Arbitrary<Usage> = fc.record({
  kind: fc.constant("usage"),
  blocks: fc.constant([]),
  floating: fc.uniqueArray(address, { maxLength: 8 }),
  borrowed: fc.uniqueArray(address, { maxLength: 8 }),
});

it("an address is used by its owners and by its borrowers if an owner made it float, and by no other host", async () => {
  await fc.assert(
    fc.property(claims, fc.array(fc.tuple(host, usage)), (owned, records) => {
      const usages = new Map(records);
      const mesh = { cidr: { address: 0, prefixLength: 28 }, ipv6Prefix: new Uint8Array(12) };
      const { blocks } = addressUsersOf(mesh, owned, usages);
      expect(blocks.every(({ start, end }, at) => start < end && start >= (blocks[at - 1]?.end ?? 0))).toBe(true);
      for (let one = 0; one <= size; one++) {
        const owners = owned.find((claim) => contains(claim, one))?.owners ?? [];
        const borrowers = [...usages].flatMap(([key, { borrowed }]) => (borrowed.includes(one) ? key : []));
        const floats = owners.some((owner) => usages.get(owner)?.floating.includes(one));
        const expected = new Set([...owners, ...(floats ? borrowers : [])]);
        expect(new Set(blocks.find((block) => contains(block, one))?.hosts)).toEqual(expected);
      }
    }),
  );
});

it("hosts with many floating addresses displace no other host's", () => {
  const [owner, borrower] = ["y", "z"] as [PeerKey, PeerKey];
  const greedy = Array.from({ length: 100 }, (_, at) => `greedy ${at}` as PeerKey);
  const none = { kind: "usage", blocks: [], floating: [], borrowed: [] } as const;
  const floating = Array.from({ length: floatingMax }, (_, at) => 1 + at);
  const usages = new Map<PeerKey, Usage>([
    ...greedy.map((key) => [key, { ...none, floating }] as const),
    [owner, { ...none, floating: [0] }],
    [borrower, { ...none, borrowed: [0] }],
  ]);
  const unmoved = { epoch: 0, version: 0, author: undefined, transfer: undefined };
  const owned = [
    { start: 0, end: 1, owners: [owner], ...unmoved },
    { start: 1, end: 4_096, owners: greedy, ...unmoved },
  ];
  const mesh = { cidr: { address: 0, prefixLength: 20 }, ipv6Prefix: new Uint8Array(12) };
  expect(addressUsersOf(mesh, owned, usages).blocks[0]?.hosts).toEqual([owner, borrower]);
});

it("a confined host uses only addresses of its networks, whatever it owns", async () => {
  const subnet = fc
    .integer({ min: 28, max: 32 })
    .chain((prefixLength) =>
      fc
        .nat(size - 1)
        .map((at) => ({ name: "", subnet: { address: networkOf({ address: at, prefixLength }), prefixLength } })),
    );
  const everything = { name: "weave", subnet: { address: 0, prefixLength: 0 } };
  const subnets = fc.array(subnet, { maxLength: 3 });
  await fc.assert(
    fc.property(claims, subnets, subnets, fc.boolean(), (owned, granted, separate, hasDefault) => {
      const networks = hasDefault ? [everything, ...granted] : granted;
      const termsOf = (key: PeerKey) => ({ networks: key === "a" ? networks : undefined, ephemeralSeconds: undefined });
      const blocks = owned.map(({ start, end, owners }) => ({ start, end, hosts: owners }));
      const cut = withinTerms(blocks, termsOf, separate);
      for (let at = 0; at < size; at++) {
        const isIn = (list: typeof granted) => list.some((one) => cidrContains(one.subnet, at));
        const mayUse = (key: PeerKey) => key !== "a" || isIn(granted) || (hasDefault && !isIn(separate));
        const usersIn = (list: typeof cut) => list.flatMap((block) => (contains(block, at) ? block.hosts : []));
        expect(usersIn(cut)).toEqual(usersIn(blocks).filter(mayUse));
      }
    }),
  );
});
