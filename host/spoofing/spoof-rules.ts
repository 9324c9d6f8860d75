/**
 * The anti-spoofing rules, as plain data. They use hash sets that are keyed by port, so the cost of a frame does not
 * grow with the number of containers. Only additional allowed networks cost more. IPv4 from the overlay, and valid IPv4
 * unicast from containers, are accepted by the first rules, because each match costs time for every frame that reaches
 * it (docs/reference/performance.md).
 *
 * The rules accept what they can verify, and drop the rest. A rule that dropped only wrong values would pass a frame in
 * which the field is missing, such as a first fragment that ends before the field.
 */

import { namePrefix } from "../containers/attachment.ts";
import {
  linkLocalAddress,
  misaddressedPriority,
  overlayBridge,
  priorityFor,
  sleeveMark,
  uTurnPriority,
} from "../devices/bridge.ts";
import { anyBridge, egressBridge, meshPorts, separateBridgePrefix } from "../devices/network-devices.ts";
import { dnsPort, excessZone } from "../filter/dns-ports.ts";
import { chainsFrom, sectionOf, stageChains, type TableSpec } from "../kernel/state.ts";
import {
  accept,
  add,
  assign,
  drop,
  type Element,
  goto,
  jump,
  limitPerSecond,
  match,
  type NamedSet,
  type Rule,
  type Statement,
  set,
  update,
} from "../nftables/rules.ts";
import type { PacketSelector } from "../nftables/selectors.ts";
import { egressFrames, egressPackets, type GuardedEgressPorts } from "./egress-rules.ts";
import { headerChains, headerRules } from "./header-rules.ts";
import {
  containerCopyRules,
  hostCopyRule,
  optionErrorRules,
  programAsContainerRule,
  reassemblyErrorRules,
  type SourceLists,
  sourceFrames,
  sourcePackets,
} from "./source-rules.ts";

export const spoofTable = sectionOf("bridge", "spoofing");
/**
 * The anti-spoofing section of the family `inet`. It drops packets that reach the host's IP stack through a bridge port
 * instead of through the bridge. It also keeps containers from the host's loopback addresses, and allows only DNS at
 * `linkLocalAddress`.
 */
export const portTable = sectionOf("inet", "spoofing");

/** The addresses that each port may use. */
export const identitySets = {
  macs: { name: "macs", key: ["ifname", "ether_addr"] },
  addresses4: { name: "addresses4", key: ["ifname", "ipv4_addr"] },
  addresses6: { name: "addresses6", key: ["ifname", "ipv6_addr"] },
  /** The port's own MAC with each of its `addresses4`. One look-up here replaces two for the most common frames. */
  senders4: { name: "senders4", key: ["ifname", "ether_addr", "ipv4_addr"] },
  networks4: { name: "networks4", key: ["ifname", "ipv4_addr"], flags: ["interval"] },
  networks6: { name: "networks6", key: ["ifname", "ipv6_addr"], flags: ["interval"] },
  /** The broadcast addresses of the port's subnets. */
  broadcasts4: { name: "broadcasts4", key: ["ifname", "ipv4_addr"] },
  /**
   * The ports that are allowed additional IPv4 addresses. The broadcast addresses of those subnets are unknown, so
   * these ports receive every broadcast frame.
   */
  floating4: { name: "floating4", key: "ifname" },
  /** The source addresses from which the port may receive IPv6 router advertisements. */
  routers6: { name: "routers6", key: ["ifname", "ipv6_addr"], flags: ["interval"] },
} as const satisfies Record<string, NamedSet>;

export const filledByPackets = { size: 65_535, flags: ["dynamic", "timeout"] } as const;
const storms: NamedSet = { name: "storms", key: "ifname", timeoutMs: 10_000, ...filledByPackets };
/**
 * Maps that record, for each port, the MAC and address of the first refused frame within two minutes. Each port has its
 * own element, so one container cannot push out another container's record.
 */
