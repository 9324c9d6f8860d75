/**
 * The anti-spoofing table as values: sets keyed by port, looked up by hash, so that a frame costs the same whatever the number
 * of containers; only allowed networks cost more. IPv4 from the overlay, and IPv4 unicast that a container may send, pass in
 * the first rules, because each test costs every frame that reaches it (docs/reference/performance.md).
 *
 * A rule accepts what it finds in a frame, and the rest is dropped. A rule that drops what it finds to be wrong lets pass
 * where it finds nothing: in a first fragment that ends before the field.
 */

import { namePrefix } from "./attachment.ts";
import {
  linkLocalAddress,
  misaddressedPriority,
  overlayBridge,
  priorityFor,
  sleeveMark,
  uTurnPriority,
} from "./bridge.ts";
import { dnsPort, excessZone } from "./dns-ports.ts";
import { type EgressPorts, egressFrames, egressPackets } from "./egress-rules.ts";
import { chainsFrom, sectionOf, stageChains, type TableSpec } from "./kernel/state.ts";
import { anyBridge, egressBridge, meshPorts, separateBridgePrefix } from "./network-devices.ts";
import {
  accept,
  add,
  assign,
  drop,
  type Element,
  goto,
  limitPerSecond,
  match,
  type NamedSet,
  type Rule,
  type Statement,
  set,
  update,
} from "./nftables/rules.ts";
import type { Selector } from "./nftables/selectors.ts";
import { containerCopyRules, hostCopyRule, type Sources, sourceFrames, sourcePackets } from "./source-rules.ts";

export const spoofTable = sectionOf("bridge", "spoofing");
/** Keeps packets of ports from the host's IP stack, containers' from its loopback addresses, and all but DNS from its link-local one. */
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
  /** The ports with further IPv4 addresses, whose subnets are unknown. */
  floating4: { name: "floating4", key: "ifname" },
  /** The routers whose advertisements the port gets. */
  routers6: { name: "routers6", key: ["ifname", "ipv6_addr"], flags: ["interval"] },
} as const satisfies Record<string, NamedSet>;

export const filledByPackets = { size: 65_535, flags: ["dynamic", "timeout"] } as const;
const storms: NamedSet = { name: "storms", key: "ifname", timeoutMs: 10_000, ...filledByPackets };
/** The first MAC and address of each port that were refused within two minutes: no container pushes another one out. */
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
/** Matches if the set has this field's value for the frame's port. */
const mayUse = (field: Selector, { name }: NamedSet): Statement => match(["iifname", field], "==", set(name));
/** The same for the port by which the frame leaves. */
const isAt = (field: Selector, operator: "==" | "!=", { name }: NamedSet) =>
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
/** Only this host answers for its link-local address. */
const claimsLinkLocal: Rule = [isArp, match("arp saddr ip", "==", linkLocalAddress), drop("forged_source")];
/** IEEE 802.1Q and 802.1ad. */
const vlanTags = [0x8100, 0x88a8];
const hopByHop = 0;
const dhcpClient = 68;
const dhcpServer = 67;
const dhcpv6Client = 546;
/** They change the path MTU and end connections of the host that gets them (RFC 792, RFC 4443). */
export const errors4 = [
  "destination-unreachable",
  "source-quench",
  "redirect",
  "time-exceeded",
  "parameter-problem",
] as const;
export const errors6 = ["destination-unreachable", "packet-too-big", "time-exceeded", "parameter-problem"] as const;

/** A shortcut for IPv4 unicast with the port's own addresses. The chain `checked` would accept the same frames. */
const acceptOrdinary = (receiver: "host" | "other"): Rule => [
  match("meta pkttype", "==", receiver),
  // The match of an IPv4 field alone would also pass a frame with a VLAN tag.
  isIpv4,
  match(["iifname", "ether saddr", "ip saddr"], "==", set(senders4.name)),
  match("th dport", "!=", dhcpClient),
  match("meta l4proto", ">", "igmp"),
  accept,
];

