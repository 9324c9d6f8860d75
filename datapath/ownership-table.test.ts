/** The rows that the datapath process gets have the addresses of their ranges, and no neighbour of them. */
import { expect, test } from "vitest";
import type { PeerKey } from "../base/host-id.ts";
import { type AddressOwnership, ownershipMessage } from "./ownership-table.ts";

const [a, b] = ["a", "b"].map((digit) => digit.repeat(64)) as [PeerKey, PeerKey];
const range = { address: 0x0a20_0000, prefixLength: 24 };
const empty = {
  range,
  ipv6Prefix: new Uint8Array(12),
  blocks: [],
  approvals: [],
  behindRoutes: [],
  permitted: [],
  clients: [],
};
const tableOf = (parts: Partial<AddressOwnership>) => ownershipMessage(a, { ...empty, ...parts });

test("each row ends at the last address of its range, and names its own hosts", () => {
  const table = tableOf({
    blocks: [{ start: 10, end: 20, hosts: [b, a] }],
    behindRoutes: [{ start: 30, end: 40 }],
    permitted: [{ start: 50, end: 51, host: a }],
    clients: [{ start: 60, end: 2 ** 32, host: b, network: 7 }],
  });
  expect(table).toMatchObject({ first: range.address, size: 256, hosts: [b, a], blocks: [[10, 19, 0, 1]] });
  expect(table).toMatchObject({
    behindRoutes: [[30, 39]],
    permitted: [[50, 50, 1]],
    clients: [[60, 2 ** 32 - 1, 0, 7]],
  });
});

test("an approved network of any size counts to its last address, and only if it is within the range", () => {
  for (const around of [-1, 0, 255, 256])
    for (let prefixLength = 0; prefixLength <= 32; prefixLength++) {
      const size = 2 ** (32 - prefixLength);
      const address = Math.floor((range.address + around) / size) * size;
      const isWithin = address >= range.address && address + size <= range.address + 256;
      const { routed } = tableOf({ approvals: [{ host: b, network: { address, prefixLength } }] });
      expect(routed).toEqual(isWithin ? [[address, address + size - 1, 0]] : []);
    }
});
