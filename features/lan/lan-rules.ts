/**
 * The nftables rules of a LAN port (features/lan/README.md#electing-a-forwarder). Each port has its own table, hooked
 * to the port's ingress and egress, so that packets on other interfaces are not slowed down.
 *
 * Frames pass only while the port is in the set `open`. The router's own hellos change this set as they leave, so the
 * kernel always acts in the role that the port last announced. They also renew a lease. Without a lease, which means
 * without a router, the port goes on forwarding until it receives a hello that claims the LAN. With a lease the router
 * decides, because only it can check the hello's signature.
 */

import { type Cidr, cidrSize, type Endpoint, formatCidr, formatIpv4 } from "../../base/address.ts";
import { derivedMac } from "../../base/derived-mac.ts";
import { familyOf } from "../../base/ip.ts";
import { formatIpv6Prefix, linkLocalOfMac } from "../../base/ipv6.ts";
import { linkLocalAddress, priorityFor, sleeveMark } from "../../host/devices/bridge.ts";
import { chainsFrom, setOf, type TableSpec } from "../../host/kernel/state.ts";
import {
  accept,
  assign,
  discard,
  drop,
  goto,
  limitPerSecond,
  match,
  type NamedSet,
  type Rule,
  remove,
  set,
  transportHas,
  update,
  type Value,
} from "../../host/nftables/rules.ts";
import type { Table } from "../../host/nftables/transaction.ts";

/** The MTU of Ethernet (RFC 894), which devices on a LAN expect. */
export const lanMtu = 1_500;

/**
 * The EtherType for local experiments (IEEE 802). The fast path's probes use it too, so the datapath never sends frames
 * of this type to another host.
 */
export const helloEtherType = 0x88b5;

/** The roles that a port announces to its LAN. */
export const lanRoles = ["standby", "claiming", "forwarding"] as const;
export type LanRole = (typeof lanRoles)[number];

/** The first four bytes of a hello, as a little-endian number: `w`, `v`, the version 1, and the role. */
export function helloHeader(role: LanRole): number {
  return 0x01_76_77 | (lanRoles.indexOf(role) << 24);
}

/**
 * How long each hello renews the port's lease, during which the router, not the kernel, judges other ports' claims. It
 * is shorter than the silence after which another port claims the LAN (election.ts).
 */
export const lanPortLeaseMs = 1_000;

export const lanTablePrefix = "weave_lan_";

export function lanTableOf(port: string): Table {
  return { family: "netdev", name: lanTablePrefix + port };
}

/**
 * The most MACs that a port records for each direction. It is half the number of MACs that other hosts learn from one
 * host (datapath/native/tables/mac_table.h).
 */
export const lanMacsMax = 4_096;

const seen = { key: "ether_addr", flags: ["dynamic", "timeout"], size: lanMacsMax, timeoutMs: 300_000 } as const;

export const lanSets = {
  open: { name: "open", key: "ifname", flags: ["dynamic"], size: 8 },
  leased: { name: "leased", key: "ifname", flags: ["dynamic", "timeout"], size: 64, timeoutMs: lanPortLeaseMs },
  /** `devices` has the source MACs of frames from the LAN, and `remotes` those of frames sent to the LAN. */
  devices: { name: "devices", ...seen },
  remotes: { name: "remotes", ...seen },
  /**
   * The source MACs of packets that were sent to the LAN from an address of the mesh. Devices must not use them. This
   * covers the MACs that `meshMacs` lacks, such as those of VRRP. They expire soon, because a hostile member can put a
   * device's MAC here, which must not block the device for long after that member's ejection.
   */
  containers: { name: "containers", ...seen, size: 65_535 },
} as const satisfies Record<string, NamedSet>;

const { open, leased, devices, remotes, containers } = lanSets;

const meshMacs: NamedSet = { name: "mesh_macs", key: "ether_addr" };

const tunnelEndSets = [
  { family: "IPv4", header: "ip", name: "tunnel_ends", key: ["ipv4_addr", "inet_service"] },
  { family: "IPv6", header: "ip6", name: "tunnel_ends6", key: ["ipv6_addr", "inet_service"] },
] as const;

