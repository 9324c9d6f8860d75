/** A real datapath process against peers and strangers that are not our code: agreement on the wire, and what no honest host sends. */

import { randomBytes, randomInt } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import type { OwnershipMessage } from "../../../datapath/ownership-table.ts";
import { stopProcess } from "../../../datapath/process-client.ts";
import type { PeerEntry } from "../../../datapath/process-messages.ts";
import { encodeBatch } from "../../../datapath/process-stream.ts";
import type { DataSuite } from "../../../datapath/suite.ts";
import {
  addStrangePeer,
  directPieces,
  header,
  headerBytes,
  heartbeatRequest,
  opened,
  SocketIn,
  StrangePeer,
  typeData,
  typeHeartbeat,
  udpFrame,
} from "../support/datapath/datapath-raw-peer.ts";
import {
  joinAll,
  keyOf,
  sessionEntry,
  sessionPair,
  setPeer,
  sh,
  sleevePort,
  testbed,
  until,
} from "../support/datapath/datapath-testbed.ts";
import { isFull } from "../support/steps.ts";

const port = 7000;

describe.each<DataSuite>(["nacl", "none"])("a peer of another implementation, suite %s", (suite) => {
  // The second host's own process gets no tables; the peer uses its namespace.
  const { h1, h2 } = testbed(2);
  const pair = sessionPair(suite);
  const strangerMac = "02:00:00:00:00:09";
  const containerMac = "02:00:00:00:00:01";
  const sinkPort = 4001;
  let peer: StrangePeer;
  let sink: SocketIn;

  beforeAll(async () => {
    sink = await new SocketIn(h1.container, sinkPort).ready();
    h1.send({ kind: "configure", shortId: 1, requireSealed: suite !== "none" });
    peer = await addStrangePeer(h1, h2, 9, pair);
  });

  const frame = (payload: Uint8Array) => udpFrame(strangerMac, containerMac, h1.overlay, sinkPort, payload);
  const arrivals = (payload: Uint8Array) => sink.received.filter(({ bytes }) => Buffer.compare(bytes, payload) === 0);

  test("seals heartbeats as secretbox does, and echoes ours with the length that it saw", async () => {
    await until("a heartbeat that tweetnacl opens", () => peer.heard().some(({ type }) => type === typeHeartbeat));
    const datagram = peer.datagram(typeHeartbeat, heartbeatRequest(77, 123_456, 100));
    peer.send(datagram);
    const echo = await until("the echo", () => peer.heard().find(({ content }) => content[0] === 2));
    const view = Buffer.from(echo.content);
    expect([view.readUInt16BE(2), view.readUInt32BE(4), Number(view.readBigUInt64BE(8))]).toEqual([
      datagram.length,
      77,
      123_456,
    ]);
    expect(h1.messages).toContainEqual({ kind: "session-confirmed", localIndex: pair.indexes[0] });
  });

  test.runIf(suite === "nacl")("limits the probes of all pairs together", async () => {
    const indexes = 4_000;
    h1.send({ kind: "probe-indexes", indexes: Array.from({ length: indexes }, (_, at) => at + 1) });
    await h1.counters();
    // Each index stays within its own limit.
    sh(`ip netns exec ${h2.namespace} python3 -c 'import socket, struct
s = socket.socket(type=socket.SOCK_DGRAM)
for n in range(${9 * indexes}): s.sendto(struct.pack("!4BI36x", 1, 3, 1, 0, 1 + n % ${indexes}), ("${h1.underlay}", 6783))'`);
    expect((await h1.countersAbove("dropProbeLimited"))["probesIn"]).toBeGreaterThanOrEqual(1_000);
  });

  test("puts pieces together in any order, and delivers a frame once", async () => {
    const payload = randomBytes(1200);
    const pieces = directPieces(frame(payload), 5000, 300).map((piece) => peer.datagram(typeData, piece));
    expect(pieces.length).toBe(5);
    for (const index of [4, 1, 3, 0, 2]) peer.send(pieces[index]!);
    await until("the frame", () => arrivals(payload).length > 0);
    expect(h1.messages).toContainEqual({ kind: "mac", mac: strangerMac, peer: 9 });
  });

  test("forgets a frame whose pieces do not all come", async () => {
    const before = await h1.counters();
    const pieces = directPieces(frame(randomBytes(1200)), 5001, 300).map((piece) => peer.datagram(typeData, piece));
    for (const piece of pieces.slice(1)) peer.send(piece);
    const after = await h1.countersAbove("dropReassemblyTimeout", before["dropReassemblyTimeout"]);
    expect(after["dropReassemblyTimeout"]! - before["dropReassemblyTimeout"]!).toBe(1);
  });

  test.runIf(suite === "nacl")("drops and counts what is replayed, corrupted, unsealed or of no session", async () => {
    const before = await h1.counters();
    const payload = randomBytes(100);
    const datagram = peer.datagram(typeData, directPieces(frame(payload), 5002, 1000)[0]!);
    for (let i = 0; i < 4; i++) peer.send(datagram);
    const corrupt = peer.datagram(typeData, directPieces(frame(randomBytes(100)), 5003, 1000)[0]!);
    for (let at = 0; at < corrupt.length; at++) {
      if (at >= 4 && at < 8) continue; // Another session.
      const bytes = Buffer.from(corrupt);
      bytes[at]! ^= 0x10;
      peer.send(bytes);
    }
    peer.send(Buffer.concat([header(typeData, randomInt(2 ** 32 - 1), 900), randomBytes(60)]));
    peer.send(randomBytes(10));
    await until("the frame", () => arrivals(payload).length > 0);
    const after = await h1.countersAbove("dropMalformed", before["dropMalformed"]);
    const grown = (name: string) => after[name]! - before[name]!;
    expect(arrivals(payload).length).toBe(1);
    expect(grown("dropReplayed")).toBe(3);
    expect(grown("dropVersion")).toBe(2);
    expect(grown("dropBadTag")).toBe(corrupt.length - 6);
    expect(grown("dropUnknownSession")).toBe(1);
    expect(grown("dropMalformed")).toBe(1);
  });

  test("drops unsealed frames when sealing is required, and from addresses that are not the peer's", async () => {
    const plain = sessionPair("none");
    h1.send({ kind: "sessions", set: [sessionEntry(plain, 0, 9, false)], remove: [] });
    const before = await h1.counters();
    const piece = directPieces(frame(randomBytes(50)), 6000, 1000)[0]!;
    const other = new SocketIn(h2.namespace, 7001);
    await other.ready();
    other.send(h1.underlay, 6783, Buffer.concat([header(typeData, plain.indexes[0], 1), piece]));
    const counter = suite === "nacl" ? "dropUnsealed" : "dropWrongAddress";
    const after = await h1.countersAbove(counter, before[counter]);
    other.close();
    expect(after[counter]! - before[counter]!).toBe(1);
    h1.send({ kind: "sessions", set: [], remove: [plain.indexes[0]] });
  });

  test("lives through random datagrams, and through random contents of a peer that holds the keys", async () => {
    const residentKib = () => Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${h1.pid()}/status`, "utf8"))?.[1]);
    const before = residentKib();
    for (let i = 0; i < 6_000; i++) {
      const size = i % 3 === 0 ? randomInt(1, 60) : randomInt(1, 1_400);
      const bytes = randomBytes(size);
      if (i % 3 === 0) {
        peer.send(bytes);
        continue;
      }
      // Looks right for as long as possible: known kinds, small numbers, a fitting first piece.
      bytes[0] = randomInt(0, 5);
      if (size > 12 && i % 2 === 0) {
        bytes[8] = randomInt(0, 4);
        bytes[9] = randomInt(0, 4);
        bytes.writeUInt16BE(size - 12, 10);
      }
      if (size > 30 && i % 4 === 0) Buffer.from([i & 1, i % 4, 0, randomInt(0, 64)]).copy(bytes, 12);
      if (size > 60 && i % 5 === 0) Buffer.from("0800450000", "hex").copy(bytes, 28);
      peer.send(peer.datagram(randomInt(1, 3), bytes));
      if (i % 500 === 0) await sleep(20);
    }
    const payload = randomBytes(64);
    await sleep(1_500);
    peer.send(peer.datagram(typeData, directPieces(frame(payload), 99, 1000)[0]!));
    await until("a frame after all that", () => arrivals(payload).length === 1);
    expect(residentKib() - before).toBeLessThan(16 * 1024);
  });

  test("takes no send key twice, so that no nonce is repeated", async () => {
    const other = sessionPair(suite);
    const before = await h1.counters();
    const set = [sessionEntry(other, 0, 9, false)];
    h1.send({ kind: "sessions", set, remove: [] });
    h1.send({ kind: "sessions", set, remove: [] });
    const told = await h1.counters();
    h1.send({ kind: "sessions", set: [], remove: [other.indexes[0]] });
    h1.send({ kind: "sessions", set, remove: [] });
    const after = await h1.counters();
    expect(told["sessionsRefused"]! - before["sessionsRefused"]!).toBe(0);
    expect(after["sessionsRefused"]! - told["sessionsRefused"]!).toBe(1);
    const state = h1.messages.findLast((message) => message.kind === "state");
    expect(state?.sessions.map(({ localIndex }) => localIndex)).toEqual([pair.indexes[0]]);
  });

  test("reports a peer's sessions oldest first, so that the next router knows which may go", async () => {
    const set = Array.from({ length: 6 }, () => sessionEntry(sessionPair(suite), 0, 9, false));
    const added = set.map(({ localIndex }) => localIndex);
    h1.send({ kind: "sessions", set, remove: [] });
    await h1.counters();
    const state = h1.messages.findLast((message) => message.kind === "state");
    h1.send({ kind: "sessions", set: [], remove: added });
    expect(state?.sessions.map(({ localIndex }) => localIndex)).toEqual([pair.indexes[0], ...added]);
  });

  test("keeps its router when another host's datagrams are none", async () => {
    const { client } = h1;
    h1.send({ kind: "tcp-fallback", peer: 9, datagrams: new Uint8Array() });
    await h1.counters();
    expect(h1.client).toBe(client);
  });

  test("refuses what a router must not say, and keeps running", async () => {
    const pid = h1.pid();
    h1.send({ kind: "peers", set: [{ shortId: -1 } as never], remove: [] });
    await until("the connection to be closed", () => h1.client === undefined);
    await h1.connect();
    h1.messages.length = 0;
    await until("the state", () => h1.messages.some(({ kind }) => kind === "state"));
    expect(h1.pid()).toBe(pid);
  });
});

describe("a hostile neighbour", () => {
  const { h1, h2 } = testbed(2);
  const [hostile, linked, distant] = [9, 3, 4];
  const broadcast = "ff:ff:ff:ff:ff:ff";
  /** `udpFrame` sends from 10.32.0.9. */
  const source = 0x0a200009;
  const pair = sessionPair("nacl");
  let neighbour: StrangePeer;
  let frames = 0;

  const entryOf = (id: number): PeerEntry => ({ shortId: id, key: keyOf(id), name: `peer${id}`, hops: [hostile] });

  beforeAll(async () => {
    h1.send({ kind: "configure", shortId: 1, requireSealed: true });
    neighbour = await addStrangePeer(h1, h2, hostile, pair);
    h1.send({ kind: "peers", set: [hostile, linked, distant].map(entryOf), remove: [] });
    h1.send({ kind: "floods", set: [{ source: 1, hops: [hostile, linked] }], remove: [] });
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
    // Each neighbour has its own reassembly, so both halves stay incomplete.
    await dropped("dropReassemblyTimeout", 2, () => {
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
    await allow([[source, source + 1, 1, 0]]);
    await dropped("dropConfined", 1, () => send("02:00:00:00:00:01", inside));
    await allow([[source, source + 1, 0, 0]]);
    await until("the client's packet", send("02:00:00:00:00:01", inside));
    await dropped("dropConfined", 2, () => {
      send("02:00:00:00:00:01", outside);
      send("02:00:00:00:00:01", "192.168.9.9");
    });
  });

  /** Sends a frame in each of the forms that have their own way through the process. Returns their MACs. */
  async function sendInAllForms(fromMac?: string): Promise<readonly string[]> {
    const forms: [stride: number, (pieces: Buffer[]) => Buffer[]][] = [
      [1_300, (whole) => whole],
      [500, (run) => run],
      [500, (pieces) => pieces.toReversed()],
      // The first part of UDP in segments of 100 bytes, whose checksums are not calculated yet.
      [500, (pieces) => pieces.slice(0, 1).map((first) => first.fill(Buffer.of(1, 3, 0, 100), 12, 16))],
    ];
    // Pieces are a run only if the process reads them at once.
    process.kill(h1.pid(), "SIGSTOP");
    const macs = forms.map(([stride, arrange]) => {
      const mac = `02:00:00:00:09:${(++frames).toString(16).padStart(2, "0")}`;
      const frame = udpFrame(fromMac ?? mac, "02:00:00:00:00:01", "10.48.0.1", port, Buffer.alloc(1_200));
      for (const piece of arrange(directPieces(frame, frames, stride)))
        neighbour.send(neighbour.datagram(typeData, piece));
      return mac;
    });
    const { socket } = neighbour;
    socket.received.length = 0;
    socket.send(h2.underlay, port, Buffer.alloc(8));
    await until("the end of the datagrams", () => socket.received.some((one) => one.port === port));
    process.kill(h1.pid(), "SIGCONT");
    return macs;
  }

  const [target, bridgeMac] = [0x0a300001, "02:00:00:00:00:03"];
  const just = (address: number, ...hosts: number[]) => [[address, address, ...hosts]];
  const beside = (address: number, ...hosts: number[]) => [
    ...just(address - 1, ...hosts),
    ...just(address + 1, ...hosts),
  ];
  const inMesh = { first: 0x0a200000, size: 2 ** 21 };
  const closed = { behindRoutes: just(source) };

  test.each<[string, boolean, Partial<OwnershipMessage>, string?]>([
    ["from its block", true, { ...inMesh, blocks: just(source, 0) }],
    ["from beside its blocks", false, { ...inMesh, blocks: beside(source, 0) }],
    ["from the MAC of another host's container", false, { ...inMesh, blocks: just(source, 0) }, "02:57:0a:20:00:0a"],
    ["from the MAC of another host's bridge", false, { ...inMesh, blocks: just(source, 0) }, bridgeMac],
    ["from its subnet", true, { ...inMesh, routed: just(source, 0) }],
    ["from beside its subnets", false, { ...inMesh, routed: [...beside(source, 0), ...just(source, 1)] }],
    ["from beside routes", true, { behindRoutes: beside(source) }],
    ["from a route that it may use", true, { ...closed, permitted: just(source, 0) }],
    [
      "from beside the routes that it may use",
      false,
      { ...closed, permitted: [...beside(source, 0), ...just(source, 1)] },
    ],
    ["from its client", true, { ...closed, clients: just(source, 0, 0) }],
    [
      "from beside its clients",
      false,
      { ...closed, clients: [...beside(source, 0, 0), ...just(source, 1, 0), ...just(source, 0, 1)] },
    ],
    ["to a route that it may not use", false, { first: 0x0a400000, behindRoutes: just(target) }],
  ])("a confined host's frame %s passes in all forms, or in none: %s", async (_, passes, rows, fromMac) => {
    const mesh = {
      first: 0x0a300000,
      size: 256,
      ipv6Prefix: `fd${"00".repeat(11)}`,
      macPrefix: "0257",
      self: keyOf(1),
    };
    const none = { blocks: [], routed: [], behindRoutes: [], permitted: [], clients: [] };
    h1.send({
      kind: "peers",
      set: [
        { ...entryOf(hostile), networks: [0] },
        { ...entryOf(linked), name: bridgeMac },
      ],
      remove: [],
    });
    h1.send({ kind: "ownership", ...mesh, hosts: [keyOf(hostile), keyOf(linked)], ...none, ...rows });
    const drops = () => h1.counters().then(({ dropForged = 0, dropConfined = 0 }) => dropForged + dropConfined);
    const before = await drops();
    const macs = await sendInAllForms(fromMac);
    const isDelivered = (mac: string) => h1.messages.some((one) => one.kind === "mac" && one.mac === mac);
    await until("all frames", async () => (await drops()) - before + macs.filter(isDelivered).length >= macs.length);
    expect(macs.map(isDelivered)).toEqual(macs.map(() => passes));
  });

  test("a host that takes over a short id does not get the sessions of the one before", async () => {
    h1.send({ kind: "peers", set: [{ ...entryOf(hostile), key: keyOf(77) }], remove: [] });
    await dropped("dropUnknownSession", 1, () => send("02:00:00:00:00:01", h1.overlay));
  });
});

describe("a hostile relay", () => {
  // h2 is honest. The relay sits in its namespace, and speaks for the peer, too.
  const { hosts, h1, h2 } = testbed(2);
  const [relayId, peerId, strangerId] = [9, 3, 4];
  const hopRelayBytes = 12;
  const [toRelay, toPeer] = [sessionPair("nacl"), sessionPair("nacl")];
  let relay: StrangePeer;
  let peer: StrangePeer;

  beforeAll(async () => {
    joinAll(hosts, "nacl");
    relay = await addStrangePeer(h1, h2, relayId, toRelay);
    peer = new StrangePeer(relay.socket, toPeer, h1.underlay);
    const unusedEndpoint = { host: "10.99.0.99", port };
    const set = [
      { shortId: peerId, key: keyOf(peerId), name: "peer", endpoint: unusedEndpoint, hops: [peerId, relayId] },
      { shortId: strangerId, key: keyOf(strangerId), name: "stranger", endpoint: unusedEndpoint, hops: [strangerId] },
    ];
    h1.send({ kind: "peers", set, remove: [] });
    h1.send({ kind: "sessions", set: [sessionEntry(toPeer, 0, peerId)], remove: [] });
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
    for (let i = 0; i < 10; i++) handOver(h2.number, typeHeartbeat, 60);
    handOver(h2.number, typeData, 61);
    expect(await until("the frame", relayedFor)).toBe(61);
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
    await h1.countersAbove("dropRelayOff", before + 400);
  });
});

describe("a datagram that comes from elsewhere", () => {
  const { h1, h2 } = testbed(2);
  const pair = sessionPair("nacl");
  let home: SocketIn;
  let elsewhere: SocketIn;

  beforeAll(async () => {
    h1.send({ kind: "configure", shortId: 1, requireSealed: true });
    home = (await addStrangePeer(h1, h2, 9, pair)).socket;
    elsewhere = await new SocketIn(h2.namespace, 7001).ready();
  });

  /** Returns a function that answers the datagrams that arrived since its last call. */
  function answering(socket: SocketIn, peer: StrangePeer) {
    const responder = new StrangePeer(socket, pair, h1.underlay);
    let seen = 0;
    return () => {
      const heard = responder.heard();
      for (const { type, content } of heard.slice(seen)) {
        if (type !== typeHeartbeat || (content[0] !== 1 && content[0] !== 6)) continue;
        const echo = Buffer.alloc(16);
        Buffer.from(content).copy(echo, 0, 0, 16);
        if (content[0] === 1) {
          echo[0] = 2;
          echo.writeUInt16BE(48, 2);
        } else {
          // A measurement's echo: all requests have arrived, and this one now.
          echo.set([7, 0xff]);
          echo.writeUInt32BE(Math.round(1_000 * performance.now()) % 2 ** 32, 12);
        }
        socket.send(h1.underlay, sleevePort, peer.datagram(typeHeartbeat, echo));
      }
      seen = heard.length;
    };
  }

  const endpoint = async () => (await h1.counters()).peers.find(({ peer }) => peer === 9)?.endpoint;

  async function run(ms: number, ...answers: readonly (() => void)[]): Promise<void> {
    for (const end = performance.now() + ms; performance.now() < end; await sleep(20)) for (const one of answers) one();
  }

  /** Repeats the actions until the process sends to this port. */
  const settlesAt = (wanted: number, ...actions: readonly (() => void)[]) =>
    until(`port ${wanted}`, async () => {
      for (const action of actions) action();
      return (await endpoint())?.port === wanted;
    });

  const isAlive = () => {
    const last = h1.messages.findLast((message) => message.kind === "path" && message.peer === 9);
    return last?.kind === "path" && last.alive;
  };

  test("diverts nothing unless its address answers and the peer's no longer does", async () => {
    const peer = new StrangePeer(home, pair, h1.underlay);
    const answerHome = answering(home, peer);
    const answerElsewhere = answering(elsewhere, peer);
    await run(1_000, answerHome);
    // An attacker replays it, and the copy arrives before the original.
    const raced = () => elsewhere.send(h1.underlay, sleevePort, peer.datagram(typeHeartbeat, heartbeatRequest(1, 1)));
    raced();
    await run(1_500, answerHome);
    expect(elsewhere.received.length).toBeGreaterThan(0);
    expect(await endpoint()).toBeUndefined();
    // The attacker forwards the probes to the peer and back.
    raced();
    await run(2_500, answerHome, answerElsewhere);
    expect(await endpoint()).toBeUndefined();
    // The peer has moved there.
    await settlesAt(7001, raced, answerElsewhere);
    if (!isFull) return;
    // The peer also answers at the configured address, so traffic returns there.
    const deadline = performance.now() + 60_000;
    while ((await endpoint()) !== undefined) {
      expect(performance.now()).toBeLessThan(deadline);
      elsewhere.send(h1.underlay, sleevePort, peer.datagram(typeData, Buffer.of(1, 0, 0, 0)));
      await run(1_000, answerHome, answerElsewhere);
    }
  });

  test.runIf(isFull)(
    "is no worse than the router's word, which is proven as well, and does not make the last address forgotten",
    async () => {
      const answerHome = answering(home, new StrangePeer(home, pair, h1.underlay, 50_000));
      const push = (port: number) => {
        const entry = { shortId: 9, key: keyOf(9), name: "strange", endpoint: { host: h2.underlay, port }, hops: [9] };
        h1.send({ kind: "peers", set: [entry], remove: [] });
      };
      await run(1_000, answerHome);
      push(7002);
      await run(2_000, answerHome);
      expect(await endpoint()).toEqual({ host: h2.underlay, port: 7000 });
      expect(isAlive()).toBe(true);
      await until("the path to be dead", () => !isAlive());
      push(7003);
      await settlesAt(7000, answerHome);
      push(7000);
    },
  );

  test("sends little to addresses that a peer invented, or that belong to no host", async () => {
    const peer = new StrangePeer(home, pair, h1.underlay, 100_000);
    // Otherwise the host ignores hole punching.
    await until("the path to be dead", () => !isAlive());
    sh(`ip -n ${h1.namespace} route add 169.254.0.0/16 dev e0`);
    // A private address is probed only if its route has a source that the router has listed.
    sh(`ip -n ${h1.namespace} route add 10.99.0.0/16 dev e0`);
    h1.send({ kind: "underlay", mtu: 1_500, addresses: [{ address: h1.underlay, isTunnel: false }] });
    // Before the counters are read, so that the time covers every probe that they count.
    const began = performance.now();
    const before = await h1.counters();
    for (let call = 0; call < 200; call++) {
      const places = Array.from({ length: 16 }, (_, i) => {
        const noHosts = [
          [127, 0, 0, 1],
          [224, 0, 0, 1],
          [169, 254, 0, 1],
        ];
        const host = noHosts[i] ?? [10, 99, 1 + (call >> 4), 16 * (call & 15) + i];
        return Buffer.from([...new Uint8Array(10), 0xff, 0xff, ...host, 0x1a, 0x7f]);
      });
      const content = Buffer.concat([heartbeatRequest(0, 1), Buffer.from([places.length]), ...places]);
      content[1] = 1;
      const hop = Buffer.from([2, 16, 0, 0, 0, 0, 0, 9, 0, 0, 0, 1]);
      peer.send(peer.datagram(typeData, Buffer.concat([hop, peer.datagram(typeHeartbeat, content)])));
    }
    await h1.countersAbove("holePunchesIn", (before["holePunchesIn"] ?? 0) + 199);
    // For the probes that it should not send.
    await sleep(1_000);
    const after = await h1.counters();
    const grown = (name: string) => (after[name] ?? 0) - (before[name] ?? 0);
    expect(grown("holePunchesIn")).toBe(200);
    expect(grown("candidateProbesLimited")).toBeGreaterThan(0);
    expect(grown("candidateProbes")).toBeGreaterThan(60);
    expect(grown("candidateProbes")).toBeLessThanOrEqual(80 + (8 * (performance.now() - began)) / 1_000);
    expect(h1.inHost("ip neigh show nud all")).not.toMatch(/127\.0\.0\.1|224\.0\.0\.1|169\.254\.0\.1/);
  });
});

describe("the process", () => {
  const { h1 } = testbed(1);

  test("has no rights left on any thread", async () => {
    const tasks = readdirSync(`/proc/${h1.pid()}/task`);
    expect(tasks).toHaveLength(2);
    for (const task of tasks) {
      const status = readFileSync(`/proc/${h1.pid()}/task/${task}/status`, "utf8");
      const field = (name: string) => new RegExp(`^${name}:\\s+(\\S+)`, "m").exec(status)?.[1];
      expect([task, field("Uid"), field("CapEff"), field("CapPrm"), field("NoNewPrivs"), field("Seccomp")]).toEqual([
        task,
        "65527",
        "0000000000000000",
        "0000000000000000",
        "1",
        "2",
      ]);
    }
  });

  test("gets no signal from a process with the user `nobody`, as many daemons are", () => {
    const kill = `setpriv --reuid=65534 --regid=65534 --clear-groups sh -c "kill -9 ${h1.pid()}" 2>&1 || true`;
    expect(h1.inHost(kill)).toContain("not permitted");
  });

  test("cannot start, open or connect anything", () => {
    const output = h1.inHost("build/testing/confine probe");
    const { signalItself, ...others } = JSON.parse(output) as Record<string, string>;
    expect(signalItself, "abort() needs it").toBe("allowed");
    const outcomes = Object.entries(others);
    expect(outcomes.length).toBeGreaterThan(8);
    for (const [name, outcome] of outcomes) expect([name, outcome]).toEqual([name, "EPERM"]);
  });

  test("leaves a socket that another process serves", () => {
    const command = `build/weave-datapath --socket ${h1.socket} --tap wt-other`;
    expect(h1.inHost(`sh -c '${command} 2>/dev/null || echo code $?'`).trim()).toBe("code 3");
    expect(sh(`stat -c %a ${h1.socket}`).trim()).toBe("600");
  });

  test("reads messages however they are cut, past silent connections, and closes a connection that sends nonsense", async () => {
    const open = () => connect(h1.socket).on("error", () => {});
    const silent = Array.from({ length: 20 }, open);
    const query = Buffer.from('{"kind":"query"}\n');
    const batch = encodeBatch({ peer: 10, datagrams: Buffer.from("\n\0\n") });
    for (const nonsense of ["{\n", '{"kind":"other"}\n', "\0\0\0\0\0huge", "x".repeat(65 << 20)]) {
      let answers = "";
      const router = open().on("data", (chunk) => (answers += chunk.toString()));
      for (const byte of Buffer.concat([query, batch, query])) {
        router.write(Buffer.of(byte));
        await sleep(1);
      }
      router.write(Buffer.concat([batch, query, query]));
      await until("four answers", () => answers.match(/"kind":"state"/g)?.length === 4);
      router.write(nonsense);
      await until("the connection to end", () => router.closed);
    }
    for (const socket of silent) socket.destroy();
    await h1.connect();
    await h1.counters();
  });

  test("keeps its TAP as a bridge port when it is killed, and takes it again", async () => {
    process.kill(h1.pid(), "SIGKILL");
    await until("the connection to end", () => h1.client === undefined);
    expect(h1.inHost("ip -o link show weave-tap")).toContain("master weave");
    await h1.start();
    h1.messages.length = 0;
    await h1.counters();
    setPeer(h1, h1, []);
  });

  test("closes its 127 queues slowly, because a burst of announcements would end a wireguard-go on its host", async () => {
    const stoppedAt = performance.now();
    await stopProcess(h1.socket);
    expect(performance.now() - stoppedAt).toBeGreaterThan(127);
    expect(h1.inHost("ip -details link show weave-tap")).toContain("numqueues 0");
  });
});
