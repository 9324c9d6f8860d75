/** The value `KEY/multicast`, as hosts write it and as a hostile member may. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { isShareableValue } from "../../gossip/shared-values.ts";
import { groupsMax, memberships } from "./memberships.ts";

const networks = fc.uniqueArray(
  fc.record(
    { network: fc.nat(0xffff), groups: fc.array(fc.oneof(fc.ipV4(), fc.ipV6().filter(isShort))) },
    { requiredKeys: ["network"] },
  ),
  { selector: ({ network }) => network },
);
const read = (value: unknown) => memberships.read(utf8Encode(JSON.stringify(value)));

function isShort(address: string): boolean {
  return address.length <= 39;
}

test("a host's groups are read as they were written, whatever the order of its networks", async () => {
  await fc.assert(
    fc.property(networks, (all) => {
      expect(memberships.write(all.toReversed())).toEqual(memberships.write(all));
      expect(memberships.read(memberships.write(all))).toEqual(all.toSorted((a, b) => a.network - b.network));
    }),
  );
});

test("any other value means that the host gets all groups", async () => {
  await fc.assert(fc.property(fc.uint8Array(), (bytes) => memberships.read(bytes) === undefined));
  await fc.assert(
    fc.property(fc.jsonValue(), (groups) => Array.isArray(groups) || !read({ networks: [{ network: 0, groups }] })),
  );
  for (const network of [-1, 0.5, 0x10000, "0"]) expect(read({ networks: [{ network }] })).toBeUndefined();
  expect(read({ networks: [{ network: 0, groups: ["\u001b[2J"] }] })).toBeUndefined();
});

test("fields of a later release are left out", () => {
  expect(read({ later: 1, networks: [{ network: 7, sources: [] }] })).toEqual([{ network: 7 }]);
});

test("the networks share one limit, and the largest value can be shared", () => {
  const groups = Array.from({ length: groupsMax }, () => "ff05:1111:2222:3333:4444:5555:6666:7777");
  const largest = memberships.write([{ network: 0, groups }]);
  expect([isShareableValue("name", largest), memberships.read(largest)?.length]).toEqual([true, 1]);
  expect(
    read({
      networks: [
        { network: 0, groups },
        { network: 1, groups: ["239.1.2.3"] },
      ],
    }),
  ).toBeUndefined();
});
