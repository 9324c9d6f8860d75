/**
 * Checks the source address of packets from the mesh, before connection tracking sees them
 * (features/sources/README.md#source-checks). Connection tracking trusts the source address. After one packet forged
 * with a victim's address, the attacker's next packets would count as replies to that victim.
 *
 * These rules are part of the anti-spoofing tables (spoof-rules.ts), so every host has them. The family `bridge` checks
 * bridged frames, because it sees their port. The family `inet` checks packets for the host's IP stack, because it can
 * look up routes.
 */
import { familyOf, type IpFamily, ipFamilies, linkLocalIpv6 } from "../../base/ip.ts";
import { namePrefix } from "../containers/attachment.ts";
import { misaddressedPriority, overlayBridge, priorityFor, sleeveMark } from "../devices/bridge.ts";
import { anyBridge, egressBridge } from "../devices/network-devices.ts";
import { type ChainSpec, chainsFrom, type SetSpec, setOf } from "../kernel/state.ts";
import {
  accept,
  addToMark,
  assign,
  drop,
  goto,
  type Interval,
  isFromProgram,
  jump,
  match,
  type NamedSet,
  notrack,
  type Rule,
  removeFromMark,
  set,
} from "../nftables/rules.ts";
import { addressType } from "../nftables/types.ts";
import { hasOptions } from "./header-rules.ts";

/** The address lists of the source check. Each list holds IPv4 and IPv6 intervals, which must not overlap. */
export interface SourceLists {
  /** The mesh's range. The datapath process checks which host may use these sources (decision 0065). */
  readonly mesh: readonly Interval[];
  /** The addresses at which containers receive: `mesh`, plus the addresses of this host's containers outside it. */
  readonly receivers: readonly Interval[];
  /** The host's own addresses and networks outside the mesh. */
  readonly elsewhere: readonly Interval[];
  /** The host's own addresses on other interfaces, also those that lie in the range or in a container's LAN. */
  readonly own: readonly Interval[];
  /** The public addresses that are not behind an approved route. */
  readonly internet: readonly Interval[];
  /**
   * The IPv4 addresses of the outside networks to which gateways announce routes. Replies from there arrive at the
   * host's own address on the mesh.
   */
  readonly routed: readonly Interval[];
  /** The ports of this host's containers that `weave publish` forwards to. */
  readonly published: readonly PublishedPorts[];
}

export interface PublishedPorts {
  /** The container's IPv4 or IPv6 address. */
  readonly address: string;
  readonly protocol: "tcp" | "udp";
  readonly ports: Interval;
}

/** The additions to an anti-spoofing section. The rules in `arriving` go at the start of its source check. */
interface Part {
  readonly sets: readonly SetSpec[];
  readonly chains: readonly ChainSpec[];
  readonly arriving: readonly Rule[];
}

type AddressList = Exclude<keyof SourceLists, "published">;

/**
 * The packet mark of a frame that is addressed to the host's MAC. The family `inet` cannot see that by itself, because
 * br_netfilter presents every unicast frame as addressed to the host. The bit is cleared before connection tracking,
 * so other programs' routing rules never see it.
 */
const forHostMark = 0x02;

const headerOf = { IPv4: "ip", IPv6: "ip6" } as const;
const groupsOf = { IPv4: ["224.0.0.0/4", "255.255.255.255"], IPv6: ["ff00::/8"] } as const;

const leave = { verdict: "return" } as const;
const forged = drop("forged_source");
const isForHost = match("meta pkttype", "==", "host");
/** Matches the ICMP errors that routers on the path send from their own addresses. They create no conntrack entry. */
const isPathError = match("icmp type", "==", ["destination-unreachable", "time-exceeded"]);
/** A strict reverse-path check (RFC 3704) that does not depend on `rp_filter`. */
const hasNoReturnRoute = match("fib saddr . iif oif", "==", 0);

const pathErrors = {
  IPv4: isPathError,
  IPv6: match("icmpv6 type", "==", ["destination-unreachable", "packet-too-big", "time-exceeded"]),
};
/** `fragments` matches any fragment (offset or "more fragments" set). `laterFragments` matches all but the first. */
const fragments = { IPv4: match("ip frag-off", "==", 0x3fff), IPv6: match("frag frag-off", "==", 0xfff9) };
const laterFragments = { IPv4: match("ip frag-off", "==", 0x1fff), IPv6: match("frag frag-off", "==", 0xfff8) };

