/**
 * Checks the source address of packets from the mesh, before connection tracking sees them (decision 0140). Connection tracking takes
 * a packet's word for who sent it. One packet in a victim's name would make the attacker's next packets count as replies of that victim.
 *
 * These rules are part of the anti-spoofing tables (spoof-rules.ts), so every host has them. The family `bridge` judges frames that
 * the bridge passes on, because it sees their port. The family `inet` judges packets for the host's IP stack, because it sees the routes.
 */
import { familyOf, type IpFamily, ipFamilies, linkLocalIpv6 } from "../base/ip.ts";
import { namePrefix } from "./attachment.ts";
import { misaddressedPriority, overlayBridge, priorityFor, sleeveMark } from "./bridge.ts";
import { type ChainSpec, chainsFrom, type SetSpec, setOf } from "./kernel/state.ts";
import { anyBridge } from "./network-devices.ts";
import {
  accept,
  addToMark,
  assign,
  drop,
  goto,
  type Interval,
  jump,
  match,
  type NamedSet,
  notrack,
  type Rule,
  removeFromMark,
  set,
} from "./nftables/rules.ts";
import { addressType } from "./nftables/types.ts";

/** The address lists of the source check. The intervals of a list are of both families, and do not overlap. */
export interface Sources {
  /** The mesh's range. The datapath process checks which host may use these sources (decision 0065). */
  readonly mesh: readonly Interval[];
  /** `mesh`, and the addresses outside it that this host's containers have. */
  readonly receivers: readonly Interval[];
  /** The host's own addresses and networks outside the mesh. */
  readonly elsewhere: readonly Interval[];
  /** The host's own addresses on other interfaces, also those that lie in the range or in a container's LAN. */
  readonly own: readonly Interval[];
  /** The public addresses that are not behind an approved route. */
  readonly internet: readonly Interval[];
  /** The IPv4 addresses behind announced routes. Their replies come to the host's own address on the mesh. */
  readonly routed: readonly Interval[];
  /** The ports of this host's containers that `weave publish` forwards to. */
  readonly published: readonly PublishedPorts[];
}

export interface PublishedPorts {
  /** Of either family. */
  readonly address: string;
  readonly protocol: "tcp" | "udp";
  readonly ports: Interval;
}

/** The part of a table. `arriving` belongs to the start of its chain in the hook `prerouting`. */
interface Part {
  readonly sets: readonly SetSpec[];
  readonly chains: readonly ChainSpec[];
  readonly arriving: readonly Rule[];
}

type AddressList = Exclude<keyof Sources, "published">;

/**
 * The frame is addressed to the host's MAC. The family `inet` cannot see that by itself, because br_netfilter presents every unicast frame
 * as one for the host. The bit is cleared before connection tracking, so other programs' routing rules never see it.
 */
const forHostMark = 0x02;

const headerOf = { IPv4: "ip", IPv6: "ip6" } as const;
const groupsOf = { IPv4: ["224.0.0.0/4", "255.255.255.255"], IPv6: ["ff00::/8"] } as const;

const leave = { verdict: "return" } as const;
const forged = drop("forged_source");
const isForHost = match("meta pkttype", "==", "host");
/** Routers on the path send these from their own addresses. Connection tracking begins no connection for them. */
const isPathError = match("icmp type", "==", ["destination-unreachable", "time-exceeded"]);
/** A strict reverse-path check (RFC 3704) that does not depend on `rp_filter`. */
const hasNoReturnRoute = match("fib saddr . iif oif", "==", 0);

const pathErrors = {
  IPv4: isPathError,
  IPv6: match("icmpv6 type", "==", ["destination-unreachable", "packet-too-big", "time-exceeded"]),
};
/** The masks cover the offset, and in `fragments` also the flag "more fragments". */
const fragments = { IPv4: match("ip frag-off", "==", 0x3fff), IPv6: match("frag frag-off", "==", 0xfff9) };
const laterFragments = { IPv4: match("ip frag-off", "==", 0x1fff), IPv6: match("frag frag-off", "==", 0xfff8) };

type SetName = AddressList | "published_containers" | "published_ports";

const setName = (list: SetName, family: IpFamily) => `${list}${family === "IPv4" ? 4 : 6}`;
const isIn = (end: "saddr" | "daddr", list: SetName, family: IpFamily) =>
  match(`${headerOf[family]} ${end}`, "==", set(setName(list, family)));
const inBothFamilies = (ruleOf: (family: IpFamily) => Rule) => ipFamilies.map(ruleOf);

