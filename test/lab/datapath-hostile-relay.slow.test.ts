/** A neighbour without our code against a real datapath process: as its relay, and as a sender that uses it as a relay. */
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  directPieces,
  headerBytes,
  opened,
  SocketIn,
  StrangePeer,
  typeData,
  typeHeartbeat,
  udpFrame,
} from "./datapath-raw-peer.ts";
import {
  joinSession,
  keyOf,
  type SessionPair,
  sessionEntry,
  sessionPair,
  setPeer,
  sleep,
  Testbed,
  until,
} from "./datapath-testbed.ts";

const relayId = 9;
const peerId = 3;
const strangerId = 4;
const hopRelayBytes = 12;
const port = 7000;

const testbed = new Testbed("hostile", 2);
const h1 = testbed.host(1);
// An honest one. The relay sits in its namespace, and speaks for the peer, too.
const h2 = testbed.host(2);
const [toRelay, toPeer] = [sessionPair("nacl"), sessionPair("nacl")];
let relay: StrangePeer;
let peer: StrangePeer;

beforeAll(async () => {
  await testbed.open();
  const socket = new SocketIn(h2.namespace, port);
  await socket.ready();
  relay = new StrangePeer(socket, toRelay, h1.underlay);
  peer = new StrangePeer(socket, toPeer, h1.underlay);
  h1.send({ kind: "configure", shortId: 1, requireSealed: true });
  const unusedEndpoint = { host: "10.99.0.99", port };
  const set = [
    { shortId: relayId, key: keyOf(relayId), name: "relay", endpoint: { host: h2.underlay, port }, hops: [relayId] },
    { shortId: peerId, key: keyOf(peerId), name: "peer", endpoint: unusedEndpoint, hops: [peerId, relayId] },
    { shortId: strangerId, key: keyOf(strangerId), name: "stranger", endpoint: unusedEndpoint, hops: [strangerId] },
  ];
  h1.send({ kind: "peers", set, remove: [] });
  h2.send({ kind: "configure", shortId: 2, requireSealed: true });
  setPeer(h1, h2);
  setPeer(h2, h1);
  joinSession(h1, h2, "nacl");
  const entryOf = (pair: SessionPair, id: number) => sessionEntry(pair, 0, id);
  h1.send({ kind: "sessions", set: [entryOf(toRelay, relayId), entryOf(toPeer, peerId)], remove: [] });
});
afterAll(() => {
  relay?.socket.close();
  testbed.close();
});

function echoOf(request: Uint8Array): Buffer {
  const echo = Buffer.from(request.subarray(0, 16));
  echo[0] = 2;
  return echo;
}

test("an answer that came by the relay does not make the direct path look alive when it is sent without its wrapping", async () => {
  let answered = 0;
  const forPeer = await until("a request for the peer", () => {
    const heard = relay.heard();
    const requests = heard.filter(({ type }) => type === typeHeartbeat);
    for (const { content } of requests.slice(answered)) relay.send(relay.datagram(typeHeartbeat, echoOf(content)));
    answered = requests.length;
    return heard
      .filter(({ type }) => type === typeData)
      .map(({ content }) => content.subarray(hopRelayBytes))
      .find((inner) => inner[1] === typeHeartbeat);
  });
  const content = opened(forPeer, toPeer.keys[0]) as Uint8Array;
  expect(forPeer).toHaveLength(headerBytes + content.length + 16);
  peer.send(peer.datagram(typeHeartbeat, echoOf(content)));
  await until("the peer's session to be used", () =>
    h1.messages.some((one) => one.kind === "session-confirmed" && one.localIndex === toPeer.indexes[0]),
  );
  const { peers } = await h1.counters();
  const echoMs = (id: number) => peers.find((one) => one.peer === id)?.echoMs;
  expect(echoMs(relayId)).toBeGreaterThanOrEqual(0);
  expect(echoMs(peerId)).toBe(-1);
});

/** Hands over a datagram of `bytes` with an inner one of `type`. */
function handOver(destination: number, type: number, bytes: number): void {
  const content = Buffer.alloc(bytes);
  content.writeUInt16BE(0x0210);
  content.writeUInt32BE(relayId, 4);
  content.writeUInt32BE(destination, 8);
  content[hopRelayBytes] = 1;
  content[hopRelayBytes + 1] = type;
  relay.send(relay.datagram(typeData, content));
}