type SetName = AddressList | "published_containers" | "published_ports";

const setName = (list: SetName, family: IpFamily) => `${list}${family === "IPv4" ? 4 : 6}`;
const isIn = (end: "saddr" | "daddr", list: SetName, family: IpFamily) =>
  match(`${headerOf[family]} ${end}`, "==", set(setName(list, family)));
const inBothFamilies = (ruleOf: (family: IpFamily) => Rule) => ipFamilies.map(ruleOf);

/** Declares the set for an address list. Without `sources`, it keeps the elements that an earlier router wrote. */
function addressSet(sources: SourceLists | undefined, list: AddressList, family: IpFamily): SetSpec {
  const named: NamedSet = { name: setName(list, family), key: addressType[family], flags: ["interval"] };
  const isOfFamily = ({ from }: Interval) => String(from).includes(":") === (family === "IPv6");
  return sources === undefined ? named : setOf(named, sources[list].filter(isOfFamily));
}

function publishedSets(sources: SourceLists | undefined, family: IpFamily): readonly SetSpec[] {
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
  /** Checks the source address of frames from other hosts and from LAN ports. */
  sources: [
    [isForHost, addToMark(forHostMark), goto("for_host")],
    ...inBothFamilies((family) => [isIn("saddr", "own", family), jump("from_own")]),
    ...inBothFamilies((family) => [isIn("saddr", "mesh", family), leave]),
    // Allow IPv6 link-local sources: every link has these addresses, and no host forwards packets to them.
    [match("ip6 saddr", "==", linkLocalIpv6), leave],
    // A multicast or broadcast source is invalid (RFC 1122, 3.2.1.3). Conntrack would take such a packet for the reply
    // to an earlier broadcast.
    ...inBothFamilies((family) => [match(`${headerOf[family]} saddr`, "==", groupsOf[family]), forged]),
    ...inBothFamilies((family) => [isIn("saddr", "elsewhere", family), goto("from_elsewhere")]),
    ...inBothFamilies((family) => [
      isIn("daddr", "mesh", family),
      isIn("saddr", "internet", family),
      goto("from_internet"),
    ]),
    // Keep connection tracking for everything that a container may receive, because policies need it.
    ...inBothFamilies((family) => [isIn("daddr", "receivers", family), leave]),
    ...inBothFamilies((family) => [match(`${headerOf[family]} daddr`, "==", groupsOf[family]), leave]),
    // The remaining frames pass between the devices of two LANs. Do not track them, so the host does not NAT them.
    [notrack],
  ],
  /**
   * Drops forged fragments for the host. The family `inet` sees a packet only after reassembly, which ignores the
   * interface. So a forged fragment could become part of a datagram from one of the host's other networks, or make the
   * host send an ICMP error there when the reassembly times out.
   */
  for_host: [
    ...inBothFamilies((family) => [isIn("saddr", "mesh", family), leave]),
    // Allow sources in a network that a gateway routes into the mesh. That network may have the same addresses as one
    // of the host's own networks, so the next rule could drop its fragments.
    [isIn("daddr", "mesh", "IPv4"), isIn("saddr", "routed", "IPv4"), leave],
    ...inBothFamilies((family) => [isIn("saddr", "elsewhere", family), fragments[family], forged]),
    ...inBothFamilies((family) => [isIn("daddr", "elsewhere", family), fragments[family], forged]),
    ...inBothFamilies((family) => [isIn("daddr", "own", family), fragments[family], forged]),
  ],
  /**
   * Handles frames whose source is an address of the host. If they were tracked, every stateful firewall would take
   * them for the host's own connections, and accept the "replies". The host's genuine frames arrive here only through a
   * LAN port, addressed to a device in that LAN or to a container's address in it.
   */
  from_own: [
    ...inBothFamilies((family) => [isIn("daddr", "mesh", family), forged]),
    ...inBothFamilies((family) => [isIn("daddr", "receivers", family), leave]),
    [notrack],
  ],
  /**
   * Handles frames whose source is in one of the host's other networks. They must not reach containers, but otherwise
   * pass untracked: a LAN port may lead to a network that the host is on too, or to one with the same addresses, and
   * that network's devices must still reach each other.
   */
  from_elsewhere: [...inBothFamilies((family) => [isIn("daddr", "receivers", family), forged]), [notrack]],
  from_internet: [
    ...inBothFamilies((family) => [isIn("daddr", "published_containers", family), pathErrors[family], leave]),
    // Allow later fragments, which have no port. The container discards them if the first fragment does not arrive.
    ...inBothFamilies((family) => [isIn("daddr", "published_containers", family), laterFragments[family], leave]),
    ...inBothFamilies((family) => [
      match([`${headerOf[family]} daddr`, "meta l4proto", "th dport"], "==", set(setName("published_ports", family))),
      leave,
    ]),
    [forged],
  ],
};