export const refusedMaps = {
  refused4: {
    name: "refused4",
    key: "ifname",
    data: ["ether_addr", "ipv4_addr"],
    timeoutMs: 120_000,
    ...filledByPackets,
  },
  refused6: {
    name: "refused6",
    key: "ifname",
    data: ["ether_addr", "ipv6_addr"],
    timeoutMs: 120_000,
    ...filledByPackets,
  },
} as const satisfies Record<string, NamedSet>;

const { macs, senders4, addresses4, addresses6, networks4, networks6, broadcasts4, floating4, routers6 } = identitySets;
/** Matches if the set contains the pair of the frame's input port and this field's value. */
const mayUse = (field: PacketSelector, { name }: NamedSet): Statement => match(["iifname", field], "==", set(name));
/** Tests whether the set contains the pair of the frame's output port and this field's value. */
const isAt = (field: PacketSelector, operator: "==" | "!=", { name }: NamedSet) =>
  match(["oifname", field], operator, set(name));
const overlayPorts = "weave-*";
const fromOverlay = match("iifname", "==", overlayPorts);
const fromPort = match("iifname", "==", `${namePrefix}*`);
/** A LAN port gives its frames this priority (features/lan/lan-rules.ts). */
const fromLan = match("meta priority", "==", priorityFor(sleeveMark));
const isIpv4 = match("ether type", "==", "ip");
const isArp = match("ether type", "==", "arp");
const isIpv6 = match("ether type", "==", "ip6");
const toLinkLocal = match("ip daddr", "==", linkLocalAddress);
const fromOwnMac = mayUse("ether saddr", macs);
const arpFromOwnMac = mayUse("arp saddr ether", macs);
/** Drops ARP packets that claim `linkLocalAddress`, because only the local host may answer for that address. */
const claimsLinkLocal: Rule = [isArp, match("arp saddr ip", "==", linkLocalAddress), drop("forged_source")];
/** The EtherTypes of VLAN tags: IEEE 802.1Q and 802.1ad. */
const vlanTags = [0x8100, 0x88a8];
const dhcpClient = 68;
const dhcpServer = 67;
const dhcpv6Client = 546;
/** The ICMP error types. They can change the receiver's path MTU and end its connections (RFC 792, RFC 4443). */
export const errors4 = [
  "destination-unreachable",
  "source-quench",
  "redirect",
  "time-exceeded",
  "parameter-problem",
] as const;
export const errors6 = ["destination-unreachable", "packet-too-big", "time-exceeded", "parameter-problem"] as const;

/** A shortcut for IPv4 unicast with the port's own addresses and no options. The chain `checked` would accept the same frames. */
const acceptOrdinary = (receiver: "host" | "other"): Rule => [
  match("meta pkttype", "==", receiver),
  // Match the EtherType explicitly, because a match on an IPv4 field alone would also pass a frame with a VLAN tag.
  isIpv4,
  match("ip hdrlength", "==", 5),
  match(["iifname", "ether saddr", "ip saddr"], "==", set(senders4.name)),
  match("th dport", "!=", dhcpClient),
  match("meta l4proto", ">", "igmp"),
  accept,
];

/**
 * Drops an ICMP error unless the packet that it quotes has a source address of the receiving port. Linux applies an
 * error to the quoted connection on whichever interface it arrives. So a host in one of a container's networks could
 * otherwise lower the path MTU of connections in the container's other networks, or end them.
 */
const aboutOwnPacket = (quotedSource: PacketSelector, own: readonly NamedSet[]): readonly Rule[] => [
  ...own.map((addresses): Rule => [isAt(quotedSource, "==", addresses), { verdict: "return" }]),
  [drop("misaddressed")],
];

