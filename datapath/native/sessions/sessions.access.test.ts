/** Which datagrams the packet thread takes for a peer's, and which of them it relays. */
import nacl from "tweetnacl";
import { testVariants } from "../../../base/testing/variants.ts";
import { broadcast, chosenMac, cut, ipv4, macOf } from "../../testing/frames.ts";
import {
  addressOf,
  arrive,
  configure,
  datagram,
  direct,
  endpoint,
  flood,
  floods,
  fromBridge,
  hex,
  keyOf,
  mesh,
  outcomeOf,
  ownership,
  peer,
  relay,
  type Step,
  session,
  types,
  unsealedFrom,
  wait,
  whole,
  zeros,
} from "../../testing/thread-bench.ts";

const between = (from: number, to: number, payload = zeros(8)) =>
  ipv4({
    toMac: macOf(addressOf(to)),
    fromMac: macOf(addressOf(from)),
    source: addressOf(from),
    target: addressOf(to),
    payload,
  });
const call = direct(0, whole(between(2, 1)));
const request = `01${zeros(15)}`;
const removal = (kind: "peers" | "sessions", id: number): Step => ({ kind, set: [], remove: [id] });
const none: readonly Step[] = [];

const sealed = { before: none, index: 2, key: 2, version: 1, type: types.data, content: call, bytes: 999 };

testVariants(
  "a sealed datagram is delivered",
  ({ before, index, content, bytes, ...header }: typeof sealed) =>
    outcomeOf(...mesh, ...before, arrive(cut(datagram(index, content, header), bytes))),
  sealed,
  "network 0",
  [
    ["index", 3, "dropBadTag"],
    ["index", 9, "dropUnknownSession"],
    ["key", 3, "dropBadTag"],
    ["version", 2, "dropVersion"],
    ["type", 6, "dropVersion"],
    ["bytes", 16, "dropMalformed"],
    ["bytes", 32, "dropMalformed"],
    ["bytes", 33, "dropBadTag"],
    ["content", "041000", "dropMalformed"],
    ["content", `04${call.slice(2)}`, "dropVersion"],
    ["before", [wait(59_999)], "network 0"],
    ["before", [wait(60_000)], "dropUnknownSession"],
    ["before", [wait(59_999), session(2), wait(1)], "dropUnknownSession"],
    ["before", [removal("sessions", 2)], "dropUnknownSession"],
    ["before", [removal("peers", 2)], "dropUnknownSession"],
    ["before", [peer(2)], "network 0"],
    ["before", [peer(2, { key: keyOf(9) })], "dropUnknownSession"],
    ["before", [session(2, { peer: 3, sendKey: keyOf(99), receiveKey: keyOf(98) })], "dropBadTag"],
    ["before", [configure({ shortId: 0 })], "dropNotConfigured"],
  ],
);

const compact = {
  before: none,
  index: 2,
  key: 2,
  type: types.compact,
  network: 0,
  frame: between(2, 1),
  isRelayed: false,
};

testVariants(
  "a compact datagram passes the checks of a data datagram",
  ({ before, index, frame, isRelayed, ...header }: typeof compact) => {
    const text = datagram(index, frame, header);
    return outcomeOf(...mesh, ...before, arrive(isRelayed ? datagram(3, relay(2, 1, text)) : text));
  },
  compact,
  "network 0",
  [
    ["isRelayed", true, "network 0"],
    ["key", 3, "dropBadTag"],
    ["network", 1, "network 1"],
    ["network", 7, "dropOtherNetwork"],
    ["before", [peer(2, { networks: [1] })], "dropConfined"],
    ["before", [configure({ shortId: 0 })], "dropNotConfigured"],
    ["frame", between(3, 1) + zeros(256), "dropForged"],
    ["frame", zeros(13), "dropMalformed"],
  ],
);

testVariants(
  "a compact datagram whose checksum is not computed yet passes the same checks",
  ({ host, key }: { host: number; key: number }) =>
    outcomeOf(...mesh, arrive(datagram(2, between(host, 1, zeros(256)), { type: types.compactNeedsChecksum, key }))),
  { host: 2, key: 2 },
  "network 0",
  [
    ["key", 3, "dropBadTag"],
    ["host", 3, "dropForged"],
  ],
);

testVariants(
  "an unsealed compact datagram is delivered only where sealing is optional",
  ({ requireSealed }: { requireSealed: boolean }) =>
    outcomeOf(
      ...mesh,
      configure({ requireSealed }),
      session(unsealedFrom + 2),
      arrive(datagram(unsealedFrom + 2, between(2, 1), { type: types.compact })),
    ),
  { requireSealed: false },
  "network 0",
  [["requireSealed", true, "dropUnsealed"]],
);