/**
 * Drops forged frames that the bridge is about to pass to a container. The chain `from_elsewhere` lets broadcasts and
 * multicast pass for the sake of LAN ports. But a container would reply through its egress interface, to the real
 * machine that has the forged address.
 */
export const containerCopyRules: readonly Rule[] = ipFamilies.flatMap((family) => {
  const fromOtherHost = match("iifname", "==", "weave-*");
  const toGroup = match(`${headerOf[family]} daddr`, "==", groupsOf[family]);
  return [
    [fromOtherHost, isIn("saddr", "elsewhere", family), forged],
    [fromOtherHost, toGroup, isIn("saddr", "own", family), forged],
  ];
});

/** Returns the source check for the family `bridge`. If `sources` is undefined, the sets keep their elements. */
export function sourceFrames(sources: SourceLists | undefined): Part {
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
      // spoof-rules.ts checks the source addresses of containers. Here their frames for the host only get a mark, so
      // that the rules of the family `inet` also require a route back to the container.
      [match("iifname", "==", `${namePrefix}*`), isForHost, addToMark(forHostMark)],
    ],
  };
}

const packetChains: Readonly<Record<string, readonly Rule[]>> = {
  sources: [
    [match("iifname", "==", "weave-*"), goto("from_routed_mesh")],
    [match("meta mark &", "==", forHostMark), removeFromMark(forHostMark), goto("for_host")],
    // A frame for another MAC may carry an IP address of the host. Do not track it if its source fails the reverse path
    // check, because DNAT would redirect it to a published port of the host.
    [match("fib daddr type", "==", "local"), hasNoReturnRoute, notrack],
    [match("meta pkttype", "!=", "host"), hasNoReturnRoute, goto("for_all")],
  ],
  /** Checks packets from the TAP device and the tunnels of a routed mesh: their source must be in the mesh's range. */
  from_routed_mesh: [[isIn("saddr", "mesh", "IPv4"), leave], [forged]],
  /** Checks packets that are addressed to the host's MAC, which the host would accept or forward. */
  for_host: [
    // A link-local source may reach only this interface's own addresses, because conntrack cannot tell links apart.
    [match("ip6 saddr", "==", linkLocalIpv6), match("fib daddr . iif type", "!=", "local"), forged],
    [match("fib saddr . iif oif", "!=", 0), leave],
    [isIn("saddr", "mesh", "IPv4"), drop("not_exposed")],
    // Allow replies from behind an announced route. The host masquerades its containers' packets to that route, and the
    // reverse path check would succeed only after that NAT is undone.
    [match("fib daddr . iif type", "==", "local"), isIn("saddr", "routed", "IPv4"), leave],
    [match("fib daddr . iif type", "==", "local"), isPathError, leave],
    [forged],
  ],
  /**
   * Handles broadcasts and multicast whose source has no route through this bridge.
   * Only the copy that the bridge delivers to the host is dropped; the other ports still get theirs.
   */
  for_all: [
    // Allow the unspecified source address, which the IGMP querier and IPv6 duplicate address detection use.
    [match("ip saddr", "==", "0.0.0.0"), leave],
    [match("ip6 saddr", "==", "::"), match("meta l4proto", "==", "icmpv6"), leave],
    // Only tag the packet. With br_netfilter, this hook runs before the bridge floods the frame, and the bridge's rules
    // then drop the host's copy (spoof-rules.ts). Without br_netfilter, `hostCopyRule` drops it.
    [assign("meta priority", misaddressedPriority)],
  ],
};

/**
 * Ends the source check early for bridged unicast, which passes the IP hooks only because of br_netfilter. The bridge's
 * rules have already checked it, and the later rules concern only packets for the host.
 */
