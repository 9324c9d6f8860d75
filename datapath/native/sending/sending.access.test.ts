/** Which peers get a frame from a bridge of this host. */
import { testVariants } from "../../../base/testing/variants.ts";
import {
  type ArpFrame,
  allNodes,
  arp,
  broadcast,
  chosenMac,
  discovery,
  type Ipv4Frame,
  type Ipv6Frame,
  ipv4,
  ipv6,
  ipv6Of,
  macOf,
  macOption,
  outside,
} from "../../testing/frames.ts";
import {
  addressOf,
  arrive,
  bridgeOf,
  configure,
  datagram,
  direct,
  floods,
  fromBridge,
  mesh,
  outcomeOf,
  ownership,
  peer,
  type Step,
  session,
  whole,
  zeros,
} from "../../testing/thread-bench.ts";

const [own, second, third] = [addressOf(1), addressOf(2), addressOf(3)];
/** Hosts 2 and 3 use this address. */
const shared = addressOf(7);
const blocks = [1, 2, 3, 4].map((host) => [addressOf(host, 0), addressOf(host, 255), host]);
const table = {
  blocks: [...blocks, [shared, shared + 1, 2, 3], [shared + 2, shared + 2, 1, 2]],
  routed: [[addressOf(9), addressOf(9), 2]],
};
const setUp = [...mesh, ownership(table)];
const none: readonly Step[] = [];
const [flooded, copied] = ["flood to 2, flood to 3", "to 2, to 3, to 4"];

const call = { toMac: macOf(second), fromMac: macOf(own), source: own, target: second, network: 0, before: none };
type Call = typeof call & Ipv4Frame;
const sent = ({ before, network, ...frame }: Call) => outcomeOf(...setUp, ...before, fromBridge(network, ipv4(frame)));

/** A frame from a host tells this host where its source MAC is. */
const heard = (host: number, fromMac: string, network = 0) =>
  arrive(datagram(host, direct(network, whole(ipv4({ toMac: broadcast, fromMac, source: 0, target: 0xffffffff })))));

// After one frame for a peer the next frame is read into the datagrams for that peer, and other code judges it.
for (const [title, first] of [
  ["a frame", none],
  ["a second frame", [fromBridge(0, ipv4(call))]],
] as const)
  testVariants(
    `${title} goes to the owner of its address`,
    (one: Call) => sent({ ...one, before: [...first, ...one.before] }),
    call,
    "to 2",
    [
      ["target", third, "to 3"],
      ["target", second + 1, "to 2"],
      ["target", addressOf(9), "to 2"],
      ["target", addressOf(9, 2), "dropNoRoute"],
      ["target", outside(1), "to 2"],
      ["toMac", macOf(third), "to 2"],
      ["toMac", chosenMac(1), "to 2"],
      ["toMac", macOf(own), "dropLocal"],
      ["toMac", broadcast, copied],
      ["type", 0x8100, "dropMalformed"],
      ["type", 0x88b5, "dropLocal"],
      ["type", 0x88b6, "dropLocal"],
      ["type", 0x9000, "to 2"],
      ["before", [peer(2, { networks: [0] })], "to 2"],
      ["before", [peer(2, { networks: [1] })], "dropConfined"],
      ["before", [configure({ shortId: 0 })], "dropNotConfigured"],
    ],
  );

testVariants(
  "a frame that waited for a session leaves",
  ({ networks, toMac }: { networks: readonly number[]; toMac: string }) => {
    const waits = fromBridge(0, ipv4({ ...call, toMac, target: 0xffffffff }));
    const ends = { kind: "sessions", set: [], remove: [2] };
    return outcomeOf(...setUp, ends, waits, peer(2, { networks }), session(12, { peer: 2 }));
  },
  { networks: [0], toMac: macOf(second) },
  "to 12",
  [
    ["networks", [1], "dropConfined"],
    ["toMac", broadcast, "flood to 12"],
  ],
);

const learned: Call = { ...call, toMac: chosenMac(1), target: outside(1), before: [heard(2, chosenMac(1))] };

testVariants("a frame goes to the host that used its MAC", sent, learned, "to 2", [
  ["target", third, "to 3"],
  ["target", addressOf(9), "to 2"],
  ["network", 1, copied],
  ["toMac", bridgeOf(3), "to 3"],
  ["toMac", macOf(third), "to 3"],
  ["toMac", macOf(shared), "to 2, to 3"],
  ["before", none, copied],
  ["before", [...learned.before, ownership(table)], "to 2"],
  ["before", [...learned.before, { kind: "peers", set: [], remove: [3] }], "to 2"],
  ["before", [...learned.before, { kind: "peers", set: [], remove: [2] }, peer(2)], "session-wanted, to 3, to 4"],
]);

const moved = { ...table, blocks: [[shared, shared, 2, 4]] };
const floating: Call = { ...call, toMac: macOf(shared), target: shared, before: [heard(3, macOf(shared))] };

testVariants("a frame for an address of two hosts goes to the one that used it", sent, floating, "to 3", [
  ["target", outside(1), "to 3"],
  ["before", none, "to 2, to 3"],
  ["before", [...floating.before, ownership(table)], "to 3"],
  ["before", [...floating.before, ownership(moved)], "to 2, to 4"],
  ["before", [...floating.before, ownership(moved), ownership(table)], "to 2, to 3"],
  ["before", [peer(4, { name: macOf(shared) })], "to 2, to 3"],
  ["before", [peer(2, { name: macOf(shared) })], "to 2"],
]);

const toBridge: Call = { ...call, toMac: bridgeOf(2), target: outside(1) };
const withoutPeer = (host: number) => ({ kind: "peers", set: [], remove: [host] });