export interface LanFilter {
  /** The mesh's IPv4 range, from which containers get their addresses. */
  readonly range: Cidr;
  /** The mesh's IPv6 prefix. Undefined until the mesh has one. */
  readonly ipv6Prefix: Uint8Array | undefined;
  /**
   * MACs that devices must not use: those of all hosts' bridges, and the containers' MACs that are not derived from an
   * IP address.
   */
  readonly meshMacs: readonly string[];
  /** Whether DHCP and IPv6 router advertisements may cross the port. */
  readonly sharesDhcp: boolean;
  /**
   * The hosts' underlay addresses and ports. TCP and UDP from or to them is dropped, because the mesh would otherwise
   * carry its own tunnels (tunnel-ends.ts).
   */
  readonly tunnelEnds: readonly Endpoint[];
}

const dhcpServer = 67;
const hopByHop = 0;

const isHello = match("ether type", "==", helloEtherType);
const isTcpOrUdp = match("meta l4proto", "==", ["tcp", "udp"]);
const says = (role: LanRole) => match("@ll,112,32", "==", helloHeader(role));

/** Drops frames that must not cross the port in either direction. */
function localRules({ sharesDhcp }: LanFilter): readonly Rule[] {
  const addressAssignment = [
    [match("udp dport", "==", [67, 68, 546, 547]), drop("local_only")],
    [match("icmpv6 type", "==", "nd-router-advert"), drop("local_only")],
  ];
  return [
    // A VLAN tag (0x8100, 0x88a8, 0x9100) would hide the packet from these rules and from policies. Frames of type
    // 0x88b6 control the fast path.
    [match("ether type", "==", [0x8100, 0x88a8, 0x9100, 0x88b6]), drop("local_only")],
    // Spanning tree, LACP, LLDP and 802.1X (IEEE 802.1Q, 8.6.3).
    [match("ether daddr", "==", { from: "01:80:c2:00:00:00", to: "01:80:c2:00:00:0f" }), drop("local_only")],
    ...(["ip saddr", "ip daddr", "arp saddr ip", "arp daddr ip"] as const).map((field) => [
      match(field, "==", linkLocalAddress),
      drop("local_only"),
    ]),
    ...(sharesDhcp ? [] : addressAssignment),
    ...tunnelEndSets.flatMap(({ header, name }) => [
      [isTcpOrUdp, match([`${header} saddr`, "th sport"], "==", set(name)), drop("loop")],
      [isTcpOrUdp, match([`${header} daddr`, "th dport"], "==", set(name)), drop("loop")],
    ]),
  ];
}

/** Returns the MACs and IPv6 addresses that are derived from the IPv4 addresses of the mesh's range. */
function followingFrom({ range, ipv6Prefix }: LanFilter): Readonly<Record<"macs" | "ipv6", readonly Value[]>> {
  if (ipv6Prefix === undefined) return { macs: [], ipv6: [] };
  const from = derivedMac(ipv6Prefix, range.address);
  const to = derivedMac(ipv6Prefix, range.address + cidrSize(range.prefixLength) - 1);
  const linkLocal = { from: linkLocalOfMac(from), to: linkLocalOfMac(to) };
  const mapped = `::ffff:${formatIpv4(range.address)}/${96 + range.prefixLength}`;
  return { macs: [{ from, to }], ipv6: [formatIpv6Prefix(ipv6Prefix), linkLocal, mapped] };
}

/** The chains that open and close the port according to the hellos of the election. */
function helloChains(): Readonly<Record<string, readonly Rule[]>> {
  return {
    hello_received: [
      [says("standby"), discard],
      [match("iifname", "!=", set(leased.name)), remove(open.name, "iifname")],
      [discard],
    ],
    hello_sent: [
      // Only the router's own hellos have this mark. Any other hello came through the bridge.
      [match("meta mark", "!=", sleeveMark), drop("local_only")],
      [says("standby"), remove(open.name, "oifname"), remove(leased.name, "oifname"), accept],
      [says("claiming"), remove(open.name, "oifname"), update(leased.name, "oifname"), accept],
      // A forwarding hello opens the port only while the lease from the port's claim lasts. So a router that has
      // stalled after its claim cannot open the port later.
      [match("oifname", "==", set(leased.name)), update(open.name, "oifname"), update(leased.name, "oifname"), accept],
      [match("oifname", "==", set(open.name)), update(leased.name, "oifname"), accept],
      [discard],
    ],
  };
}

