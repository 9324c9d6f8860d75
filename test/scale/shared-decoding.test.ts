/** Routers that share decoded records still decide on their own whether to accept a record, and which of its links they know. */
import { expect, test } from "vitest";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { keyOf, recordOf } from "../../mesh/testing/records.ts";
import { Topology } from "../../mesh/topology.ts";
import { sharedDecoding } from "./shared-decoding.ts";

function twoRouters(): readonly [Topology, Topology] {
  const cache = sharedDecoding();
  const router = (self: number) => new Topology(standInCrypto, { self: keyOf(self), collectAfterMs: 1_000 }, cache);
  return [router(10), router(11)];
}

test("routers share the bytes of a record, and each resolves only the links to peers that it knows", () => {
  const [first, second] = twoRouters();
  first.merge(recordOf(2, []).bytes);
  for (const router of [first, second]) router.merge(recordOf(1, [2]).bytes);
  const [ofFirst, ofSecond] = [first, second].map(({ records }) => records.get(keyOf(1)));
  expect(ofFirst).toMatchObject({ linked: [keyOf(2)], unresolved: 0 });
  expect(ofSecond).toMatchObject({ linked: [], unresolved: 1 });
  expect(ofSecond?.bytes).toBe(ofFirst?.bytes);
});

test("each router refuses an altered copy of a record that is in the cache", () => {
  const [first, second] = twoRouters();
  const { bytes } = recordOf(1, [2]);
  // The last byte is part of a link's port.
  const altered = bytes.map((byte, at) => (at === bytes.length - 1 ? byte ^ 1 : byte));
  expect(first.merge(bytes).kind).toBe("news");
  for (const _attempt of [1, 2]) expect(second.merge(altered)).toEqual({ kind: "refused", reason: "record-signature" });
});