const chains = {
  arriving: [
    [fromOverlay, goto("remote")],
    acceptOrdinary("host"),
    [fromPort, ...claimsLinkLocal],
    [fromPort, goto("checked")],
    [fromLan, ...claimsLinkLocal],
    ...headerRules.map((rule) => [fromLan, ...rule]),
  ],
  /** Checks frames from other hosts. */
  remote: [
    ...headerRules,
    [isIpv4, match("ip saddr", "!=", linkLocalAddress), accept],
    [isIpv4, match("ip saddr", "==", linkLocalAddress), drop("forged_source")],
    claimsLinkLocal,
    // Drop VLAN tags. Receivers ignore a tag with id 0, but it would hide the packet from these rules and policies.
    [match("ether type", "==", vlanTags), drop("local_only")],
  ],
  checked: [
    [
      match("meta pkttype", "==", ["broadcast", "multicast"]),
      update(storms.name, "iifname", limitPerSecond({ packets: 10_000, burst: 20_000, isOver: true })),
      drop("storm"),
    ],
    ...headerRules,
    [fromOwnMac, goto("addressed")],
    [goto("refused")],
  ],
  addressed: [
    [isIpv4, mayUse("ip saddr", addresses4), goto("sent4")],
    [isIpv4, mayUse("ip saddr", networks4), goto("sent4")],
    [
      match("ip saddr", "==", "0.0.0.0"),
      match("udp sport", "==", dhcpClient),
      match("udp dport", "==", dhcpServer),
      accept,
    ],
    [isArp, arpFromOwnMac, mayUse("arp saddr ip", addresses4), accept],
    [isArp, arpFromOwnMac, mayUse("arp saddr ip", networks4), accept],
    // Allow ARP probes (RFC 5227) only for the container's own addresses. A probe for another address would make a
    // machine that is about to take that address give it up.
    [isArp, arpFromOwnMac, match("arp saddr ip", "==", "0.0.0.0"), mayUse("arp daddr ip", addresses4), accept],
    [isArp, arpFromOwnMac, match("arp saddr ip", "==", "0.0.0.0"), mayUse("arp daddr ip", networks4), accept],
    [match("arp saddr ip", "==", "0.0.0.0"), drop("spoofed")],
    [isIpv6, mayUse("ip6 saddr", addresses6), goto("sent6")],
    [isIpv6, mayUse("ip6 saddr", networks6), goto("sent6")],
    [match("ip6 saddr", "==", "::"), goto("unaddressed6")],
    [goto("refused")],
  ],
  /** Checks IPv6 packets with the source `::`: duplicate address detection (RFC 4862), router solicitation and MLD. */
  unaddressed6: [
    [match("icmpv6 type", "==", ["nd-router-solicit", "mld-listener-report", "mld2-listener-report"]), accept],
    [match("icmpv6 type", "==", "nd-neighbor-solicit"), mayUse("@th,64,128", addresses6), accept],
    [match("icmpv6 type", "==", "nd-neighbor-solicit"), mayUse("@th,64,128", networks6), accept],
    [drop("spoofed")],
  ],
  /**
   * Allows IGMP only as multicast, and no queries. A query could make the bridge forget other containers' groups. A
   * report that bypasses the bridge's IGMP snooping could make other containers suppress their own reports.
   */
  igmp: [
    [match("meta pkttype", "==", "multicast"), match("igmp type", "!=", "membership-query"), accept],
    [drop("spoofed")],
  ],
  /**
   * Checks IPv4 packets with a valid source. It accepts all except DHCP server replies, and ICMP errors about packets
   * that were not addressed to this container. Later fragments pass, because only the first has the ports.
   */
  sent4: [
    [match("meta l4proto", "!=", ["icmp", "igmp", "udp"]), accept],
    [match("meta l4proto", "==", "igmp"), goto("igmp")],
    [match("udp dport", "!=", dhcpClient), accept],
    [match("icmp type", "!=", errors4), accept],
    [match("icmp type", "==", errors4), mayUse("@th,192,32", addresses4), accept],
    [match("icmp type", "==", errors4), mayUse("@th,192,32", networks4), accept],
    [match("ip frag-off", "==", 0x1fff), accept],
    [mayUse("ip daddr", networks4), accept],
    [goto("refused")],
  ],
  /**
   * Checks IPv6 packets with a valid source. It accepts all except advertisements of other containers' addresses,
   * ICMPv6 errors about packets that were not addressed to this container, and packets that only routers and DHCP
   * servers send.
   */
  sent6: [
    [match("meta l4proto", "!=", ["icmpv6", "udp"]), accept],
    [match("udp dport", "!=", dhcpv6Client), accept],
    [match("icmpv6 type", "==", "mld-listener-query"), drop("spoofed")],
    [match("icmpv6 type", "!=", [...errors6, "nd-neighbor-advert", "nd-router-advert", "nd-redirect"]), accept],
    [match("icmpv6 type", "==", errors6), mayUse("@th,256,128", addresses6), accept],
    [match("icmpv6 type", "==", errors6), mayUse("@th,256,128", networks6), accept],
    // The target of a neighbour advertisement must be one of the container's addresses.
    [match("icmpv6 type", "==", "nd-neighbor-advert"), mayUse("@th,64,128", addresses6), accept],
    [match("icmpv6 type", "==", "nd-neighbor-advert"), mayUse("@th,64,128", networks6), accept],
    [isIpv6, match("frag frag-off", "==", 0xfff8), accept],
    [match("icmpv6 type", "==", ["nd-router-advert", "nd-redirect"]), mayUse("ip6 daddr", networks6), accept],
    [match("udp dport", "==", dhcpv6Client), mayUse("ip6 daddr", networks6), accept],
    [goto("refused")],
  ],
  refused: [
    [isIpv4, add("refused4", "iifname", ["ether saddr", "ip saddr"])],
    [isArp, add("refused4", "iifname", ["ether saddr", "arp saddr ip"])],
    [isIpv6, add("refused6", "iifname", ["ether saddr", "ip6 saddr"])],
    [drop("spoofed")],
  ],
  /** Checks frames that the bridge forwards from one port to another. */
  returning: [
    [match("oifname", "==", `${namePrefix}*`), goto("received")],
    [match("oifname", "==", overlayPorts), match("iifname", "!=", overlayPorts), accept],
    // Drop frames that would go from the mesh back into the mesh, except after NAT (`uTurnPriority`). On a Kubernetes
    // node the bridge itself would send them back, and broadcasts would loop.
    [
      fromOverlay,
      match("iifname", "==", meshPorts),
      match("oifname", "==", meshPorts),
      match("meta priority", "!=", uTurnPriority),
      drop("loop"),
    ],
  ],
  /**
   * Checks frames for a container: it may receive unicast only for its own IP addresses. Policies filter by IP address,
   * so a sender must not be able to reach a different container by choosing the destination MAC.
   */
  received: [
    [match("icmp type", "==", errors4), jump("received_error4")],
    [isAt("ip daddr", "==", addresses4), accept],
    ...containerCopyRules,
    // Drop the container's own flooded frames, which a port in hairpin mode would return to it.
    [
      match("iifname", "!=", overlayPorts),
      isAt("ether saddr", "==", macs),
      isAt("ether daddr", "!=", macs),
      drop("own_broadcast"),
    ],
    [isIpv6, goto("received6")],
    [match("ether type", "!=", "ip"), accept],
    ...["224.0.0.0/4", "255.255.255.255"].map((group) => [match("ip daddr", "==", group), accept]),
    [isAt("ip daddr", "==", broadcasts4), accept],
    [isAt("ip daddr", "==", networks4), accept],
    [match("meta pkttype", "==", "broadcast"), match("oifname", "==", set(floating4.name)), accept],
    [drop("misaddressed")],
  ],
  received_error4: aboutOwnPacket("@th,160,32", [addresses4, networks4]),
  received_error6: aboutOwnPacket("@th,128,128", [addresses6, networks6]),
  received6: [
    [match("icmpv6 type", "==", errors6), jump("received_error6")],
    // Drop router advertisements unless `routers6` allows them. Docker's containers accept advertisements, so any
    // member of the mesh could otherwise become their IPv6 router.
    [match("icmpv6 type", "==", "nd-router-advert"), isAt("ip6 saddr", "!=", routers6), drop("forged_source")],
    [
      match("ip6 daddr", "!=", "ff00::/8"),
      isAt("ip6 daddr", "!=", addresses6),
      isAt("ip6 daddr", "!=", networks6),
      drop("misaddressed"),
    ],
  ],
  /** Checks frames for the host itself. Every host has `linkLocalAddress`, but only its own containers may reach it. */
  delivered: [
    [match("meta priority", "==", misaddressedPriority), drop("misaddressed")],
    [fromOverlay, isArp, match("arp daddr ip", "==", linkLocalAddress), drop("local_only")],
    [fromOverlay, isIpv4, toLinkLocal, drop("local_only")],
    [match("ip saddr", "==", "0.0.0.0"), match("meta l4proto", "!=", "igmp"), goto("unaddressed4")],
  ],
  /**
   * Drops packets from 0.0.0.0 to the host. This source passes the reverse-path filter, so a broadcast would reach the
   * host's UDP services even if the bridge has no address. Only weave's ports are affected, because virtual machines on
   * other bridges need this source to reach the host's DHCP server.
   */
  unaddressed4: [fromPort, fromOverlay, fromLan].map((isOurPort) => [isOurPort, drop("local_only")]),
} satisfies Record<string, readonly Rule[]>;

