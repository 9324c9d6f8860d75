/** A hostile neighbour without our code against a real datapath process: the frames that no honest process would send. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { PeerEntry } from "../../datapath/process-messages.ts";
import { directPieces, SocketIn, StrangePeer, typeData, udpFrame } from "./datapath-raw-peer.ts";
import { keyOf, sessionEntry, sessionPair, Testbed, until } from "./datapath-testbed.ts";

const [hostile, linked, distant] = [9, 3, 4];
const port = 7000;
const broadcast = "ff:ff:ff:ff:ff:ff";
/** `udpFrame` sends from 10.32.0.9. */
const source = 0x0a200009;

const testbed = new Testbed("ownership", 2);
const h1 = testbed.host(1);
const pair = sessionPair("nacl");
let neighbour: StrangePeer;
let frames = 0;

const entryOf = (id: number): PeerEntry => ({ shortId: id, key: keyOf(id), name: `peer${id}`, hops: [hostile] });

beforeAll(async () => {
  await testbed.open();
  const socket = new SocketIn(testbed.host(2).namespace, port);
  await socket.ready();
  neighbour = new StrangePeer(socket, pair, h1.underlay);
  h1.send({ kind: "configure", shortId: 1, requireSealed: true });
  h1.send({ kind: "peers", set: [hostile, linked, distant].map(entryOf), remove: [] });
  h1.send({ kind: "floods", set: [{ source: 1, hops: [hostile, linked] }], remove: [] });
  h1.send({ kind: "sessions", set: [sessionEntry(pair, 0, hostile)], remove: [] });
});
afterAll(() => {
  neighbour?.socket.close();
  testbed.close();
});

async function giveSourceTo(owner: number): Promise<void> {
  const mesh = { first: 0x0a200000, size: 2 ** 20, ipv6Prefix: `fd${"00".repeat(11)}`, macPrefix: "0257" };
  h1.send({
    kind: "ownership",
    ...mesh,
    self: keyOf(1),
    hosts: [keyOf(owner)],
    blocks: [[source, source, 0]],
    routed: [],
    behindRoutes: [],
    permitted: [],
    clients: [],
  });
  await h1.counters();
}

/** Sends a frame from a new MAC. Returns a function that checks whether the process has delivered it. */
function send(toMac: string, to: string, wrap: (direct: Buffer) => Buffer = (direct) => direct) {
  const mac = `02:00:00:00:09:${(++frames).toString(16).padStart(2, "0")}`;
  const [direct] = directPieces(udpFrame(mac, toMac, to, port, Buffer.alloc(20)), frames, 1_000) as [Buffer];
  neighbour.send(neighbour.datagram(typeData, wrap(direct)));
  return () => h1.messages.some((one) => one.kind === "mac" && one.mac === mac);
}

const asFloodOf = (named: number) => (direct: Buffer) => {
  const flood = Buffer.alloc(16);
  flood.writeUInt16BE(0x0310);
  flood.writeUInt32BE(named, 4);
  flood.writeUInt32BE(frames, 12);
  return Buffer.concat([flood, direct.subarray(4)]);
};

/** Waits until the process has counted so many more drops, and fails if it counts none. */
async function dropped(counter: string, count: number, act: () => void): Promise<void> {
  const before = (await h1.counters())[counter] ?? 0;
  act();
  await until(`${count} more of ${counter}`, () =>
    h1.messages.some((one) => one.kind === "counters" && one.totals[counter] === before + count),
  );
}

test("a flood in the name of a distant host carries its broadcasts, and no unicast", async () => {
  await giveSourceTo(distant);
  await dropped("dropForged", 2, () => {
    send("02:00:00:00:00:01", h1.overlay, asFloodOf(distant));
    send(broadcast, h1.overlay, asFloodOf(distant));
  });
  await until("the broadcast", send(broadcast, "255.255.255.255", asFloodOf(distant)));
});

test("a flood in the name of a linked neighbour must come from that neighbour", async () => {
  await giveSourceTo(linked);
  await dropped("dropForged", 1, () => send(broadcast, "255.255.255.255", asFloodOf(linked)));
});