function chainsOf(filter: LanFilter): Readonly<Record<string, readonly Rule[]>> {
  const range = formatCidr(filter.range);
  const { macs, ipv6 } = followingFrom(filter);
  const fromMesh = [
    match("ip saddr", "==", range),
    match("arp saddr ip", "==", range),
    ...ipv6.map((addresses) => match("ip6 saddr", "==", addresses)),
    ...macs.map((addresses) => match("ether saddr", "==", addresses)),
  ];
  const isUnaddressed = match("ip saddr", "==", "0.0.0.0");
  const storm = limitPerSecond({ packets: 10_000, burst: 20_000, isOver: true });
  return {
    ...helloChains(),
    arriving: [
      [isHello, goto("hello_received")],
      [match("iifname", "!=", set(open.name)), drop("lan_standby")],
      ...localRules(filter),
      ...[meshMacs, containers].map(({ name }) => [match("ether saddr", "==", set(name)), drop("forged_source")]),
      ...fromMesh.map((isFromMesh) => [isFromMesh, drop("forged_source")]),
      [match("meta protocol", "==", "ip6"), goto("ipv6")],
      [match("meta l4proto", "==", "igmp"), goto("igmp")],
      // Only DHCP may use the source 0.0.0.0. That source passes the reverse-path filter, so a broadcast from it would
      // reach the UDP services of all hosts.
      [isUnaddressed, match("udp dport", "==", dhcpServer), goto("admitted")],
      [isUnaddressed, drop("local_only")],
      [goto("admitted")],
    ],
    /**
     * Drops MLD queries, and neighbour advertisements for the mesh's addresses. The chain lists what it admits, because
     * a drop rule would miss a first fragment that ends before the matched field.
     */
    ipv6: [
      // An MLD query, even behind an AH header, would make the bridge filter IPv6 multicast, and containers could lose
      // neighbour discovery (features/multicast/README.md#the-multicast-querier).
      [match("meta l4proto", "==", "ah"), match("ip6 nexthdr", "==", hopByHop), drop("local_only")],
      [match("meta l4proto", "!=", ["icmpv6", "udp"]), goto("admitted")],
      [match("udp dport", "!=", 0), goto("admitted")],
      [match("icmpv6 type", "!=", ["mld-listener-query", "nd-neighbor-advert"]), goto("admitted")],
      [
        match("icmpv6 type", "==", "nd-neighbor-advert"),
        ...ipv6.map((addresses) => match("@th,64,128", "!=", addresses)),
        goto("admitted"),
      ],
      [match("frag frag-off", "==", 0xfff8), goto("admitted")],
      [drop("local_only")],
    ],
    /**
     * Filters IGMP as spoof-rules.ts does for containers. General queries may pass: they end no membership, and a
     * snooping switch needs the reports that they trigger.
     */
    igmp: [
      [match("meta pkttype", "==", "multicast"), match("igmp type", "!=", "membership-query"), goto("admitted")],
      [match("igmp type", "==", "membership-query"), transportHas(4, [0, 0, 0, 0]), goto("admitted")],
      [drop("local_only")],
    ],
    admitted: [
      [match("meta pkttype", "==", ["broadcast", "multicast"]), storm, drop("storm")],
      [
        update(devices.name, "ether saddr"),
        remove(remotes.name, "ether saddr"),
        assign("meta priority", priorityFor(sleeveMark)),
        accept,
      ],
      // The rule above fails, and the frame gets here, only if the set `devices` is full.
      [drop("lan_full")],
    ],
    leaving: [
      [isHello, goto("hello_sent")],
      [match("oifname", "!=", set(open.name)), drop("lan_standby")],
      ...localRules(filter),
      ...fromMesh.map((isFromMesh) => [isFromMesh, update(containers.name, "ether saddr")]),
      [remove(devices.name, "ether saddr"), update(remotes.name, "ether saddr")],
    ],
  };
}

/**
 * Returns the nftables table of a LAN port. `index` is the index of the port's interface. Writing the table keeps the
 * elements of `lanSets`, so a forwarding port is not interrupted, and a new port starts blocked.
 */
export function lanRules(port: string, index: number, filter: LanFilter): TableSpec {
  const hook = (hook: "ingress" | "egress") => ({ type: "filter", hook, priority: 0, device: port }) as const;
  const chains = chainsFrom(chainsOf(filter), { arriving: hook("ingress"), leaving: hook("egress") });
  const ends = tunnelEndSets.map(({ family, name, key }) =>
    setOf(
      { name, key },
      filter.tunnelEnds.filter(({ host }) => familyOf(host) === family).map((end) => [end.host, end.port]),
    ),
  );
  return {
    ...lanTableOf(port),
    sets: [...Object.values(lanSets), setOf(meshMacs, filter.meshMacs), ...ends],
    chains,
    revision: index,
  };
}
