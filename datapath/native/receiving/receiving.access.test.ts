/** Which frames of an authenticated peer reach a bridge of this host. Host 2 sends them, unless a case says otherwise. */
import { testVariants } from "../../../base/testing/variants.ts";
import {
  type ArpFrame,
  allNodes,
  arp,
  broadcast,
  chosenMac,
  discovery,
  type Extension,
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
  datagram,
  direct,
  flood,
  hex,
  keyOf,
  mesh,
  outcomeOf,
  ownership,
  peer,
  type Step,
  wait,
  whole,
  zeros,
} from "../../testing/thread-bench.ts";

const [own, here, others] = [addressOf(2), addressOf(1), addressOf(3)];
const passes = "network 0";
const none: readonly Step[] = [];
/** Host 2 routes for 10.32.9.10 to 10.32.9.19. Routes lead to 192.168.0.10 to 99, and host 2 may use 20 to 29 and publish to 40 to 49, and in network 1 to 60 to 69. */
const table = {
  routed: [[addressOf(9, 10), addressOf(9, 19), 2]],
  behindRoutes: [
    [outside(10), outside(99)],
    [0, 9],
  ],
  permitted: [
    [outside(20), outside(29), 2],
    [outside(30), outside(39), 3],
  ],
  clients: [
    [outside(40), outside(49), 2, 0],
    [outside(60), outside(69), 2, 1],
  ],
};
const setUp = [...mesh, ownership(table)];
/** A shorter frame with a forged address is held for a second, and then counted. */
const padding = zeros(256);

const sent = (frame: string, network = 0, host = 2) => arrive(datagram(host, direct(network, whole(frame))));
const received = (frame: string, isCut = false) => outcomeOf(...setUp, sent(isCut ? frame : frame + padding));
/** The flood names `source`, and host 2 passes it on. */
const forwarded = (frame: string, source = 4) =>
  outcomeOf(...setUp, arrive(datagram(2, flood(source, 0, whole(frame)))));

const call: Ipv4Frame = { toMac: macOf(here), fromMac: macOf(own), source: own, target: here };

testVariants(
  "IPv4 from the sender's own address passes",
  (frame: Ipv4Frame) => received(ipv4(frame), "bytes" in frame),
  call,
  passes,
  [
    ["source", addressOf(2, 0), passes],
    ["source", addressOf(2, 255), passes],
    ["source", addressOf(1, 255), "dropForged"],
    ["source", addressOf(3, 0), "dropForged"],
    ["source", addressOf(0, 0), "dropForged"],
    ["source", addressOf(0, 0) - 1, passes],
    ["source", addressOf(255, 255), "dropForged"],
    ["source", addressOf(255, 255) + 1, passes],
    ["source", addressOf(9, 9), "dropForged"],
    ["source", addressOf(9, 10), passes],
    ["source", addressOf(9, 19), passes],
    ["source", addressOf(9, 20), "dropForged"],
    ["fromMac", macOf(others), "dropForged"],
    ["fromMac", macOf(addressOf(9, 10)), "dropForged"],
    ["fromMac", `0258${hex(others, 4)}`, passes],
    ["fromMac", bridgeOf(2), passes],
    ["fromMac", bridgeOf(3), "dropForged"],
    ["type", 0x8100, "dropMalformed"],
    ["type", 0x88a8, "dropMalformed"],
    ["type", 0x9000, passes],
    ["bytes", 33, "dropMalformed"],
  ],
);

const blocks = [[addressOf(2, 1), addressOf(2, 1), 3, 2]];
const context = { host: 2, network: 0, before: none, source: own };

testVariants(
  "a frame reaches its network",
  ({ host, network, before, source }: typeof context) =>
    outcomeOf(...setUp, ...before, sent(ipv4({ ...call, fromMac: chosenMac(1), source }) + padding, network, host)),
  context,
  passes,
  [
    ["host", 3, "dropForged"],
    ["network", 1, "network 1"],
    ["network", 7, "dropOtherNetwork"],
    ["before", [peer(2, { networks: [0] })], passes],
    ["before", [peer(2, { networks: [1] })], "dropConfined"],
    ["before", [peer(2, { networks: [] })], "dropConfined"],
    ["before", [ownership({ blocks })], passes],
    ["before", [ownership({ blocks: [[own + 1, own + 1, 2]] })], "dropForged"],
    ["before", [ownership({ blocks: [], routed: [[own, own, 3]] })], "dropForged"],
  ],
);