const switchedPacketShortcut: Rule = [
  match("iifname", "==", overlayBridge),
  isForHost,
  match("meta mark &", "!=", forHostMark),
  match("fib daddr type", "!=", "local"),
  accept,
];

/**
 * Drops the host's copy of a flooded packet that was tagged with `misaddressedPriority`. The rule runs in the stage
 * `input_access`, before conntrack confirms the connection, so the packet leaves no conntrack entry.
 */
export const hostCopyRule: Rule = [
  match("iifname", "==", anyBridge),
  match("meta priority", "==", misaddressedPriority),
  // Exclude the tunnels of a routed mesh. They match `weave*` too, but are not bridges, so they flood no copies.
  match("iifname", "!=", "weave-*"),
  drop("not_exposed"),
];

/**
 * Keeps the host's programs from sending with a container's address. In IPv6 that needs only `IP_FREEBIND`, and no
 * capability, so any user or pod with `hostNetwork` could pass a policy. The rule does not test the interface, because
 * DNAT may yet lead the packet into the mesh. The kernel may use such a source, as when a firewall resets a connection.
 */
export const programAsContainerRule: Rule = [
  isIn("saddr", "mesh", "IPv6"),
  isFromProgram,
  match("fib saddr type", "!=", "local"),
  forged,
];

/** The ICMP code "fragment reassembly time exceeded", which is the same in both families (RFC 792, RFC 4443). */
const reassemblyTimeout = 1;

/**
 * Keeps the host's errors about a container's incomplete datagrams off the host's other networks. Reassembly comes
 * before the check for a return route. So a host without a route to the container would send the error by its default
 * route, and the error quotes the first fragment, which no policy or allowlist has seen.
 */
export const reassemblyErrorRules: readonly Rule[] = inBothFamilies((family) => {
  const icmp = family === "IPv4" ? "icmp" : "icmpv6";
  return [
    // The base chain's early exit negates the first match, so that match must not depend on an ICMP header.
    match("meta l4proto", "==", icmp),
    match(`${icmp} type`, "==", "time-exceeded"),
    match(`${icmp} code`, "==", reassemblyTimeout),
    match("oifname", "!=", anyBridge),
    isIn("daddr", "receivers", family),
    drop("not_exposed"),
  ];
});

/** The ICMPv6 code "unrecognized Next Header type" (RFC 4443, 3.4), the only parameter problem that is not about options. */
const unknownProtocol = 1;

/**
 * Keeps the host's ICMP errors about IP options from containers and from the mesh. Their own options are checked, so
 * such an error quotes an outside machine's packet. That machine can choose the receiver: in IPv4 by a source route,
 * which the error follows, and in IPv6 by a forged source, because hop-by-hop options are parsed before any rule runs.
 */
export const optionErrorRules: readonly Rule[] = [anyBridge, egressBridge].flatMap((bridge) =>
  [
    [match("meta l4proto", "==", "icmp"), hasOptions],
    [
      match("meta l4proto", "==", "icmpv6"),
      match("icmpv6 type", "==", "parameter-problem"),
      match("icmpv6 code", "!=", unknownProtocol),
    ],
  ].map((isAboutOptions) => [...isAboutOptions, match("oifname", "==", bridge), drop("ip_options")]),
);

/**
 * Drops packets that come from outside with a source in the mesh's range, which policies would take for a container's.
 * A reverse path check misses them if the host has no route to that part of the range. The mark exempts the containers
 * of other CNI plugins that have their addresses from weave (features/host-access/ingress-rules.ts).
 */
export const outsidersAsMeshRules: readonly Rule[] = inBothFamilies((family) => [
  isIn("saddr", "mesh", family),
  match("iifname", "!=", anyBridge),
  match("meta mark &", "!=", sleeveMark),
  forged,
]);

/** Returns the source check for the family `inet`. If `sources` is undefined, the sets keep their elements. */
export function sourcePackets(sources: SourceLists | undefined): Part {
  return {
    sets: [
      addressSet(sources, "routed", "IPv4"),
      ...ipFamilies.flatMap((family) => [
        addressSet(sources, "mesh", family),
        addressSet(sources, "receivers", family),
      ]),
    ],
    chains: chainsFrom(packetChains),
    arriving: [switchedPacketShortcut, [match("iifname", "==", anyBridge), jump("sources")]],
  };
}