const windowSpan = 511 * 64;
const numbered = (counter: number, key = 2) => arrive(datagram(2, call, { counter, key }));
const counted = { earlier: [40_000], earlierKey: 2, counter: 40_001 };

testVariants(
  "a datagram with a new counter is delivered",
  ({ earlier, earlierKey, counter }: typeof counted) =>
    outcomeOf(...mesh, ...earlier.map((one) => numbered(one, earlierKey)), numbered(counter)),
  counted,
  "network 0",
  [
    ["counter", 40_000, "dropReplayed"],
    ["counter", 39_999, "network 0"],
    ["counter", 40_001 - windowSpan, "network 0"],
    ["counter", 40_000 - windowSpan, "dropReplayed"],
    ["earlier", [40_001, 40_000], "dropReplayed"],
    ["earlier", [40_001, 40_100], "dropReplayed"],
    ["earlier", [40_100, 40_001], "dropReplayed"],
    ["earlier", [40_001, 10_000, 40_002], "dropReplayed"],
    // The same bit of the ring.
    ["earlier", [40_001 - 512 * 64, 40_002], "network 0"],
  ],
);

testVariants(
  "a forged datagram does not use up its counter",
  ({ key }: { key: number }) => outcomeOf(...mesh, numbered(7, key), numbered(7)),
  { key: 3 },
  "network 0",
  [["key", 2, "dropReplayed"]],
);

const unsealed = { requireSealed: false, type: types.data, host: endpoint.host, offset: 0, by: "udp", bytes: 999 };
const batchOf = (text: string) => hex(text.length / 2, 2) + text;

testVariants(
  "an unsealed datagram from the peer's endpoint is delivered",
  ({ requireSealed, type, host, offset, by, bytes }: typeof unsealed) => {
    const text = cut(datagram(unsealedFrom + 2, call, { type }), bytes);
    const steps: Record<string, Step> = {
      udp: { ...arrive(text), host, port: endpoint.port + offset },
      "port 0": { ...arrive(text), host: "::", port: 0 },
      relay: arrive(datagram(3, relay(2, 1, text))),
    };
    return outcomeOf(...mesh, configure({ requireSealed }), session(unsealedFrom + 2), steps[by]!);
  },
  unsealed,
  "network 0",
  [
    ["requireSealed", true, "dropUnsealed"],
    ["type", types.heartbeat, "dropBadTag"],
    ["host", "127.0.0.2", "dropWrongAddress"],
    ["offset", -1, "dropWrongAddress"],
    ["by", "port 0", "dropWrongAddress"],
    ["by", "relay", "network 0"],
    ["bytes", 15, "dropMalformed"],
  ],
);

testVariants(
  "a frame leaves by the newest session",
  ({ requireSealed, index, sending }: { requireSealed: boolean; index: number; sending: boolean }) =>
    outcomeOf(
      ...mesh,
      configure({ requireSealed: false }),
      session(index, { peer: 2, sending }),
      configure({ requireSealed }),
      fromBridge(0, between(1, 2)),
    ),
  { requireSealed: false, index: unsealedFrom + 2, sending: true },
  "unsealed to 2",
  [
    ["requireSealed", true, "to 2"],
    ["sending", false, "to 2"],
    ["index", 12, "to 12"],
  ],
);

testVariants(
  "a session with a new key is taken",
  (fields: { localIndex: number; peer: number; sendKey: string }) =>
    outcomeOf(...mesh, session(12, { ...fields, sending: false })),
  { localIndex: 12, peer: 2, sendKey: keyOf(99) },
  "nothing",
  [
    ["peer", 9, "sessionsRefused"],
    ["sendKey", keyOf(0x1003), "sessionsRefused"],
  ],
);

testVariants(
  "a session that the router repeats sends only when told",
  ({ sending }: { sending: boolean }) =>
    outcomeOf(
      ...mesh,
      ...[false, sending].map((one) => session(12, { peer: 2, sending: one })),
      fromBridge(0, between(1, 2)),
    ),
  { sending: true },
  "to 12",
  [["sending", false, "to 2"]],
);

testVariants(
  "a datagram that NaCl has sealed is delivered",
  ({ key }: { key: number }) => {
    const [header, bytesOf] = [`01010000${hex(12, 4)}${hex(1, 8)}`, (text: string) => Buffer.from(text, "hex")];
    const box = Buffer.from(nacl.secretbox(bytesOf(call), bytesOf(header + zeros(8)), bytesOf(keyOf(key))));
    const text = header + box.toString("hex", 16) + box.toString("hex", 0, 16);
    return outcomeOf(...mesh, session(12, { peer: 2, suite: "nacl", sending: false }), arrive(text));
  },
  { key: 12 },
  "network 0",
  [["key", 2, "dropBadTag"]],
);