testVariants(
  "a confined host cannot tell which other networks this host has",
  ({ network }: { network: number }) => outcomeOf(...setUp, peer(2, { networks: [0] }), sent(ipv4(call), network)),
  { network: 1 },
  "dropConfined",
  [["network", 7, "dropConfined"]],
);

const body = { header: "00000000", bytes: 42 };

testVariants(
  "a body of a known kind is delivered",
  ({ header, bytes }: typeof body) => {
    const frame = ipv4({ ...call, type: 0x9000, bytes });
    return outcomeOf(...setUp, arrive(datagram(2, direct(0, `0000000100010000${header}${frame}`))));
  },
  body,
  passes,
  [
    ["header", "02000000", "dropVersion"],
    ["header", "00000001", "dropMalformed"],
    ["bytes", 13, "dropMalformed"],
  ],
);

const request: ArpFrame = { ...call, toMac: broadcast, operation: "request", senderMac: macOf(own) };

testVariants(
  "ARP from the sender's own address passes",
  (frame: ArpFrame) => received(arp(frame), "bytes" in frame),
  request,
  passes,
  [
    ["source", others, "dropForged"],
    ["source", addressOf(9, 10), "dropForged"],
    ["source", 0, passes],
    ["senderMac", chosenMac(1), passes],
    ["lengths", "0804", "dropMalformed"],
    ["bytes", 41, "dropMalformed"],
  ],
);

const linkLocalOf = (address: number, middle = "fffe", prefix = "fe80") =>
  `${prefix}${zeros(6)}0057${hex(address, 4).slice(0, 2)}${middle}${hex(address, 4).slice(2)}`;
const echo: Ipv6Frame = { ...call, source: ipv6Of(own), target: ipv6Of(here), payload: `80${zeros(7)}` };
const received6 = (frame: Ipv6Frame) => received(ipv6(frame), "bytes" in frame);

testVariants("IPv6 from the sender's own address passes", received6, echo, passes, [
  ["source", ipv6Of(others), "dropForged"],
  ["source", ipv6Of(addressOf(9, 10)), passes],
  ["source", `fd02${ipv6Of(others).slice(4)}`, passes],
  ["source", `${zeros(10)}ffff${hex(others, 4)}`, "dropForged"],
  ["source", `${zeros(10)}fffe${hex(others, 4)}`, passes],
  ["source", `20${zeros(9)}ffff${hex(others, 4)}`, passes],
  ["source", linkLocalOf(own), passes],
  ["source", linkLocalOf(others), "dropForged"],
  ["source", linkLocalOf(others, "fffd"), passes],
  ["source", linkLocalOf(others, "fffe", "2001"), passes],
  ["bytes", 54, "dropMalformed"],
]);

testVariants("UDP over IPv6 passes", received6, { ...echo, protocol: 17 }, passes, [
  ["bytes", 54, passes],
  ["bytes", 53, "dropMalformed"],
]);

const options = (type: number): Extension => [type, `01${zeros(14)}`];
const fragment = (offset: number): Extension => [44, `07${hex(8 * offset + 1, 2)}00000001`];
const authentication: Extension = [51, `01${zeros(10)}`];
const claim: Ipv6Frame = { ...echo, payload: discovery(136, others) };

testVariants("an advertisement of another host's address is refused", received6, claim, "dropForged", [
  ["payload", discovery(136, own), passes],
  ["payload", discovery(136, addressOf(9, 10)), "dropForged"],
  ["payload", discovery(135, others), passes],
  ["payload", discovery(137, others), passes],
  ["protocol", 17, passes],
  ["bytes", 77, "dropMalformed"],
  ...[options(0), options(43), options(60), authentication].map(
    (header) => ["extensions", [header], "dropForged"] as const,
  ),
  ["extensions", Array<Extension>(8).fill(options(60)), "dropForged"],
  ["extensions", Array<Extension>(9).fill(options(60)), "dropMalformed"],
  ["extensions", [fragment(0)], "dropMalformed"],
  ["extensions", [fragment(1)], passes],
]);