const portRules: readonly Rule[] = [
  // Tag a unicast IP packet that arrives in a broadcast or multicast frame, so that the host's copy is dropped.
  ...[anyBridge, egressBridge].map((bridge) => [
    match("iifname", "==", bridge),
    match("meta pkttype", "!=", "host"),
    match("fib daddr type", "!=", ["broadcast", "multicast"]),
    assign("meta priority", misaddressedPriority),
  ]),
  [fromPort, drop("misaddressed")],
  [fromOverlay, match("ether daddr", "==", { from: "01:80:c2:00:00:00", to: "01:80:c2:00:00:0f" }), drop("local_only")],
  // Drop packets to 127.0.0.0/8. The kernel accepts them if `route_localnet` is set, as kube-proxy does
  // (CVE-2020-8558).
  [match("iifname", "==", anyBridge), match("ip daddr", "==", "127.0.0.0/8"), drop("local_only")],
  // Filter packets to `linkLocalAddress` before DNAT. Docker's DNAT would otherwise send them to any port that is
  // published on all addresses of the host.
  [toLinkLocal, goto("dns")],
];
const isDns = [match("meta l4proto", "==", ["tcp", "udp"]), match("th dport", "==", dnsPort)];
const dnsClients: NamedSet = { name: "dns_clients", key: "ipv4_addr", timeoutMs: 10_000, ...filledByPackets };
/** A hard limit on one container's DNS queries. It bounds the CPU time that a container can cost the DNS server. */
const dnsClientLimit = limitPerSecond({ packets: 12_000, burst: 128, isOver: true });
const dnsRules: readonly Rule[] = [
  // Rate-limit only on weave's bridges, which verify sources. Elsewhere a forger could use up a container's limit.
  [
    match("iifname", "==", anyBridge),
    match("meta l4proto", "==", "udp"),
    update(dnsClients.name, "ip saddr", dnsClientLimit),
    drop("dns_limited"),
  ],
  // Accept DNS only from container bridges, never from the underlay: the server is recursive and reveals mesh names.
  ...[overlayBridge, `${separateBridgePrefix}*`, "docker*", "podman*"].map((name) => [
    match("iifname", "==", name),
    ...isDns,
    accept,
  ]),
  [drop("local_only")],
];

