/** A member sends transfers that were not requested, while no admin runs, and takes them back later. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Cidr, networkOf } from "../base/address.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { encodeRecords, signRecord } from "../gossip/signed-record.ts";
import { contains, isWithinAny, rangeOfCidr } from "./range.ts";
import { encodeContent, ringKindName } from "./record.ts";
import { addressIn, allocated, small, started } from "./testing/started-world.ts";
import { encodeRingDelta } from "./wire.ts";

const [admin, honest, hostile] = [0, 1, 2];
const hostilePart = { address: small.address, prefixLength: 25 };
const honestPart = { address: small.address + 128, prefixLength: 28 };

/** Only the honest host runs. It owns 16 confirmed addresses, and the hostile one owns lower ones. */
function mesh() {
  const world = started(3, small);
  world.runFor(5_000);
  for (const index of [admin, hostile]) world.crash(world.node(index));
  world.runFor(1_000);
  const node = world.node(honest);
  const status = () => node.ipam!.status();
  const transfer = (from: number, to: number, prefix: Cidr, version: number) => {
    const meshId = status().meshId!;
    const content = encodeContent({ kind: from === admin ? "token" : "transfer", prefix, owner: world.keyOf(to) });
    const domain = { kind: ringKindName, context: meshId };
    const record = signRecord(crypto, world.node(from).identity, domain, { epoch: 0, version, content });
    const payload = encodeRingDelta({ meshId, genesis: new Uint8Array(0), records: encodeRecords([record]) });
    world.step(node, { kind: "ring", source: world.keyOf(hostile), payload });
  };
  transfer(admin, hostile, hostilePart, 16);
  transfer(admin, honest, honestPart, 16);
  return { world, status, transfer };
}

test("containers keep their addresses while their host has free confirmed ones, whatever transfers a member takes back", async () => {
  const prefix = fc.tuple(fc.nat(255), fc.integer({ min: 24, max: 32 })).map(([offset, prefixLength]) => ({
    address: networkOf({ address: small.address + offset, prefixLength }),
    prefixLength,
  }));
  const transfer = fc.record({
    prefix,
    to: fc.constantFrom(honest, honest, hostile),
    steps: fc.integer({ min: 1, max: 4 }),
  });
  await fc.assert(
    fc.property(fc.array(fc.array(transfer, { maxLength: 3 }), { maxLength: 16 }), (rounds) => {
      const { world, status, transfer } = mesh();
      for (const [round, transfers] of rounds.entries()) {
        for (const one of transfers) transfer(hostile, one.to, one.prefix, 16 * one.steps);
        addressIn(allocated(world, honest, `c${round}`, undefined, 1));
      }
      for (const one of rounds.flat()) transfer(hostile, hostile, one.prefix, 160);
      expect([...world.held.keys()].filter((address) => !isWithinAny(status().owned, address))).toEqual([]);
    }),
    { numRuns: 50 },
  );
});

test("a host without free confirmed addresses uses a transfer at once, and shows whether an admin has confirmed it", () => {
  const { world, status, transfer } = mesh();
  transfer(hostile, honest, hostilePart, 32);
  for (let i = 0; i < 17; i++) addressIn(allocated(world, honest, `c${i}`, undefined, 1));
  const fromTransfer = [...world.held.keys()].filter((address) => contains(rangeOfCidr(hostilePart), address));
  expect(fromTransfer).toHaveLength(1);
  const origin = () => status().explainAddress(fromTransfer[0] ?? 0).claims[0]?.origin;
  expect(origin()).toMatchObject({ kind: "unconfirmed", from: world.keyOf(hostile) });
  transfer(admin, honest, hostilePart, 33);
  expect(origin()).toMatchObject({ kind: "confirmed", from: world.keyOf(admin) });
});