testVariants("ICMPv6 in fragments passes", received6, { ...echo, extensions: [fragment(0)] }, passes, [
  ["payload", `84${zeros(7)}`, passes],
  ["payload", `85${zeros(7)}`, "dropMalformed"],
  ["payload", `89${zeros(7)}`, "dropMalformed"],
  ["payload", `8a${zeros(7)}`, passes],
]);

testVariants("a later fragment passes", received6, { ...echo, extensions: [fragment(1)] }, passes, [
  ["bytes", 61, "dropMalformed"],
]);

const confined = { networks: [0, 1] as readonly number[] | undefined, network: 0, source: own, target: outside(20) };

function ofConfined({ networks, network, ...addresses }: typeof confined): Promise<string> {
  return outcomeOf(...setUp, peer(2, { networks }), sent(ipv4({ ...call, ...addresses }), network));
}

testVariants("a confined host reaches an address that it is permitted", ofConfined, confined, passes, [
  ...[9, 29, 100].map((last) => ["target", outside(last), passes] as const),
  ...[10, 19, 30, 40, 99].map((last) => ["target", outside(last), "dropConfined"] as const),
  ["source", outside(20), passes],
  ["source", outside(19), "dropConfined"],
  ["source", outside(40), "dropConfined"],
]);

testVariants(
  "a confined host reaches no other route",
  ofConfined,
  { ...confined, target: outside(10) },
  "dropConfined",
  [
    ["networks", undefined, passes],
    ["network", 1, "network 1"],
  ],
);

testVariants(
  "a confined host brings a client into the mesh",
  ofConfined,
  { ...confined, source: outside(40), target: here },
  passes,
  [50, 60].map((last) => ["source", outside(last), "dropConfined"] as const),
);

testVariants(
  "a confined host does not pose as a routed machine in a separate network either",
  ofConfined,
  { ...confined, network: 1, source: outside(50), target: here },
  "dropConfined",
  [
    ["source", outside(40), "dropConfined"],
    ...[20, 60, 100].map((last) => ["source", outside(last), "network 1"] as const),
    ["target", outside(51), "network 1"],
    ["networks", undefined, "network 1"],
  ],
);

testVariants(
  "a route that contains the mesh's range does not close it",
  ({ target }: { target: number }) =>
    outcomeOf(
      ...mesh,
      ownership({ behindRoutes: [[1, 0xffffffff]] }),
      peer(2, { networks: [0] }),
      sent(ipv4({ ...call, target })),
    ),
  { target: here },
  passes,
  [
    ["target", outside(1), "dropConfined"],
    ["target", 0xe0000001, passes],
  ],
);

// Public sources. Host 2 may publish the UDP ports 80 and 81 of `here`, and host 3 its port 90.

const visitor = 0x08080808;
const visitor6 = `2001${zeros(13)}07`;
const publicSources = {
  ipv4: [[visitor, visitor + 2]],
  gateways: [
    [visitor + 1, visitor + 1, 2],
    [visitor + 2, visitor + 2, 3],
  ],
  exits: [] as readonly string[],
  ports: [
    [here, own, 17, 80, 81],
    [here, others, 17, 90, 90],
  ],
};
const udp = (from: number, to: number) => hex(from, 2) + hex(to, 2) + zeros(4);
const terms = { networks: [0] as readonly number[] | undefined, exits: publicSources.exits };
/** The permission to use a route does not include its public addresses as sources. */
const publishing = ({ networks, exits }: typeof terms) => [
  ...mesh,
  ownership({ permitted: [[visitor, visitor, 2]], publicSources: { ...publicSources, exits } }),
  peer(2, { networks }),
];
const visit: Ipv4Frame & typeof terms = { ...call, ...terms, source: visitor, payload: udp(9, 80) };
const visit6: Ipv6Frame & typeof terms = {
  ...visit,
  source: visitor6,
  target: ipv6Of(here),
  protocol: 17,
  payload: udp(9, 80),
};
const visited = (frame: typeof visit) => outcomeOf(...publishing(frame), sent(ipv4(frame)));
const visited6 = (frame: typeof visit6) => outcomeOf(...publishing(frame), sent(ipv6(frame)));
const otherPorts = [79, 82, 90].map((port) => ["payload", udp(80, port), "dropConfined"] as const);