test("a neighbour cannot put a fragment into another host's flood", async () => {
  const own = sessionPair("nacl");
  h1.send({ kind: "sessions", set: [sessionEntry(own, 0, linked)], remove: [] });
  await giveSourceTo(linked);
  const honest = new StrangePeer(neighbour.socket, own, h1.underlay);
  const frame = udpFrame("02:00:00:00:09:ff", "02:00:00:00:00:01", h1.overlay, port, Buffer.alloc(1_500));
  const [first, last] = directPieces(frame, 98, 1_000) as [Buffer, Buffer];
  await dropped("dropMalformed", 1, () => {
    for (const [sender, piece] of [
      [neighbour, first],
      [honest, last],
    ] as const) {
      frames++;
      sender.send(sender.datagram(typeData, asFloodOf(linked)(piece)));
    }
  });
  expect(h1.messages.filter((one) => one.kind === "mac" && one.mac === "02:00:00:00:09:ff")).toEqual([]);
});

test("a super-frame with a missing fragment is checked too", async () => {
  await giveSourceTo(linked);
  const pieces = directPieces(
    udpFrame("02:00:00:00:09:00", "02:00:00:00:00:01", h1.overlay, port, Buffer.alloc(3_000)),
    99,
    1_000,
  );
  // UDP in segments of 100 bytes, whose checksums are not calculated yet.
  pieces[0]?.set([1, 3, 0, 100], 12);
  await dropped("dropForged", 1, () => neighbour.send(neighbour.datagram(typeData, pieces[0] as Buffer)));
});

test("a frame that arrives before the record of its address waits for it, and for a second at most", async () => {
  await giveSourceTo(linked);
  await dropped("dropForged", 1, () => send("02:00:00:00:00:01", h1.overlay));
  expect((await h1.counters()).peers.find(({ peer }) => peer === hostile)?.forgedAddress).toBe(source);

  const { datagramsIn = 0 } = await h1.counters();
  const isDelivered = send("02:00:00:00:00:01", h1.overlay);
  while (((await h1.counters())["datagramsIn"] ?? 0) === datagramsIn);
  expect(isDelivered()).toBe(false);
  await giveSourceTo(hostile);
  expect(isDelivered()).toBe(true);
});

test("a confined host neither sends nor forwards frames of other networks", async () => {
  await giveSourceTo(distant);
  h1.send({ kind: "peers", set: [{ ...entryOf(hostile), networks: [7] }], remove: [] });
  await dropped("dropConfined", 2, () => {
    send("02:00:00:00:00:01", h1.overlay);
    send(broadcast, "255.255.255.255", asFloodOf(distant));
  });
});

test("a confined host that publishes ports brings its clients' packets into the mesh, and none through a route", async () => {
  // With this range, `source` is outside the mesh.
  const [first, inside, outside] = [0x0a300000, "10.48.0.1", "10.32.0.10"];
  const mesh = { first, size: 256, ipv6Prefix: `fd${"00".repeat(11)}`, macPrefix: "0257", self: keyOf(1) };
  const table = { ...mesh, hosts: [keyOf(hostile), keyOf(1)], blocks: [[first, first + 255, 1]], routed: [] };
  const allow = async (clients: number[][]) => {
    h1.send({ kind: "ownership", ...table, behindRoutes: [[source, source + 1]], permitted: [], clients });
    await h1.counters();
  };
  h1.send({ kind: "peers", set: [{ ...entryOf(hostile), networks: [0] }], remove: [] });
  await allow([[source, source + 1, 1]]);
  await dropped("dropConfined", 1, () => send("02:00:00:00:00:01", inside));
  await allow([[source, source + 1, 0]]);
  await until("the client's packet", send("02:00:00:00:00:01", inside));
  await dropped("dropConfined", 2, () => {
    send("02:00:00:00:00:01", outside);
    send("02:00:00:00:00:01", "192.168.9.9");
  });
});

test("a host that takes over a short id does not get the sessions of the one before", async () => {
  h1.send({ kind: "peers", set: [{ ...entryOf(hostile), key: keyOf(77) }], remove: [] });
  await dropped("dropUnknownSession", 1, () => send("02:00:00:00:00:01", h1.overlay));
});
