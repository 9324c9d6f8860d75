/**
 * The nftables rules that count flows. Packets add elements with counters to dynamic sets, keyed by client, server,
 * protocol and server port. Each packet is counted once, with its real addresses: after destination NAT and before
 * source NAT. The IP hooks count all packets that they see, and the bridge counts only the frames that bypass them.
 *
 * In the IP hooks, connection tracking tells which end is the server. In the bridge, the server is the end whose port
 * is below the ephemeral range (on Linux from 32768). If both ports are above or both below that limit, the set
 * `services` remembers the end that received the first packet.
 *
 * On a busy host, only the first packets of connections are counted for most of the time
 * (features/flows/README.md#counting-flows). These packets, and those for which a set is full, go to the spare
 * (overflow) sets of `spare-rules.ts`.
 */
import { namePrefix } from "../../host/containers/attachment.ts";
import { acceptedMark, overlayBridge, priorityFor, sleeveMark } from "../../host/devices/bridge.ts";
import { anyBridge, egressBridge } from "../../host/devices/network-devices.ts";
import { type ChainSpec, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { accept, counter, counterNamed, goto, match, type Rule, set, update } from "../../host/nftables/rules.ts";
import type { PacketSelector } from "../../host/nftables/selectors.ts";
import {
  type FlowIpVersion,
  flowCounters,
  flowSetsFilledByPackets,
  isPortless,
  keysOf,
  type MainKind,
  mainSets,
  packetKinds,
  spareSets,
  versions,
} from "./flow-sets.ts";
import { quotaSets, spareChains } from "./spare-rules.ts";

export const flowTables = [sectionOf("bridge", "flows"), sectionOf("inet", "flows")] as const;

const clientPorts = 32_768;
const protocolsWithPorts = ["tcp", "udp", "sctp"];

export interface Counting {
  /**
   * The IP versions whose bridged frames bypass the IP hooks (br_netfilter is off), and so are counted in the bridge.
   */
  readonly switched: readonly FlowIpVersion[];
  /** The mesh's IPv4 range, as a prefix. */
  readonly range: string;
  /**
   * Which packets are counted. `openings` counts the packets that open a connection or first answer it, and all packets
   * without ports. It also counts all bridged datagrams, because the bridge cannot recognize the first of a flow.
   * `tracked openings` is the same without these bridged datagrams.
   */
  readonly packets: "all" | "openings" | "tracked openings";
}

/** For each kind of packet with ports, the connection tracking matches that recognize it. */
const trackedKinds = [
  ["returned", [match("ct direction", "==", "reply")]],
  ["sent", [match("ct state", "==", "established"), match("ct direction", "==", "original")]],
  ["opening", [match("ct state", "==", ["new", "related"]), match("ct direction", "==", "original")]],
] as const;

export function flowRules({ switched, range, packets }: Counting): readonly TableSpec[] {
  const services = versions.map((version) =>
    flowSetsFilledByPackets(`services${version}`, [`ipv${version}_addr`, "inet_proto", "inet_service"]),
  );
  const isAll = packets === "all";
  const untracked = packets === "tracked openings" ? [[match("meta l4proto", "==", ["udp", "sctp"]), accept]] : [];
  const firstFrameRules = [
    ...switched.map(laterFragment),
    ...(isAll ? (switched.includes(4) ? switchedShortcuts : []) : [laterSegment, ...untracked]),
  ];
  const firstPacketRules = isAll ? trackedShortcuts : laterPackets;
  return flowTables.map((table) => {
    const isBridge = table.family === "bridge";
    const counted = (isBridge ? switched : versions).map((version) => [isVersion(version), goto(`counted${version}`)]);
    // Install no hook chains if there is nothing to count, because even an empty chain costs time for each packet.
    const stages = counted.length === 0 ? [] : isBridge ? frameStages : packetStages;
    const chains = [
      ...versions.flatMap((version) => [
        ...countingChains(version, !isBridge, isAll),
        ...spareChains(version, range, isAll),
      ]),
      { name: "counted", rules: [...(isBridge ? firstFrameRules : firstPacketRules), ...counted] },
      ...(isBridge ? [] : [{ name: "own", rules: [...(isAll ? [] : laterPackets), ...ownPacketRules] }]),
      ...stages,
    ];
    return { ...table, counters: flowCounters, sets: [...mainSets, ...spareSets, ...quotaSets, ...services], chains };
  });
}

/**
 * A rule that skips all fragments of a bridged packet but the first. They have no ports and no ICMP type, but some kernels
 * would read those from their data, and so count a flow that does not exist. The IP hooks see only reassembled packets.
 */
const laterFragment = (version: FlowIpVersion): Rule => [
  isVersion(version),
  version === 4 ? match("ip frag-off", "==", 0x1fff) : match("frag frag-off", "==", 0xfff8),
  accept,
];
const laterSegment: Rule = [match("tcp flags", "!=", "syn"), accept];
/**
 * Rules that skip all but the first packets of a connection. Connection tracking marks a connection as confirmed after
 * its first packet, and as assured after the handshake.
 */
const laterPackets: readonly Rule[] = [
  [match("ct status", "==", "assured"), accept],
  [
    match("ct status", "==", "confirmed"),
    match("ct direction", "==", "original"),
    match("meta l4proto", "==", protocolsWithPorts),
    accept,
  ],
];

const isVersion = (version: FlowIpVersion) => match("meta protocol", "==", version === 4 ? "ip" : "ip6");
const count = goto("counted");
const countIpv4 = (kind: MainKind): Rule => [update(`${kind}4`, keysOf(4)[kind], counter), accept];
const isUnicast = match("meta pkttype", "==", "host");

/**
 * A fast path that counts tracked IPv4 packets of TCP, UDP and SCTP with a single rule, because most packets are of
 * this kind. If a set is full, the packet continues to the other chains, which count it in the spare (overflow) sets.
 */
const trackedShortcuts: readonly Rule[] = trackedKinds.map(([kind, isOfKind]) => [
  ...isOfKind,
  match("meta l4proto", "==", protocolsWithPorts),
  ...countIpv4(kind),
]);

const isFromServer = [match("th sport", "<", clientPorts), match("th dport", ">=", clientPorts)];
const isToServer = [match("th sport", ">=", clientPorts), match("th dport", "<", clientPorts)];

/** A fast path that counts bridged IPv4 frames with a single rule, if their ports show which end is the server. */
const switchedShortcuts: readonly Rule[] = [
  [...isFromServer, match("meta l4proto", "==", protocolsWithPorts), ...countIpv4("returned")],
  [match("meta l4proto", "==", "udp"), ...isToServer, ...countIpv4("sent")],
  [match("tcp flags", "!=", "syn"), ...isToServer, ...countIpv4("sent")],
];

/** Counts the frames from bridge ports of containers, other hosts and LANs. Frames on other bridges are not counted. */
const frameStages = stageChains({
  frame_accounting: [
    match("iifname", "==", `${namePrefix}*`),
    match("iifname", "==", "weave-*"),
    match("meta priority", "==", priorityFor(sleeveMark)),
  ].map((isOurPort) => [isOurPort, match("meta pkttype", "==", "other"), count]),
});

function onOurBridges(field: "iifname" | "oifname", ...then: Rule): readonly Rule[] {
  return [
    [match(field, "==", anyBridge), match(field, "!=", "weave-*"), ...then],
    [match(field, "==", egressBridge), ...then],
  ];
}

const packetStages = stageChains({
  input_accounting: onOurBridges("iifname", count),
  // Count only unicast frames, because a flooded frame passes the forward hook once for each bridge port.
  forward_accounting: [
    [match("iifname", "==", overlayBridge), isUnicast, count],
    ...onOurBridges("iifname", isUnicast, count),
    // Skip invalid packets from outside. By its ports, a stranger's forged answer would count as the container's flow.
    ...onOurBridges("oifname", isUnicast, match("ct state", "!=", "invalid"), count),
  ],
  // Count only the host's own packets here. Bridged packets have `acceptedMark` from the bridge's rules, and the chain
  // `own` skips forwarded packets, which have an incoming interface.
  output_accounting: [[match("meta mark &", "==", acceptedMark), accept], ...onOurBridges("oifname", goto("own"))],
});

/**
 * The rules for packets that the host itself sends. They are counted after source NAT, so the real addresses of a
 * translated packet are taken from connection tracking.
 */
const ownPacketRules: readonly Rule[] = [
  [match("meta iif", "!=", 0), accept],
  [match("fib saddr type", "!=", "local"), accept],
  [match("ct status", "!=", ["snat", "dnat"]), count],
  ...versions.flatMap((version) => {
    const ip = version === 4 ? "ip" : "ip6";
    const ends: readonly PacketSelector[] = [`ct original ${ip} saddr`, `ct reply ${ip} saddr`, "meta l4proto"];
    const countAs = (kind: MainKind, isOfKind: Rule): Rule => {
      const key = isPortless(kind) ? ends : [...ends, "ct reply proto-src" as const];
      return [isVersion(version), ...isOfKind, update(`${kind}${version}`, key, counter), accept];
    };
    const hasPorts = match("meta l4proto", "==", protocolsWithPorts);
    const icmpType = version === 4 ? "icmp type" : "icmpv6 type";
    return [
      ...trackedKinds.map(([kind, isOfKind]) => countAs(kind, [hasPorts, ...isOfKind])),
      countAs("portless", [match(icmpType, "==", "echo-request")]),
      countAs("answered", [match(icmpType, "==", "echo-reply")]),
    ];
  }),
  [count],
];

/**
 * Builds the chains that classify and count the packets of one IP version.
 * @param isTracked whether connection tracking has seen the packets
 * @param isAll whether packets with ports are counted in the main sets, and not only in the spare (overflow) sets
 */
function countingChains(version: FlowIpVersion, isTracked: boolean, isAll: boolean): readonly ChainSpec[] {
  const ip = version === 4 ? "ip" : "ip6";
  const source = `${ip} saddr` as const;
  const destination = `${ip} daddr` as const;
  const keys = keysOf(version);
  const name = (what: string) => `${what}${version}`;
  const tracked = trackedKinds.map(([kind, isOfKind]) => [...isOfKind, goto(name(kind))]);
  const ports = [
    ...(isTracked ? tracked : []),
    [...isFromServer, goto(name("returned"))],
    [...isToServer, goto(name("to_server"))],
    [match([source, "meta l4proto", "th sport"], "==", set(name("services"))), goto(name("returned"))],
    [update(name("services"), [destination, "meta l4proto", "th dport"])],
    [goto(name("to_server"))],
  ];
  const toServer = [[match("tcp flags", "==", "syn"), goto(name("opening"))], [goto(name("sent"))]];
  const icmpType = version === 4 ? "icmp type" : "icmpv6 type";
  const all = [
    ...protocolsWithPorts.map((protocol) => [match("meta l4proto", "==", protocol), goto(name("ports"))]),
    [match(icmpType, "==", "echo-reply"), goto(name("answered"))],
    [match(icmpType, "==", "echo-request"), goto(name("portless"))],
    // Skip all other ICMP. Errors and neighbour discovery are not connections, and policies do not apply to them.
    [match("meta l4proto", "==", version === 4 ? "icmp" : "icmpv6"), accept],
    [goto(name("portless"))],
  ];
  return [
    ...packetKinds.map((kind) => {
      const counting = [update(name(kind), keys[kind], counter), accept];
      if (isPortless(kind))
        return { name: name(kind), rules: [counting, [counterNamed("missed"), counterNamed("lost")]] };
      const toSpare = [goto(name(kind === "returned" ? "replied" : "asked"))];
      return { name: name(kind), rules: isAll ? [counting, toSpare] : [toSpare] };
    }),
    { name: name("to_server"), rules: toServer },
    { name: name("ports"), rules: ports },
    { name: name("counted"), rules: all },
  ];
}