testVariants("a confined host brings a public client to its own port", visited, visit, passes, [
  ...otherPorts,
  ["payload", udp(9, 81), passes],
  ["protocol", 6, "dropConfined"],
  ["bytes", 41, "dropConfined"],
  ...[here + 1, 0xe0000001, 0xffffffff].map((target) => ["target", target, "dropConfined"] as const),
]);

testVariants("a confined host brings an IPv6 client to its own port", visited6, visit6, passes, [
  ...otherPorts,
  ["protocol", 6, "dropConfined"],
  ["extensions", [fragment(0)], passes],
  ["extensions", [fragment(0), options(60)], "dropConfined"],
  ["extensions", [authentication], "dropConfined"],
  ...[ipv6Of(here + 1), allNodes, `fe80${zeros(13)}01`].map((target) => ["target", target, "dropConfined"] as const),
]);

testVariants(
  "a confined host has no public source at another port",
  visited,
  { ...visit, payload: udp(9, 53) },
  "dropConfined",
  [
    ["networks", undefined, passes],
    ...[-1, 1, 3].map((step) => ["source", visitor + step, passes] as const),
    ["source", visitor + 2, "dropConfined"],
    ["target", outside(1), passes],
    ["fragmentOffset", 1, passes],
    // The flag "more fragments", in a first fragment.
    ["fragmentOffset", 0x2000, "dropConfined"],
  ],
);

testVariants(
  "a confined host has no public IPv6 source at another port",
  visited6,
  { ...visit6, payload: udp(9, 53) },
  "dropConfined",
  [
    ["networks", undefined, passes],
    ["exits", [keyOf(2)], passes],
    ["exits", [keyOf(3)], "dropConfined"],
    ["source", `0064ff9b${zeros(8)}08080808`, "dropConfined"],
    ["source", `fd77${zeros(14)}`, passes],
    ["target", visitor6, passes],
    ["extensions", [fragment(0)], "dropConfined"],
    ["extensions", [fragment(1)], passes],
  ],
);

const pathError = { isError: true, server: here, port: 80, isFragment: false, quotedBytes: 48 };

function reported(family: 4 | 6, { isError, server, port, isFragment, quotedBytes }: typeof pathError) {
  const reply = { ...call, protocol: 17, payload: udp(port, 9), bytes: 14 + quotedBytes };
  const quoting = (type: number, frame: string) => hex(type, 1) + zeros(7) + frame.slice(28);
  if (family === 4) {
    const payload = quoting(isError ? 3 : 8, ipv4({ ...reply, source: server, target: visitor }));
    return visited({ ...visit, protocol: 1, payload, fragmentOffset: isFragment ? 0x2000 : 0 });
  }
  const payload = quoting(isError ? 2 : 128, ipv6({ ...reply, source: ipv6Of(server), target: visitor6 }));
  return visited6({ ...visit6, protocol: 58, payload, extensions: isFragment ? [fragment(0)] : [] });
}

for (const family of [4, 6] as const)
  testVariants(
    `an IPv${family} router's error about a published port's reply passes`,
    (error: typeof pathError) => reported(family, error),
    pathError,
    passes,
    [
      ["isError", false, "dropConfined"],
      ["server", here + 1, "dropConfined"],
      ["port", 90, "dropConfined"],
      ["isFragment", true, "dropConfined"],
      ["quotedBytes", 27, "dropConfined"],
    ],
  );

testVariants(
  "a confined host cannot flood from a public address in another host's name",
  (frame: typeof visit) => outcomeOf(...publishing(frame), arrive(datagram(2, flood(4, 0, whole(ipv4(frame)))))),
  { ...visit, toMac: broadcast, fromMac: chosenMac(1), target: 0xffffffff },
  "dropConfined",
  [["networks", undefined, passes]],
);

testVariants(
  "a long frame from a public address is checked too",
  (frame: typeof visit) => {
    const batch = [0, 1, 2].map((index) => datagram(2, direct(0, fragmentOf(ipv4(frame) + padding, index))));
    return outcomeOf(...publishing(frame), arrive(...batch));
  },
  visit,
  passes,
  otherPorts,
);

// Floods that another host passes on. Host 4 is not linked to this host, and host 3 is.

const far = addressOf(4);
const shout = { toMac: broadcast, fromMac: chosenMac(1), source: far, target: 0xffffffff, named: 4 };
const forwarded4 = ({ named, ...frame }: typeof shout) => forwarded(ipv4(frame), named);