testVariants("a frame for a host's bridge goes to that host", sent, toBridge, "to 2", [
  ["before", [peer(3, { name: bridgeOf(2) }), withoutPeer(2)], "to 3"],
  ["before", [peer(3, { name: "other" }), withoutPeer(3)], "to 2"],
  ["before", [withoutPeer(2), peer(2, { name: "other" })], "session-wanted, to 3, to 4"],
]);

testVariants(
  "a frame for a MAC of this host stays here",
  sent,
  { ...call, toMac: macOf(own), target: outside(1) },
  "dropLocal",
  [["before", [fromBridge(0, ipv4(call)), ownership(table)], "dropLocal"]],
);

const shout: Call = { ...call, toMac: broadcast, target: 0xffffffff };

testVariants("a broadcast is flooded", sent, shout, flooded, [
  ["before", [peer(2, { name: broadcast }), fromBridge(0, ipv4(call))], flooded],
  ["target", outside(1), copied],
  ["before", [peer(4, { networks: [0] })], flooded],
  ["before", [peer(2, { endpoint: undefined, hops: [4] })], "flood to 3, relayed to 4"],
  // The tree may lead through that host.
  ["before", [peer(4, { networks: [1] })], "to 2, to 3"],
  ["before", [peer(4, { networks: [1] }), floods(1, [2, 3, 4])], `dropConfined, ${flooded}`],
]);

testVariants("a frame for an unknown MAC is flooded", sent, { ...learned, source: outside(2), before: none }, flooded, [
  ["source", own, copied],
  ["fromMac", chosenMac(1), "dropLocal"],
]);

const request: ArpFrame = { ...call, toMac: broadcast, operation: "request", senderMac: macOf(own) };
const sentArp = (frame: ArpFrame) => outcomeOf(...setUp, fromBridge(0, arp(frame)));

testVariants("an ARP request goes to the owner of its target", sentArp, request, "to 2", [
  ["target", outside(1), flooded],
  ["target", 0xa9fe4353, "dropLocal"],
  ["operation", "reply", "dropLocal"],
]);

testVariants(
  "an ARP reply goes to the owner of its target",
  sentArp,
  { ...request, toMac: macOf(second), operation: "reply" },
  "to 2",
  [
    ["target", third, "to 3"],
    ["target", own, "to 2"],
    ["target", 0xa9fe4353, "to 2"],
  ],
);

testVariants("gratuitous ARP tells nothing new", sentArp, { ...request, target: own }, "dropLocal", [
  ["senderMac", chosenMac(1), copied],
]);

for (const [title, address, withOtherMac] of [
  ["a shared", shared + 2, copied],
  ["an outside", outside(1), flooded],
] as const)
  testVariants(
    `gratuitous ARP for ${title} address is flooded`,
    sentArp,
    { ...request, source: address, target: address, senderMac: macOf(address) },
    flooded,
    [["senderMac", chosenMac(1), withOtherMac]],
  );

const solicitation: Ipv6Frame = {
  ...call,
  toMac: "3333ff000001",
  source: ipv6Of(own),
  target: allNodes,
  payload: discovery(135, second),
};
const sent6 = (frame: Ipv6Frame) => outcomeOf(...setUp, fromBridge(0, ipv6(frame)));

testVariants("a neighbour solicitation goes to the owner of its subject", sent6, solicitation, "to 2", [
  // These bytes stand where ARP has its target.
  ["target", `a9fe4353${zeros(12)}`, copied],
  ["target", ipv6Of(third), "to 3"],
  ["payload", discovery(135, outside(1)), flooded],
  ["payload", discovery(136, own), "dropLocal"],
  ["payload", discovery(136, shared + 2), flooded],
  ["payload", discovery(136, outside(1)), "dropLocal"],
  ["payload", discovery(136, own, macOption(2, chosenMac(1))), copied],
  ["payload", `85${zeros(7)}${ipv6Of(own)}`, flooded],
]);

testVariants(
  "an advertisement for a group tells nothing new",
  sent6,
  { ...solicitation, payload: discovery(136, own) },
  "dropLocal",
  [["target", ipv6Of(third), copied]],
);

/** A container asks for a checksum at an offset of its choice. It must not overwrite the bytes that the rules have judged. */
const checksummed = { protocol: 17, type: 0x0800, fragmentOffset: 0, offset: 4, before: none };

function withChecksum({ offset, before, ...fields }: typeof checksummed): Promise<string> {
  const offload = Buffer.alloc(10);
  offload[0] = 1;
  offload.writeUInt16LE(34, 6);
  offload.writeUInt16LE(offset, 8);
  const frame = ipv4({ ...call, ...fields, payload: zeros(40) });
  return outcomeOf(...setUp, ...before, fromBridge(0, frame, offload.toString("hex")));
}

testVariants("a checksum after UDP's ports is computed", withChecksum, checksummed, "to 2", [
  ["offset", 3, "dropOffload"],
  ["protocol", 6, "dropOffload"],
  ["protocol", 1, "dropOffload"],
  ["type", 0x9000, "dropOffload"],
  ["fragmentOffset", 1, "dropOffload"],
]);

testVariants("a checksum in UDP's ports is refused", withChecksum, { ...checksummed, offset: 2 }, "dropOffload", [
  ["before", [fromBridge(0, ipv4(call))], "dropOffload"],
]);

testVariants(
  "a checksum after TCP's flags is computed",
  withChecksum,
  { ...checksummed, protocol: 6, offset: 16 },
  "to 2",
  [["offset", 15, "dropOffload"]],
);
