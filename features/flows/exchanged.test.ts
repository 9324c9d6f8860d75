/** Bytes of flows count for the hosts that own the addresses at both ends. */
import { expect, test } from "vitest";
import { parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { RingPart } from "../../ipam-crdt/ipam-types.ts";
import { exchangedIn } from "./exchanged.ts";
import type { Flow } from "./flow-table.ts";

const [here, there] = ["a", "b"] as readonly string[] as readonly [PeerKey, PeerKey];
const start = parseIpv4("10.32.0.0") as number;
const parts: readonly RingPart[] = [
  { start, end: start + 256, owner: here, isDisputed: false },
  { start: start + 256, end: start + 512, owner: there, isDisputed: false },
];
const flow = (client: string, server: string, out: number, back: number) =>
  ({ client, server, out: { bytes: out }, in: { bytes: back } }) as Flow;

test("counts both directions, whichever end began, and ignores addresses that no host owns", () => {
  const flows = [
    flow("10.32.0.1", "10.32.1.255", 100, 7),
    flow("10.32.1.0", "10.32.0.2", 20, 3),
    flow("10.32.0.1", "192.0.2.1", 1_000, 1_000),
    flow("10.32.0.1", "10.32.2.1", 1_000, 1_000),
    flow("fd00::1", "fd00::2", 1_000, 1_000),
  ];
  expect(exchangedIn(flows, parts).get(there)).toEqual({ bytesIn: 27, bytesOut: 103 });
  expect([...exchangedIn(flows, parts).keys()]).toEqual([here, there]);
});