testVariants("a forwarded broadcast passes", forwarded4, shout, passes, [
  ["source", own, "dropForged"],
  ["fromMac", bridgeOf(4), passes],
  ["fromMac", bridgeOf(2), "dropForged"],
  ["toMac", chosenMac(2), "dropForged"],
  ["target", 0xe0000001, passes],
  ["target", addressOf(255, 255), passes],
  ["target", here, "dropForged"],
  ["target", outside(1), "dropForged"],
]);

testVariants(
  "a forwarded frame without the mesh's addresses passes",
  forwarded4,
  { ...shout, source: outside(1), target: outside(2) },
  passes,
  [
    ["named", 3, passes],
    ["toMac", chosenMac(2), passes],
    ["toMac", macOf(here), "dropForged"],
    ["target", here, "dropForged"],
    ["target", outside(50), "dropConfined"],
  ],
);

testVariants(
  "a linked host's broadcast must come from that host",
  forwarded4,
  { ...shout, source: others, named: 3 },
  "dropForged",
  [["source", 0, passes]],
);

testVariants(
  "a host's own flood needs no forwarder",
  forwarded4,
  { ...shout, source: own, target: here, named: 2 },
  passes,
  [["target", outside(50), passes]],
);

const lanBroadcast = { toMac: broadcast, network: 0 };

testVariants(
  "the broadcast of a LAN behind a route is forwarded",
  ({ toMac, network }: typeof lanBroadcast) => {
    const frame = ipv4({ ...shout, toMac, source: outside(50), target: outside(99) });
    return outcomeOf(...setUp, arrive(datagram(2, flood(4, network, whole(frame)))));
  },
  { ...lanBroadcast, toMac: chosenMac(2) },
  "dropConfined",
  [
    ["toMac", broadcast, passes],
    ["network", 1, "network 1"],
  ],
);

const farRequest: ArpFrame = { ...request, fromMac: macOf(far), senderMac: macOf(far), source: far };

testVariants(
  "forwarded ARP with the MAC of its address passes",
  (frame: ArpFrame) => forwarded(arp(frame)),
  farRequest,
  passes,
  [
    ["senderMac", chosenMac(1), "dropForged"],
    ["source", outside(1), passes],
  ],
);

const farEcho: Ipv6Frame = { ...echo, toMac: broadcast, fromMac: macOf(far), source: ipv6Of(far), target: allNodes };
const wrong = chosenMac(1);

testVariants("forwarded IPv6 for a group passes", (frame: Ipv6Frame) => forwarded(ipv6(frame)), farEcho, passes, [
  ["target", ipv6Of(here), "dropForged"],
  ["payload", discovery(135, here, macOption(1, macOf(far))), passes],
  ["payload", discovery(135, here, macOption(1, wrong)), "dropForged"],
  ["payload", discovery(135, here, macOption(2, wrong)), passes],
  ["payload", discovery(136, far + 1, macOption(2, macOf(far + 1))), passes],
  ["payload", discovery(136, far + 1, macOption(2, macOf(far))), "dropForged"],
  ["payload", discovery(136, far, macOption(5, wrong)), passes],
  ["payload", discovery(136, outside(1), macOption(2, macOf(far))), passes],
  ["payload", discovery(136, far, `0e02${zeros(14)}${macOption(2, wrong)}`), "dropForged"],
  ["payload", discovery(136, far, "0201"), passes],
  // The kernel discards a message with an option of length 0.
  ["payload", discovery(136, far, `0e00${zeros(6)}${macOption(2, wrong)}`), passes],
  ["payload", `85${zeros(7)}${macOption(1, wrong)}`, "dropForged"],
]);

testVariants(
  "another host's multicast passes",
  (frame: Ipv4Frame) => outcomeOf(...setUp, { kind: "start-multicast" }, sent(ipv4(frame))),
  { ...call, toMac: "01005e010101", target: 0xef010101 },
  passes,
  [["protocol", 2, "membershipFrames"]],
);

// A frame that arrives before the ring's news.

const early = { owner: 2, between: none, earlier: 31, earlierHost: 2 };