const dnsShares: NamedSet = { ...dnsClients, name: "dns_shares" };
/**
 * Matches queries above a client's fair share of 100 per second. A socket queues about 2,500 queries, so one client
 * cannot fill it even if a busy host stalls the DNS server for seconds.
 */
const beyondShare = limitPerSecond({ packets: 100, burst: 32, isOver: true });
/**
 * Moves queries above a client's share to the conntrack zone `excessZone`, where NAT sends them to a separate socket.
 * Only weave's bridges verify source addresses. Containers on other bridges can forge theirs, so they all have one
 * share together.
 */
const dnsShareRules: readonly Rule[] = [
  [match("iifname", "==", anyBridge), update(dnsShares.name, "ip saddr", beyondShare)],
  [match("iifname", "!=", anyBridge), beyondShare],
].map((isBeyond) => [match("udp dport", "==", dnsPort), ...isBeyond, assign("ct original zone", excessZone)]);

const isSwitched = match("meta pkttype", "==", "other");
/** In the IP hooks this matches all unicast, because br_netfilter presents bridged frames as addressed to the host. */
const isForHost = match("meta pkttype", "==", "host");
const isIpv4Packet = match("meta nfproto", "==", "ipv4");

/** The most common frames, for which the base chain gets a shortcut rule: IPv4 unicast between containers. */
const commonFrames = {
  frame_source: [
    [fromPort, isSwitched, isIpv4],
    [fromOverlay, isSwitched, isIpv4],
  ],
};