// The control connection of peer 1 has the same address and port inside the process.
const lookAlike = { host: "::1", port: 1 };

testVariants(
  "a control connection is not a UDP endpoint",
  ({ by }: { by: string }) => {
    const text = datagram(unsealedFrom + 1, direct(0, whole(between(1, 2))));
    const peers = [peer(1, { endpoint: lookAlike }), session(unsealedFrom + 1, { sending: false })];
    const step =
      by === "udp" ? { ...arrive(text), ...lookAlike } : { kind: "tcp-fallback", peer: 1, batch: batchOf(text) };
    return outcomeOf(configure({ shortId: 2, requireSealed: false }), ownership(), ...peers, step);
  },
  { by: "udp" },
  "network 0",
  [["by", "tcp", "dropWrongAddress"]],
);

const fallback = { from: 2, index: 2, bytes: 999, tail: "" };

testVariants(
  "a datagram on the control connection of its session's peer is delivered",
  ({ from, index, bytes, tail }: typeof fallback) =>
    outcomeOf(...mesh, { kind: "tcp-fallback", peer: from, batch: batchOf(cut(datagram(index, call), bytes)) + tail }),
  fallback,
  "network 0",
  [
    ["from", 3, "dropUnknownSession"],
    ["index", 9, "dropUnknownSession"],
    ["bytes", 16, "dropUnknownSession"],
    ["tail", "00", "dropMalformed, network 0"],
  ],
);

const probe = { version: 1, index: 77, bytes: 44, port: endpoint.port, earlier: 9, by: "udp" };

testVariants(
  "a probe with a known index reaches the router",
  ({ version, index, bytes, port, earlier, by }: typeof probe) => {
    const text = cut(`${hex(version, 1)}030000${hex(index, 4)}${zeros(1_100)}`, bytes);
    const step = by === "udp" ? { ...arrive(text), port } : { kind: "tcp-fallback", peer: 2, batch: batchOf(text) };
    const indexes = { kind: "probe-indexes", indexes: [77] };
    return outcomeOf(...mesh, session(77, { peer: 2 }), indexes, ...Array<Step>(earlier).fill(step), step);
  },
  probe,
  "probe",
  [
    ["version", 2, "dropVersion"],
    ["index", 78, "dropUnknownSession"],
    ["bytes", 43, "dropMalformed"],
    ["bytes", 1_100, "probe"],
    ["bytes", 1_101, "dropMalformed"],
    ["port", 0, "dropMalformed"],
    ["earlier", 10, "dropProbeLimited"],
    ["by", "tcp", "dropMalformed"],
  ],
);

const beacon = { index: 0, bytes: 74, earlier: 1 };

testVariants(
  "a beacon reaches the router",
  ({ index, bytes, earlier }: typeof beacon) => {
    const step = arrive(cut(`01030500${hex(index, 4)}${zeros(100)}`, bytes));
    return outcomeOf(...Array<Step>(earlier).fill(step), step);
  },
  beacon,
  "probe",
  [
    ["index", 1, "dropUnknownSession"],
    ["bytes", 73, "dropUnknownSession"],
    ["bytes", 75, "dropUnknownSession"],
    ["earlier", 2, "dropProbeLimited"],
  ],
);

testVariants(
  "the probes of many indexes reach the router",
  ({ earlier }: { earlier: number }) => {
    const indexes = Array.from({ length: 200 }, (_, at) => 1_000 + at);
    const one = (at: number) => `01030000${hex(indexes[at % 200]!, 4)}${zeros(36)}`;
    const batch = arrive(...Array.from({ length: earlier }, (_, at) => one(at)));
    return outcomeOf({ kind: "probe-indexes", indexes }, batch, arrive(one(0)));
  },
  { earlier: 999 },
  "probe",
  [["earlier", 1_000, "dropProbeLimited"]],
);

const inner = { before: none, named: 2, index: 2, key: 2, type: types.data, content: call, bytes: 999 };
const announcement = whole(ipv4({ toMac: broadcast, fromMac: chosenMac(1), source: 0, target: 0xffffffff }));