function held({ owner, between, earlier, earlierHost }: typeof early): Promise<string> {
  const from = (last: number, host: number) =>
    sent(ipv4({ ...call, fromMac: wrong, source: addressOf(8, last) }), 0, host);
  const news = ownership({ blocks: [[addressOf(8), addressOf(8), owner]] });
  return outcomeOf(
    ...setUp,
    ...Array.from({ length: earlier }, () => from(2, earlierHost)),
    from(1, 2),
    ...between,
    news,
  );
}

testVariants("a held frame is delivered when its sender gets the address", held, early, passes, [
  ["owner", 3, "nothing"],
  ["between", [ownership()], passes],
  ["between", [{ kind: "peers", set: [], remove: [2] }, peer(2)], "nothing"],
  ["between", [{ kind: "peers", set: [], remove: [3] }], passes],
  ["between", [peer(2, { networks: [1] })], "dropConfined"],
  ["earlier", 32, "nothing"],
]);

testVariants("another host's held frames leave room", held, { ...early, earlier: 32, earlierHost: 3 }, passes, []);

// Frames in several fragments. Those that arrive in order in one batch are judged by their first fragment, and so are the parts of a
// TCP frame with a lost fragment.

const stride = 100;
const tcp = { ...call, protocol: 6, payload: `${zeros(12)}5010${zeros(6 + 242)}` };

function fragmentOf(
  frame: string,
  index: number,
  { id = 1, count = 3, size = stride, header = "00000000" } = {},
): string {
  const bytes = (header + frame).slice(2 * index * stride).slice(0, 2 * size);
  return hex(id, 4) + hex(index, 1) + hex(count, 1) + hex(size, 2) + bytes;
}

const long = { ...tcp, header: "01010040", networks: undefined as readonly number[] | undefined };

for (const [title, indexes, drop] of [
  ["in order", [0, 1, 2], "dropConfined"],
  ["out of order", [2, 0, 1], "dropConfined"],
  ["without its last one", [0, 1], "dropForged"],
] as const)
  testVariants(
    `a frame whose fragments arrive ${title} is delivered`,
    ({ header, networks, ...frame }: typeof long) => {
      const batch = indexes.map((index) => datagram(2, direct(0, fragmentOf(ipv4(frame), index, { header }))));
      return outcomeOf(...setUp, peer(2, { networks }), arrive(...batch), ...(indexes.length < 3 ? [wait(5)] : []));
    },
    { ...long, networks: [0] },
    passes,
    [
      ["source", others, "dropForged"],
      ["fromMac", bridgeOf(3), "dropForged"],
      ["target", outside(10), drop],
    ],
  );

function inOrder(frame: string, header = "00000000"): Promise<string> {
  const batch = [0, 1, 2].map((index) => datagram(2, direct(0, fragmentOf(frame + padding, index, { header }))));
  return outcomeOf(...setUp, { kind: "start-multicast" }, arrive(...batch));
}

testVariants(
  "a long frame is checked like a short one",
  ({ frame, header }: { frame: string; header: string }) => inOrder(frame, header),
  { frame: ipv4(call), header: "00000000" },
  passes,
  [
    ["frame", ipv4({ ...call, type: 0x8100 }), "dropMalformed"],
    ["frame", ipv4({ ...call, toMac: "01005e010101", protocol: 2 }), "membershipFrames"],
    ["header", "02000000", "dropVersion"],
    ["header", "00000001", "dropMalformed"],
    ["header", "01000000", "dropOffload"],
  ],
);

testVariants(
  "a first fragment that ends within the headers hides no address",
  ({ source, size, count }: { source: number; size: number; count: number }) => {
    const text = `00000000${ipv4({ ...call, source })}`.padEnd(2 * size * count, "0");
    const part = (index: number) =>
      `00000001${hex(index, 1)}${hex(count, 1)}${hex(size, 2)}${text.slice(2 * size * index, 2 * size * (index + 1))}`;
    return outcomeOf(
      ...setUp,
      arrive(...Array.from({ length: count }, (_, index) => datagram(2, direct(0, part(index))))),
    );
  },
  { source: own, size: 16, count: 20 },
  passes,
  [
    ["source", others, "dropForged"],
    // Together they are longer than any frame.
    ["size", 3_300, "dropMalformed"],
  ],
);

const second = { host: 2, network: 0, id: 1, index: 1, count: 3, size: stride };

