/** How new kernel entries join those of an earlier router. */

import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { FastPathEntries } from "./fast-path-entries.ts";
import { nextVxlanEntries } from "./vxlan-path.ts";

const present: FastPathEntries = {
  addresses: new Set(["10.0.0.2", "10.0.0.3"]),
  steered: new Map([
    ["a", 2],
    ["b", 3],
    ["c", 2],
  ]),
  forwarded: new Map([
    ["a", "10.0.0.2"],
    ["b", "10.0.0.3"],
    ["c", "10.0.0.2"],
    ["peer2", "10.0.0.2"],
  ]),
};
const peers = [{ key: "2" as PeerKey, shortId: 2, address: "10.0.0.2", mac: "peer2", hostAddress: undefined }];

test("what an earlier router left stays, but for peers that refuse and MACs that moved", () => {
  const inherited = { refused: new Set(["10.0.0.3"]), ejected: new Set<string>(), endpoints: new Map([["c", ""]]) };
  expect(nextVxlanEntries({ peers: [], macs: new Map(), inherited }, present)).toEqual({
    addresses: new Set(["10.0.0.2"]),
    steered: new Map([["a", 2]]),
    forwarded: new Map([
      ["a", "10.0.0.2"],
      ["peer2", "10.0.0.2"],
    ]),
  });
});

test("once it is settled only what was agreed is there", () => {
  expect(nextVxlanEntries({ peers, macs: new Map([["d", 2]]), inherited: undefined }, present)).toEqual({
    addresses: new Set(["10.0.0.2"]),
    steered: new Map([["d", 2]]),
    forwarded: new Map([
      ["peer2", "10.0.0.2"],
      ["d", "10.0.0.2"],
    ]),
  });
});

test("an ejected host keeps no entry of an earlier router, also if it moved before", () => {
  const inherited = { refused: new Set<string>(), ejected: new Set<string>(), endpoints: new Map() };
  const moved = nextVxlanEntries(
    { peers: [{ ...peers[0]!, address: "10.0.0.9" }], macs: new Map(), inherited },
    present,
  );
  const ejected = { ...inherited, ejected: new Set(["peer2"]) };
  for (const before of [present, moved])
    expect(nextVxlanEntries({ peers: [], macs: new Map(), inherited: ejected }, before)).toEqual({
      addresses: new Set(["10.0.0.3"]),
      steered: new Map([["b", 3]]),
      forwarded: new Map([["b", "10.0.0.3"]]),
    });
});