/**
 * Returns the most common packets, for which base chains get a shortcut rule: unicast between containers (seen through
 * br_netfilter), and unicast from Docker's containers to the internet.
 */
function commonPackets({ ours }: GuardedEgressPorts): NonNullable<TableSpec["commonPackets"]> {
  const fromMesh = match("iifname", "==", overlayBridge);
  const fromEgress = ours.length === 0 ? [] : [match("iifname", "==", egressBridge)];
  return {
    source_check: [fromMesh, ...fromEgress].map((origin) => [origin, isForHost, isIpv4Packet]),
    forward_isolation: [
      [fromMesh, match("oifname", "==", overlayBridge), isForHost],
      ...fromEgress.map((origin) => [origin, isForHost]),
    ],
  };
}

/**
 * Builds the two anti-spoofing sections, for the families `inet` and `bridge`.
 * @param elementsOf returns the elements of each set in `identitySets`
 * @param sources the address lists of the source check. If undefined, their sets keep the current elements
 */
export function spoofTables(
  elementsOf: (set: keyof typeof identitySets) => readonly Element[],
  egressPorts: GuardedEgressPorts,
  sources: SourceLists | undefined,
  countsDnsShares = false,
): readonly TableSpec[] {
  const identities = Object.values(identitySets).map((named) => ({ ...named, elements: elementsOf(named.name) }));
  const frames = egressFrames(egressPorts, "checked");
  const packets = egressPackets(egressPorts);
  const frameSources = sourceFrames(sources);
  const packetSources = sourcePackets(sources);
  const { arriving, returning, delivered, ...others } = chains;
  const frameRules = { ...others, ...headerChains, unaddressed4: [...others.unaddressed4, ...frames.unaddressed] };
  const frameStages = stageChains({
    frame_source: [[fromPort, ...acceptOrdinary("other")], ...frameSources.arriving, ...arriving, ...frames.arriving],
    switch_destination: [...returning, ...frames.between],
    frame_to_host: delivered,
  });
  const packetRules = { dns: [...(countsDnsShares ? dnsShareRules : []), ...dnsRules] };
  const packetStages = stageChains({
    source_check: [...packets.arriving, ...packetSources.arriving, ...portRules],
    input_access: [hostCopyRule],
    output_access: [...reassemblyErrorRules, ...optionErrorRules, programAsContainerRule],
  });
  return [
    {
      ...portTable,
      sets: [dnsClients, ...(countsDnsShares ? [dnsShares] : []), ...packets.sets, ...packetSources.sets],
      chains: [...packetStages, ...chainsFrom(packetRules), ...packets.chains, ...packetSources.chains],
      commonPackets: commonPackets(egressPorts),
    },
    {
      ...spoofTable,
      sets: [...identities, storms, ...Object.values(refusedMaps), ...frames.sets, ...frameSources.sets],
      chains: [...frameStages, ...chainsFrom(frameRules), ...frames.chains, ...frameSources.chains],
      commonPackets: commonFrames,
    },
  ];
}