const chains = {
  arriving: [
    [fromOverlay, goto("remote")],
    acceptOrdinary("host"),
    [fromPort, ...claimsLinkLocal],
    [fromPort, goto("checked")],
    [fromLan, ...claimsLinkLocal],
  ],
  /** From other hosts. */
  remote: [
    [isIpv4, match("ip saddr", "!=", linkLocalAddress), accept],
    [isIpv4, match("ip saddr", "==", linkLocalAddress), drop("forged_source")],
    claimsLinkLocal,
    // Receivers ignore a VLAN tag with id 0, but it would hide the packet from these rules and from policies.
    [match("ether type", "==", vlanTags), drop("local_only")],
  ],
  checked: [
    [
      match("meta pkttype", "==", ["broadcast", "multicast"]),
      update(storms.name, "iifname", limitPerSecond({ packets: 10_000, burst: 20_000, isOver: true })),
      drop("storm"),
    ],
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
    // It asks whether another host has the address that it is about to take (RFC 5227). Another one that is about to take
    // the same address then gives it up, so only for its own.
    [isArp, arpFromOwnMac, match("arp saddr ip", "==", "0.0.0.0"), mayUse("arp daddr ip", addresses4), accept],
    [isArp, arpFromOwnMac, match("arp saddr ip", "==", "0.0.0.0"), mayUse("arp daddr ip", networks4), accept],
    [match("arp saddr ip", "==", "0.0.0.0"), drop("spoofed")],
    [isIpv6, mayUse("ip6 saddr", addresses6), goto("sent6")],
    [isIpv6, mayUse("ip6 saddr", networks6), goto("sent6")],
    [match("ip6 saddr", "==", "::"), goto("unaddressed6")],
    [goto("refused")],
  ],
  /** Duplicate address detection (RFC 4862), as with ARP, and other packets that a host sends before it has an address. */
  unaddressed6: [
    [match("icmpv6 type", "==", ["nd-router-solicit", "mld-listener-report", "mld2-listener-report"]), accept],
    [match("icmpv6 type", "==", "nd-neighbor-solicit"), mayUse("@th,64,128", addresses6), accept],
    [match("icmpv6 type", "==", "nd-neighbor-solicit"), mayUse("@th,64,128", networks6), accept],
    [drop("spoofed")],
  ],
  /** A query could make the bridge forget other containers' groups, and a report that it does not snoop could suppress theirs. */
  igmp: [
    [match("meta pkttype", "==", "multicast"), match("igmp type", "!=", "membership-query"), accept],
    [drop("spoofed")],
  ],
  /** All but answers of a DHCP server, and errors about packets that were not for this port. Only the first fragment has ports. */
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
  /** Everything but claims to others' addresses, errors as above, and packets that only routers and DHCP servers send. */
  sent6: [
    // The bridge looks for MLD behind an authentication header, and these rules cannot.
    [match("meta l4proto", "==", "ah"), match("ip6 nexthdr", "==", hopByHop), drop("spoofed")],
    [match("meta l4proto", "!=", ["icmpv6", "udp"]), accept],
    [match("udp dport", "!=", dhcpv6Client), accept],
    [match("icmpv6 type", "==", "mld-listener-query"), drop("spoofed")],
    [match("icmpv6 type", "!=", [...errors6, "nd-neighbor-advert", "nd-router-advert", "nd-redirect"]), accept],
    [match("icmpv6 type", "==", errors6), mayUse("@th,256,128", addresses6), accept],
    [match("icmpv6 type", "==", errors6), mayUse("@th,256,128", networks6), accept],
    // The address that is advertised.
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
  /** From port to port. */
  returning: [
    [match("oifname", "==", `${namePrefix}*`), goto("received")],
    [match("oifname", "==", overlayPorts), match("iifname", "!=", overlayPorts), accept],
    // On a node the bridge itself would send the mesh's frames back into it, and broadcasts would circle.
    [
      fromOverlay,
      match("iifname", "==", meshPorts),
      match("oifname", "==", meshPorts),
      match("meta priority", "!=", uTurnPriority),
      drop("loop"),
    ],
  ],
  /** By a container. Policies judge a packet's address, so another MAC must not lead it to another receiver. */
  received: [
    [isAt("ip daddr", "==", addresses4), accept],
    ...containerCopyRules,
    // Its own flooded frames, which a port with hairpin gets back.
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
  received6: [
    // Docker's containers accept them, and any member could become their router.
    [match("icmpv6 type", "==", "nd-router-advert"), isAt("ip6 saddr", "!=", routers6), drop("forged_source")],
    [
      match("ip6 daddr", "!=", "ff00::/8"),
      isAt("ip6 daddr", "!=", addresses6),
      isAt("ip6 daddr", "!=", networks6),
      drop("misaddressed"),
    ],
  ],
  /** To the host itself. Every host has the link-local address, for its own containers only. */
  delivered: [
    [match("meta priority", "==", misaddressedPriority), drop("misaddressed")],
    [fromOverlay, isArp, match("arp daddr ip", "==", linkLocalAddress), drop("local_only")],
    [fromOverlay, isIpv4, toLinkLocal, drop("local_only")],
    [match("ip saddr", "==", "0.0.0.0"), match("meta l4proto", "!=", "igmp"), goto("unaddressed4")],
  ],
  /**
   * The source 0.0.0.0 passes the reverse-path filter, so a broadcast would reach the UDP services of a host without an address. Virtual
   * machines on other bridges need this source for the host's DHCP server.
   */
  unaddressed4: [fromPort, fromOverlay, fromLan].map((isOurPort) => [isOurPort, drop("local_only")]),
} satisfies Record<string, readonly Rule[]>;

const portRules: readonly Rule[] = [
  // A packet for one receiver in a frame for all.
  ...[anyBridge, egressBridge].map((bridge) => [
    match("iifname", "==", bridge),
    match("meta pkttype", "!=", "host"),
    match("fib daddr type", "!=", ["broadcast", "multicast"]),
    assign("meta priority", misaddressedPriority),
  ]),
  [fromPort, drop("misaddressed")],
  [fromOverlay, match("ether daddr", "==", { from: "01:80:c2:00:00:00", to: "01:80:c2:00:00:0f" }), drop("local_only")],
  // The kernel takes them where `route_localnet` is set, as kube-proxy does (CVE-2020-8558).
  [match("iifname", "==", anyBridge), match("ip daddr", "==", "127.0.0.0/8"), drop("local_only")],
  // Before address translation, which would lead to the ports that Docker publishes on all addresses of the host.
  [toLinkLocal, goto("dns")],
];
const isDns = [match("meta l4proto", "==", ["tcp", "udp"]), match("th dport", "==", dnsPort)];
const dnsClients: NamedSet = { name: "dns_clients", key: "ipv4_addr", timeoutMs: 10_000, ...filledByPackets };
/** Bounds the processor time that one container costs the server. */
const dnsClientLimit = limitPerSecond({ packets: 12_000, burst: 128, isOver: true });
const dnsRules: readonly Rule[] = [
  // Only the mesh's bridges check source addresses. From elsewhere a forger could use up a container's share.
  [
    match("iifname", "==", anyBridge),
    match("meta l4proto", "==", "udp"),
    update(dnsClients.name, "ip saddr", dnsClientLimit),
    drop("dns_limited"),
  ],
  // Not from the underlay: the server forwards queries, and reveals the mesh's names.
  ...[overlayBridge, `${separateBridgePrefix}*`, "docker*", "podman*"].map((name) => [
    match("iifname", "==", name),
    ...isDns,
    accept,
  ]),
  [drop("local_only")],
];

const dnsShares: NamedSet = { ...dnsClients, name: "dns_shares" };
/** A socket holds about 2,500 queries, so one client does not fill it even while a busy host stalls the server for seconds. */
const beyondShare = limitPerSecond({ packets: 100, burst: 32, isOver: true });
/** Only the mesh's bridges check source addresses. Containers elsewhere can forge theirs, so they have one share together. */
const dnsShareRules: readonly Rule[] = [
  [match("iifname", "==", anyBridge), update(dnsShares.name, "ip saddr", beyondShare)],
  [match("iifname", "!=", anyBridge), beyondShare],
].map((isBeyond) => [match("udp dport", "==", dnsPort), ...isBeyond, assign("ct original zone", excessZone)]);

const isSwitched = match("meta pkttype", "==", "other");
/** In the hooks of IP this is all unicast, because br_netfilter presents switched frames as if they were for the host. */
const isForHost = match("meta pkttype", "==", "host");
const isIpv4Packet = match("meta nfproto", "==", "ipv4");

/** Unicast between containers. */
const commonFrames = {
  frame_source: [
    [fromPort, isSwitched, isIpv4],
    [fromOverlay, isSwitched, isIpv4],
  ],
};

/** Unicast between containers, which br_netfilter shows to the hooks of IP, and that of Docker's containers to the internet. */
function commonPackets({ ours }: EgressPorts): NonNullable<TableSpec["commonPackets"]> {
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

/** `elementsOf`: the elements of each set of identities. `sources` undefined: as they are. */
export function spoofTables(
  elementsOf: (set: keyof typeof identitySets) => readonly Element[],
  egressPorts: EgressPorts,
  sources: Sources | undefined,
  countsDnsShares = false,
): readonly TableSpec[] {
  const identities = Object.values(identitySets).map((one) => ({ ...one, elements: elementsOf(one.name) }));
  const [frames, packets] = [egressFrames(egressPorts, "checked"), egressPackets(egressPorts)];
  const [frameSources, packetSources] = [sourceFrames(sources), sourcePackets(sources)];
  const { arriving, returning, delivered, ...others } = chains;
  const frameRules = { ...others, unaddressed4: [...others.unaddressed4, ...frames.unaddressed] };
  const frameStages = stageChains({
    frame_source: [[fromPort, ...acceptOrdinary("other")], ...frameSources.arriving, ...arriving, ...frames.arriving],
    switch_destination: [...returning, ...frames.between],
    frame_to_host: delivered,
  });
  const packetRules = { dns: [...(countsDnsShares ? dnsShareRules : []), ...dnsRules] };
  const packetStages = stageChains({
    source_check: [...packets.arriving, ...packetSources.arriving, ...portRules],
    input_access: [hostCopyRule],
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