/** Without `sources` the kernel keeps the elements that an earlier router wrote. */
function addressSet(sources: Sources | undefined, list: AddressList, family: IpFamily): SetSpec {
  const named: NamedSet = { name: setName(list, family), key: addressType[family], flags: ["interval"] };
  const isOfFamily = ({ from }: Interval) => String(from).includes(":") === (family === "IPv6");
  return sources === undefined ? named : setOf(named, sources[list].filter(isOfFamily));
}

function publishedSets(sources: Sources | undefined, family: IpFamily): readonly SetSpec[] {
  const published = sources?.published.filter(({ address }) => familyOf(address) === family);
  return [
    {
      name: setName("published_ports", family),
      key: [addressType[family], "inet_proto", "inet_service"],
      flags: ["interval"],
      elements: published?.map(({ address, protocol, ports }) => ({ key: [address, protocol, ports] })),
    },
    {
      name: setName("published_containers", family),
      key: addressType[family],
      elements: published?.map(({ address }) => ({ key: address })),
    },
  ];
}

const frameChains: Readonly<Record<string, readonly Rule[]>> = {
  /** Frames from other hosts and from LAN ports. */
  sources: [
    [isForHost, addToMark(forHostMark), goto("for_host")],
    ...inBothFamilies((family) => [isIn("saddr", "own", family), jump("from_own")]),
    ...inBothFamilies((family) => [isIn("saddr", "mesh", family), leave]),
    // Every link has these, and no host forwards to them.
    [match("ip6 saddr", "==", linkLocalIpv6), leave],
    // No machine sends from a group's address (RFC 1122, 3.2.1.3). Connection tracking would take it for the reply to a broadcast.
    ...inBothFamilies((family) => [match(`${headerOf[family]} saddr`, "==", groupsOf[family]), forged]),
    ...inBothFamilies((family) => [isIn("saddr", "elsewhere", family), goto("from_elsewhere")]),
    ...inBothFamilies((family) => [
      isIn("daddr", "mesh", family),
      isIn("saddr", "internet", family),
      goto("from_internet"),
    ]),
    // Policies need connection tracking for all that a container may receive.
    ...inBothFamilies((family) => [isIn("daddr", "receivers", family), leave]),
    ...inBothFamilies((family) => [match(`${headerOf[family]} daddr`, "==", groupsOf[family]), leave]),
    // Between the devices of two LANs. Without tracking, the host neither remembers nor translates these packets.
    [notrack],
  ],
  /**
   * The family `inet` sees a packet only after its reassembly, which ignores the interface. So a forged fragment could become a part of
   * a datagram in one of the host's other networks, or make the host send an ICMP error there when the reassembly times out.
   */
  for_host: [
    ...inBothFamilies((family) => [isIn("saddr", "mesh", family), leave]),
    // A route may lead to a network with the same addresses as one of the host's.
    [isIn("daddr", "mesh", "IPv4"), isIn("saddr", "routed", "IPv4"), leave],
    ...inBothFamilies((family) => [isIn("saddr", "elsewhere", family), fragments[family], forged]),
    ...inBothFamilies((family) => [isIn("daddr", "elsewhere", family), fragments[family], forged]),
    ...inBothFamilies((family) => [isIn("daddr", "own", family), fragments[family], forged]),
  ],
  /**
   * Every stateful firewall would take a tracked frame for the host's own connection, and accept the "replies". The host's real frames
   * come this way only through a LAN port, for a device or for a container's address in that LAN.
   */
  from_own: [
    ...inBothFamilies((family) => [isIn("daddr", "mesh", family), forged]),
    ...inBothFamilies((family) => [isIn("daddr", "receivers", family), leave]),
    [notrack],
  ],
  /** A LAN port may lead to a network that the host is on too, or to one with the same addresses. Its devices still reach each other. */
  from_elsewhere: [...inBothFamilies((family) => [isIn("daddr", "receivers", family), forged]), [notrack]],
  from_internet: [
    ...inBothFamilies((family) => [isIn("daddr", "published_containers", family), pathErrors[family], leave]),
    // Only the first fragment has the port, and the container discards the others without it.
    ...inBothFamilies((family) => [isIn("daddr", "published_containers", family), laterFragments[family], leave]),
    ...inBothFamilies((family) => [
      match([`${headerOf[family]} daddr`, "meta l4proto", "th dport"], "==", set(setName("published_ports", family))),
      leave,
    ]),
    [forged],
  ],
};

/**
 * For frames that the bridge passes to a container. `from_elsewhere` lets broadcasts and multicast pass for the sake of LAN ports. But a
 * container would send its reply by its egress interface, to the real machine with the forged address.
 */