testVariants(
  "a datagram through a relay is delivered as its own session's",
  ({ before, named, index, content, bytes, ...header }: typeof inner) =>
    outcomeOf(...mesh, ...before, arrive(datagram(3, cut(relay(named, 1, datagram(index, content, header)), bytes)))),
  inner,
  "network 0",
  [
    ["named", 4, "network 0"],
    ["named", 1, "dropOwnSource"],
    ["key", 3, "dropBadTag"],
    ["bytes", 11, "dropMalformed"],
    ["content", "041000", "dropMalformed"],
    ["content", relay(2, 4, zeros(40)), "dropVersion"],
    ["content", flood(2, 0, announcement), "network 0"],
    ["before", [peer(2, { networks: [1] })], "dropConfined"],
    ["before", [peer(3, { networks: [1] })], "network 0"],
    ["before", [removal("sessions", 2)], "dropUnknownSession, session-wanted"],
    ["before", [removal("peers", 2)], "dropUnknownSession"],
  ],
);

testVariants(
  "a request is echoed",
  ({ isRelayed }: { isRelayed: boolean }) => {
    const text = datagram(2, request, { type: types.heartbeat });
    return outcomeOf(...mesh, arrive(isRelayed ? datagram(3, relay(2, 1, text)) : text));
  },
  { isRelayed: false },
  "heartbeat to 2",
  [["isRelayed", true, "relayed to 3"]],
);

/** A datagram of another pair of hosts, of which a relay sees only the type and the length. */
const passing = { relayKbits: 1, before: none, target: 3, hopLimit: 2, type: types.data, bytes: 48, earlier: 0 };

function relayed({ relayKbits, before, target, hopLimit, type, bytes, earlier }: typeof passing): Promise<string> {
  const one = () => datagram(2, relay(2, target, `01${hex(type, 1)}${zeros(bytes - 2)}`, hopLimit));
  const steps = [...before, arrive(...Array.from({ length: earlier }, one)), arrive(one())];
  return outcomeOf(...mesh, configure({ relayKbits }), ...steps);
}

testVariants("data is relayed", relayed, { ...passing, relayKbits: 1_000 }, "relayed to 3", [
  ["relayKbits", 0, "dropRelayOff"],
  ["hopLimit", 1, "dropHopLimit"],
  ["target", 9, "dropUnknownPeer"],
  ["target", 2, "dropNoRoute"],
  ["before", [removal("sessions", 3)], "dropNoSession, session-wanted"],
]);

// A large datagram uses up the rate.
const saturated = [arrive(...[1, 2, 3].map(() => datagram(2, relay(2, 3, zeros(1_200)))))];
const heartbeat = { ...passing, type: types.heartbeat, before: saturated };

testVariants("a full relay passes a heartbeat", relayed, heartbeat, "relayed to 3", [
  ["type", types.data, "dropRelayLimited"],
  ["bytes", 47, "dropRelayLimited"],
  ["earlier", 60, "dropRelayLimited"],
  ["relayKbits", 0, "dropRelayOff"],
]);

testVariants(
  "a relay that is off passes a hole punch",
  relayed,
  { ...heartbeat, relayKbits: 0, bytes: 49 },
  "relayed to 3",
  [
    ["type", types.data, "dropRelayOff"],
    ["bytes", 337, "relayed to 3"],
    ["bytes", 338, "dropRelayOff"],
    ["earlier", 60, "dropRelayOff"],
  ],
);

const flooded = { before: none, source: 4, network: 0, hopLimit: 2, earlier: [] as readonly string[], bytes: 999 };
const sequence = (epoch: number, count: number) => hex(epoch, 4) + hex(count, 4);

testVariants(
  "a flood from a neighbour is delivered and passed on",
  ({ before, source, network, hopLimit, earlier, bytes }: typeof flooded) => {
    const one = (at: string) => arrive(datagram(2, cut(flood(source, network, announcement, at, hopLimit), bytes)));
    return outcomeOf(...mesh, floods(4, [2, 3, 4, 9]), ...before, ...earlier.map(one), one(sequence(0, 5)));
  },
  flooded,
  "flood to 3, network 0",
  [
    ["source", 1, "dropOwnSource"],
    ["source", 9, "dropUnknownPeer"],
    ["source", 3, "network 0"],
    ["network", 1, "flood to 3, network 1"],
    ["network", 7, "dropOtherNetwork, flood to 3"],
    ["hopLimit", 1, "network 0"],
    ["bytes", 15, "dropMalformed"],
    ["before", [peer(4, { networks: [1] })], "dropConfined"],
    ["before", [peer(2, { networks: [1] })], "dropConfined"],
    ["before", [peer(3, { networks: [1] })], "dropConfined, network 0"],
    ["before", [removal("sessions", 3)], "network 0, session-wanted"],
    ["earlier", [sequence(0, 5)], "dropFloodRepeated"],
    ["earlier", [sequence(0, 4)], "flood to 3, network 0"],
    ["earlier", [sequence(1, 5)], "flood to 3, network 0"],
    ["earlier", [sequence(0, 5), sequence(1, 5)], "dropFloodRepeated"],
  ],
);
