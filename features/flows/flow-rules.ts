/**
 * The rules that count which addresses communicate: elements that packets create themselves, with counters, keyed by
 * client, server, protocol and the server's port. Each packet counts once, with the addresses of the real ends: after destination NAT
 * and before source NAT. The hooks of IP count all that they see, and the bridge only the frames that it switches past them.
 *
 * For the hooks of IP, connection tracking knows the server. For the bridge it is the end whose port is below the range of clients'
 * ports (Linux: 32768 on). Where both ports are above or below it, `services` remembers the end that received the first packet.
 *
 * Where many packets pass, only the first packets of connections are counted for most of the time (decision 0023). These, and the
 * packets that find a set full, go to the spare sets (`spare-rules.ts`).
 */
import { namePrefix } from "../../host/attachment.ts";
import { acceptedMark, overlayBridge, priorityFor, sleeveMark } from "../../host/bridge.ts";
import { type ChainSpec, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { anyBridge, egressBridge } from "../../host/network-devices.ts";
import { accept, counter, counterNamed, goto, match, type Rule, set, update } from "../../host/nftables/rules.ts";
import type { Selector } from "../../host/nftables/selectors.ts";
import {
  filledByPackets,
  flowCounters,
  isPortless,
  keysOf,
  kinds,
  type MainKind,
  mainSets,
  spareSets,
  type Version,
  versions,
} from "./flow-sets.ts";
import { quotaSets, spareChains } from "./spare-rules.ts";

export const flowTables = [sectionOf("bridge", "flows"), sectionOf("inet", "flows")] as const;

const clientPorts = 32_768;
const protocolsWithPorts = ["tcp", "udp", "sctp"];

export interface Counting {
  /** The versions of IP whose bridged frames do not pass the hooks of IP. */
  readonly switched: readonly Version[];
  /** The mesh's IPv4 range, as a prefix. */
  readonly range: string;
  /**
   * `openings`: only the packets that begin a connection or first answer it, all packets without ports, and all switched datagrams, because the bridge cannot tell
   * the first of these. `tracked openings`: without those datagrams.
   */
  readonly packets: "all" | "openings" | "tracked openings";
}

/** How connection tracking tells the kind of a packet with ports. */
const trackedKinds = [
  ["returned", [match("ct direction", "==", "reply")]],
  ["sent", [match("ct state", "==", "established"), match("ct direction", "==", "original")]],
  ["opening", [match("ct state", "==", ["new", "related"]), match("ct direction", "==", "original")]],
] as const;

export function flowRules({ switched, range, packets }: Counting): readonly TableSpec[] {
  const services = versions.map((version) =>
    filledByPackets(`services${version}`, [`ipv${version}_addr`, "inet_proto", "inet_service"]),
  );
  const isAll = packets === "all";
  const untracked = packets === "tracked openings" ? [[match("meta l4proto", "==", ["udp", "sctp"]), accept]] : [];
  const firstFrameRules = isAll ? (switched.includes(4) ? switchedShortcuts : []) : [laterSegment, ...untracked];
  const firstPacketRules = isAll ? trackedShortcuts : laterPackets;
  return flowTables.map((table) => {
    const isBridge = table.family === "bridge";
    const counted = (isBridge ? switched : versions).map((version) => [isVersion(version), goto(`counted${version}`)]);
    // Even an empty chain in a stage would cost each packet something.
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

const laterSegment: Rule = [match("tcp flags", "!=", "syn"), accept];
/** Connection tracking confirms a connection after its first packet, and assures it after the handshake. */
const laterPackets: readonly Rule[] = [
  [match("ct status", "==", "assured"), accept],
  [
    match("ct status", "==", "confirmed"),
    match("ct direction", "==", "original"),
    match("meta l4proto", "==", protocolsWithPorts),
    accept,
  ],
];

const isVersion = (version: Version) => match("meta protocol", "==", version === 4 ? "ip" : "ip6");
const count = goto("counted");
const countIpv4 = (kind: MainKind): Rule => [update(`${kind}4`, keysOf(4)[kind], counter), accept];
const isUnicast = match("meta pkttype", "==", "host");

/**
 * Count tracked TCP, UDP and SCTP of IPv4 in one rule each, because most packets are of this kind. If a set is full, the packet goes
 * on to the other chains, which take it to the spare sets.
 */
const trackedShortcuts: readonly Rule[] = trackedKinds.map(([kind, isOfKind]) => [
  ...isOfKind,
  match("meta l4proto", "==", protocolsWithPorts),
  ...countIpv4(kind),
]);

const isFromServer = [match("th sport", "<", clientPorts), match("th dport", ">=", clientPorts)];
const isToServer = [match("th sport", ">=", clientPorts), match("th dport", "<", clientPorts)];

/** As `trackedShortcuts`, for frames whose ports show which end is the server. */
const switchedShortcuts: readonly Rule[] = [
  [...isFromServer, match("meta l4proto", "==", protocolsWithPorts), ...countIpv4("returned")],
  [match("meta l4proto", "==", "udp"), ...isToServer, ...countIpv4("sent")],
  [match("tcp flags", "!=", "syn"), ...isToServer, ...countIpv4("sent")],
];

/** The ports of containers, of other hosts, and of LANs. The frames of other bridges are not ours to count. */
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
  // A flooded frame passes this stage once for each port.
  forward_accounting: [
    [match("iifname", "==", overlayBridge), isUnicast, count],
    ...onOurBridges("iifname", isUnicast, count),
    ...onOurBridges("oifname", isUnicast, count),
  ],
  // Forwarded packets have an incoming interface, and the gate's rules in the bridge have marked the bridged ones.
  output_accounting: [[match("meta mark &", "==", acceptedMark), accept], ...onOurBridges("oifname", goto("own"))],
});

/** The host's own packets are counted after source NAT, so a translated one gets the real ends from connection tracking. */
const ownPacketRules: readonly Rule[] = [
  [match("meta iif", "!=", 0), accept],
  [match("fib saddr type", "!=", "local"), accept],
  [match("ct status", "!=", ["snat", "dnat"]), count],
  ...versions.flatMap((version) => {
    const ip = version === 4 ? "ip" : "ip6";
    const ends: readonly Selector[] = [`ct original ${ip} saddr`, `ct reply ${ip} saddr`, "meta l4proto"];
    const countAs = (kind: MainKind, ...isOfKind: Rule): Rule => {
      const key = isPortless(kind) ? ends : [...ends, "ct reply proto-src" as const];
      return [isVersion(version), ...isOfKind, update(`${kind}${version}`, key, counter), accept];
    };
    const hasPorts = match("meta l4proto", "==", protocolsWithPorts);
    const icmpType = version === 4 ? "icmp type" : "icmpv6 type";
    return [
      ...trackedKinds.map(([kind, isOfKind]) => countAs(kind, hasPorts, ...isOfKind)),
      countAs("portless", match(icmpType, "==", "echo-request")),
      countAs("answered", match(icmpType, "==", "echo-reply")),
    ];
  }),
  [count],
];

/** `isTracked`: connection tracking has seen the packets. `isAll`: the main sets count the packets with ports. */
function countingChains(version: Version, isTracked: boolean, isAll: boolean): readonly ChainSpec[] {
  const ip = version === 4 ? "ip" : "ip6";
  const [source, destination] = [`${ip} saddr`, `${ip} daddr`] as const;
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
    // Errors and neighbour discovery are not connections, and policies do not judge them. Later fragments have no type.
    [match("meta l4proto", "==", version === 4 ? "icmp" : "icmpv6"), accept],
    [goto(name("portless"))],
  ];
  return [
    ...kinds.map((kind) => {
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