export const containerCopyRules: readonly Rule[] = ipFamilies.flatMap((family) => {
  const fromOtherHost = match("iifname", "==", "weave-*");
  const toGroup = match(`${headerOf[family]} daddr`, "==", groupsOf[family]);
  return [
    [fromOtherHost, isIn("saddr", "elsewhere", family), forged],
    [fromOtherHost, toGroup, isIn("saddr", "own", family), forged],
  ];
});

/** For the family `bridge`. `sources` undefined: as they are. */
export function sourceFrames(sources: Sources | undefined): Part {
  const lists = ["mesh", "receivers", "elsewhere", "own", "internet"] as const;
  return {
    sets: [
      ...lists.flatMap((list) => ipFamilies.map((family) => addressSet(sources, list, family))),
      addressSet(sources, "routed", "IPv4"),
      ...ipFamilies.flatMap((family) => publishedSets(sources, family)),
    ],
    chains: chainsFrom(frameChains),
    arriving: [
      [match("iifname", "==", "weave-*"), jump("sources")],
      // A LAN port gives its frames this priority (features/lan/lan-rules.ts).
      [match("meta priority", "==", priorityFor(sleeveMark)), jump("sources")],
      // spoof-rules.ts checks the sources of containers. But a container must not reach a host that has no route back to it.
      [match("iifname", "==", `${namePrefix}*`), isForHost, addToMark(forHostMark)],
    ],
  };
}

const packetChains: Readonly<Record<string, readonly Rule[]>> = {
  sources: [
    [match("iifname", "==", "weave-*"), goto("from_routed_mesh")],
    [match("meta mark &", "==", forHostMark), removeFromMark(forHostMark), goto("for_host")],
    // Destination NAT would turn a frame for another MAC into a packet for one of the host's published ports.
    [match("fib daddr type", "==", "local"), hasNoReturnRoute, notrack],
    [match("meta pkttype", "!=", "host"), hasNoReturnRoute, goto("for_all")],
  ],
  /** From the TAP device and the tunnels of a routed mesh. */
  from_routed_mesh: [[isIn("saddr", "mesh", "IPv4"), leave], [forged]],
  /** The host would accept or forward these packets. */
  for_host: [
    // Connection tracking does not know on which link such an address is.
    [match("ip6 saddr", "==", linkLocalIpv6), match("fib daddr . iif type", "!=", "local"), forged],
    [match("fib saddr . iif oif", "!=", 0), leave],
    [isIn("saddr", "mesh", "IPv4"), drop("not_exposed")],
    // The host masquerades its containers' packets for a route, and finds the return route only after it has undone that.
    [match("fib daddr . iif type", "==", "local"), isIn("saddr", "routed", "IPv4"), leave],
    [match("fib daddr . iif type", "==", "local"), isPathError, leave],
    [forged],
  ],
  /** Broadcasts and multicast from a source that the host does not reach by this bridge. Only the host's own copy is dropped. */
  for_all: [
    // The querier's IGMP, and IPv6's duplicate address detection.
    [match("ip saddr", "==", "0.0.0.0"), leave],
    [match("ip6 saddr", "==", "::"), match("meta l4proto", "==", "icmpv6"), leave],
    // With br_netfilter this hook comes before the bridge, which then drops the copy (spoof-rules.ts). Otherwise `hostCopyRule` does.
    [assign("meta priority", misaddressedPriority)],
  ],
};

/**
 * Ends the source check for unicast that br_netfilter only shows to the hooks of IP. The bridge's rules have checked it, and the later rules
 * concern only packets for the host.
 */
const switchedPacketShortcut: Rule = [
  match("iifname", "==", overlayBridge),
  isForHost,
  match("meta mark &", "!=", forHostMark),
  match("fib daddr type", "!=", "local"),
  accept,
];

/** For the stage `input_access`. Connection tracking keeps no entry for a packet that is dropped there. */
export const hostCopyRule: Rule = [
  match("iifname", "==", anyBridge),
  match("meta priority", "==", misaddressedPriority),
  // The tunnels of a routed mesh are no bridges, so their frames have no copies.
  match("iifname", "!=", "weave-*"),
  drop("not_exposed"),
];

/** For the family `inet`. `sources` undefined: as they are. */
export function sourcePackets(sources: Sources | undefined): Part {
  return {
    sets: [addressSet(sources, "mesh", "IPv4"), addressSet(sources, "routed", "IPv4")],
    chains: chainsFrom(packetChains),
    arriving: [switchedPacketShortcut, [match("iifname", "==", anyBridge), jump("sources")]],
  };
}
