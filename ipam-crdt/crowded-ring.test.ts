/** A member that moves single addresses: it neither fills the ring nor makes other members' transfers wait. */
import { expect, test } from "vitest";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { encodeRecords, signRecord } from "../gossip/signed-record.ts";
import { crowdedRecords, encodeContent, ringKindName } from "./record.ts";
import { range } from "./testing/started-world.ts";
import { World } from "./testing/world.ts";
import { encodeIpamMessage } from "./wire.ts";

const [honest, admin, hostile] = [0, 1, 2];
/** Offsets in the range of a /14 of each host. */
const [adminsPart, honestPart, hostilePart] = [0, 2 ** 18, 2 ** 19];

/** Only the admin's router runs, and the test signs for all hosts. */
function mesh() {
  const world = new World(1, crypto, 3, (index) => ({ range, founds: index === admin }));
  const authority = world.roles;
  for (const one of world.nodes) world.start(one);
  for (const index of [honest, hostile]) world.crash(world.node(index));
  world.runFor(1_000);
  const node = world.node(admin);
  world.step(node, { kind: "peers", present: authority.admitted });
  const status = () => node.ipam!.status();
  const meshId = status().meshId!;
  const send = (message: Parameters<typeof encodeIpamMessage>[1]) =>
    world.step(node, { kind: "unicast", source: world.keyOf(hostile), payload: encodeIpamMessage(meshId, message) });
  const transfer = (from: number, to: number, offset: number, prefixLength: number, version: number) => {
    const prefix = { address: range.address + offset, prefixLength };
    const content = encodeContent({ kind: from === admin ? "token" : "transfer", prefix, owner: world.keyOf(to) });
    const domain = { kind: ringKindName, context: meshId };
    return signRecord(crypto, world.node(from).identity, domain, { epoch: 0, version, content });
  };
  const deliver = (records: readonly ReturnType<typeof transfer>[]) => {
    for (let at = 0; at < records.length; at += 1_000)
      send({ kind: "hand-over", number: 1, records: encodeRecords(records.slice(at, at + 1_000)) });
  };
  deliver([transfer(admin, honest, honestPart, 14, 16), transfer(admin, hostile, hostilePart, 14, 16)]);
  const recordsOf = (index: number) => status().explainPeer(world.keyOf(index)).records;
  /** Restarts the router with these records, which is quicker than merging them. */
  const store = (records: readonly ReturnType<typeof transfer>[]) => {
    world.crash(node);
    node.disk.write(records.map(({ id, bytes }) => ({ key: `${ringKindName}/${id}`, value: bytes })));
    world.start(node);
    world.runFor(11_000);
    world.step(node, { kind: "peers", present: authority.admitted });
  };
  return { world, send, transfer, deliver, store, recordsOf };
}

test("a transfer does not wait behind the older transfers of another member", () => {
  const { world, transfer, deliver, recordsOf } = mesh();
  deliver(Array.from({ length: 1_000 }, (_, i) => transfer(hostile, hostile, hostilePart + i, 32, 32)));
  deliver([transfer(honest, admin, honestPart, 24, 48)]);
  expect(recordsOf(honest)).toBe(1);
  world.runFor(2_100);
  expect(recordsOf(honest)).toBe(0);
  expect(recordsOf(hostile)).toBeGreaterThan(0);
});

test("in a crowded ring a member gets no tokens for small blocks, and large blocks still move", () => {
  const { world, send, transfer, deliver, store, recordsOf } = mesh();
  store(Array.from({ length: crowdedRecords }, (_, i) => transfer(admin, hostile, hostilePart + i, 32, 33)));
  const tokensAfter = (act: () => void) => {
    const before = recordsOf(admin);
    act();
    world.runFor(2_100);
    return recordsOf(admin) - before;
  };
  const unmoved = hostilePart + crowdedRecords;
  const ask = (offset: number, prefixLength: number) =>
    send({ kind: "space-request", number: 1, address: range.address + offset, prefixLength });
  // The claimant with the higher key yields.
  expect(world.keyOf(admin) > world.keyOf(honest)).toBe(true);
  const dispute = [admin, honest].map((to) => transfer(hostile, to, unmoved + 1, 32, 32));
  expect({
    smallTransfer: tokensAfter(() => deliver([transfer(hostile, honest, unmoved, 32, 32)])),
    smallRequest: tokensAfter(() => ask(adminsPart + 9, 32)),
    smallDispute: tokensAfter(() => deliver(dispute)),
    largeTransfer: tokensAfter(() => deliver([transfer(honest, admin, honestPart, 25, 32)])),
    largeRequest: tokensAfter(() => ask(adminsPart, 14)),
  }).toEqual({ smallTransfer: 0, smallRequest: 0, smallDispute: 0, largeTransfer: 1, largeRequest: 1 });
}, 180_000);