testVariants(
  "a fragment joins the other fragments of its frame",
  ({ host, network, index, ...fields }: typeof second) => {
    const ofFrame = (at: number) => datagram(2, direct(0, fragmentOf(ipv4(tcp), at)));
    const middle = datagram(host, direct(network, fragmentOf(ipv4(tcp), index, fields)));
    return outcomeOf(...setUp, arrive(ofFrame(0), middle, ofFrame(2)));
  },
  second,
  passes,
  [
    ["host", 3, "nothing"],
    ["network", 1, "dropMalformed"],
    ["id", 2, "nothing"],
    ["index", 0, "nothing"],
    ["index", 3, "dropMalformed"],
    ["count", 4, "dropMalformed"],
    ["size", 99, "dropMalformed"],
  ],
);

testVariants(
  "the fragments of a flood come from one neighbour, and name one source",
  ({ first, named }: { first: number; named: number }) => {
    const frame = ipv4({ ...tcp, toMac: broadcast });
    const part = (index: number) => flood(index === 0 ? named : 2, 0, fragmentOf(frame, index), hex(index, 8));
    return outcomeOf(...setUp, arrive(datagram(first, part(0)), datagram(2, part(1)), datagram(2, part(2))));
  },
  { first: 2, named: 2 },
  passes,
  [
    ["first", 3, "nothing"],
    ["named", 4, "nothing"],
  ],
);

// Host 3 forges floods in the name of host 2.

testVariants(
  "a forged sequence number suppresses no flood of another network",
  ({ forgedIn, sentIn }: { forgedIn: number; sentIn: number }) => {
    const frame = whole(ipv4({ ...call, toMac: broadcast }));
    const forged = datagram(3, flood(2, forgedIn, frame, hex(0xffff_ffff, 8)));
    return outcomeOf(...setUp, arrive(forged), arrive(datagram(2, flood(2, sentIn, frame))));
  },
  { forgedIn: 7, sentIn: 1 },
  "network 1",
  [
    ["forgedIn", 0, "network 1"],
    ["forgedIn", 1, "dropFloodRepeated"],
    ["sentIn", 8, "dropFloodRepeated"],
  ],
);

testVariants(
  "forged fragments displace no flood of another neighbour",
  ({ sender }: { sender: number }) => {
    const frame = ipv4({ ...tcp, toMac: broadcast });
    const part = (index: number) => datagram(2, flood(2, 1, fragmentOf(frame, index), hex(index, 8)));
    const forged = Array.from({ length: 32 }, (_, at) =>
      datagram(sender, flood(2, 0, fragmentOf(frame, 0, { id: 10 + at }), hex(10 + at, 8))),
    );
    return outcomeOf(...setUp, arrive(part(0), part(1)), arrive(...forged), arrive(part(2)));
  },
  { sender: 3 },
  "network 1",
  [["sender", 2, "dropReassemblyFull"]],
);

// Host 2 has already sent from `earlier` MACs.

const carriers = {
  unicast: (frame: string) => [datagram(2, direct(0, whole(frame)))],
  fragments: (frame: string) => [0, 1, 2].map((index) => datagram(2, direct(0, fragmentOf(frame + padding, index)))),
  "flood in another name": (frame: string) => [datagram(2, flood(4, 0, whole(frame)))],
  "flood through another host": (frame: string) => [datagram(3, flood(2, 0, whole(frame)))],
};
const newMac = { networks: terms.networks, earlier: 4_096, mac: 5_000, carrier: "unicast" as keyof typeof carriers };

testVariants(
  "a confined host cannot fill the bridge with MACs",
  ({ networks, earlier, mac, carrier }: typeof newMac) => {
    const from = (number: number) =>
      ipv4({ ...call, toMac: chosenMac(1), fromMac: `06${hex(number, 5)}`, type: 0x9000 });
    const filling = Array.from({ length: earlier }, (_, number) => sent(from(number)));
    return outcomeOf(...setUp, peer(2, { networks }), ...filling, arrive(...carriers[carrier](from(mac))));
  },
  newMac,
  "dropConfined",
  [
    ["networks", undefined, passes],
    ["earlier", 4_095, passes],
    ["mac", 0, passes],
    ["carrier", "fragments", "dropConfined"],
    ["carrier", "flood in another name", "dropConfined"],
    ["carrier", "flood through another host", "dropConfined"],
  ],
);