test("heartbeats that are passed on do not count as relaying, as long as they are few", async () => {
  const relayedFor = async () => (await h1.counters()).peers.find((one) => one.peer === relayId)?.relayedFor;
  await arrived(11, () => {
    for (let i = 0; i < 10; i++) handOver(h2.number, typeHeartbeat, 60);
    handOver(h2.number, typeData, 61);
  });
  expect(await relayedFor()).toBe(61);
  const began = performance.now();
  await arrived(500, () => {
    for (let i = 0; i < 500; i++) handOver(h2.number, typeHeartbeat, 60);
  });
  // 50 at once and 50 a second are free.
  const free = 50 + (50 * (performance.now() - began)) / 1_000;
  expect(await relayedFor()).toBeGreaterThanOrEqual(61 + (500 - free) * 60);
});

/** Sends, and waits until the process has read so many more datagrams. */
async function arrived(datagrams: number, send: () => void): Promise<void> {
  const total = async () => (await h1.counters())["datagramsIn"] ?? 0;
  const before = await total();
  send();
  const deadline = performance.now() + 10_000;
  while ((await total()) < before + datagrams)
    expect(performance.now(), "datagrams are missing").toBeLessThan(deadline);
}

test("a frame of another network is never delivered, and its flood is passed on", async () => {
  h1.send({ kind: "floods", set: [{ source: relayId, hops: [h2.number] }], remove: [] });
  h2.send({
    kind: "peers",
    set: [{ shortId: relayId, key: keyOf(relayId), name: "relay", hops: [h1.number] }],
    remove: [],
  });
  await Promise.all([h1.counters(), h2.counters()]);
  const sendIn = (network: number, mac: string) => {
    const frame = udpFrame(mac, "ff:ff:ff:ff:ff:ff", h1.overlay, port, Buffer.alloc(20));
    const [direct] = directPieces(frame, network, 1_000) as [Buffer];
    direct.writeUInt16BE(network, 2);
    const flood = Buffer.alloc(16);
    flood.writeUInt16BE(0x0310);
    flood.writeUInt16BE(network, 2);
    flood.writeUInt32BE(relayId, 4);
    flood.writeUInt32BE(100 - network, 12);
    relay.send(relay.datagram(typeData, direct));
    relay.send(relay.datagram(typeData, Buffer.concat([flood, direct.subarray(4)])));
  };
  const [other, usual] = ["02:00:00:00:07:09", "02:00:00:00:00:09"];
  sendIn(7, other);
  sendIn(0, usual);
  for (const host of [h1, h2]) {
    const delivered = (mac: string) => host.messages.some((one) => one.kind === "mac" && one.mac === mac);
    await until("the frame of network 0", () => delivered(usual));
    expect(delivered(other)).toBe(false);
  }
  expect([(await h1.counters())["dropOtherNetwork"], (await h2.counters())["dropOtherNetwork"]]).toEqual([2, 1]);
});

test("a host that relays nothing does not request sessions for other hosts", async () => {
  const isWanted = () => h1.messages.some((one) => one.kind === "session-wanted" && one.peer === strangerId);
  h1.send({ kind: "configure", shortId: 1, requireSealed: true, relayKbits: 0 });
  await h1.counters();
  handOver(strangerId, typeData, 100);
  await until("the drop", () =>
    h1.messages.some((one) => one.kind === "counters" && (one.totals["dropRelayOff"] ?? 0) > 0),
  );
  expect(isWanted()).toBe(false);
  h1.send({ kind: "configure", shortId: 1, requireSealed: true });
  await h1.counters();
  handOver(strangerId, typeData, 100);
  await until("the session to be wanted", isWanted);
});

test("hole punches pass whatever a host relays, and are too few to transport data", async () => {
  const dropped = async () => (await h1.counters())["dropRelayOff"] ?? 0;
  h1.send({ kind: "configure", shortId: 1, requireSealed: true, relayKbits: 0 });
  const before = await dropped();
  for (let i = 0; i < 40; i++) handOver(h2.number, typeHeartbeat, 300);
  handOver(h2.number, typeHeartbeat, 400);
  await until("the one that is too long for a hole punch", () =>
    h1.messages.some((one) => one.kind === "counters" && (one.totals["dropRelayOff"] ?? 0) > before),
  );
  expect(await dropped()).toBe(before + 1);
  for (let i = 0; i < 500; i++) handOver(h2.number, typeHeartbeat, 300);
  await sleep(1_000);
  expect(await dropped()).toBeGreaterThan(before + 400);
});
