/**
 * The nftables rules of the fast path (decision 0006). The *guard* accepts VXLAN only between hosts that agreed on it.
 * The *steering*, at the TAP device's egress, redirects frames to the VXLAN device.
 *
 * Each expression costs time for every frame that passes it. So the steering rules for data come before the rules for
 * the rare control frames that change the set `live`. For the same reason the guard has no separate counter rules, but
 * counts packets in the elements of its sets.
 */

import type { Endpoint } from "../../base/address.ts";
import { familyOf, type IpFamily, ipFamilies, privatePrefixes } from "../../base/ip.ts";
import { acceptedMark, overlayBridge, priorityFor, sleeveMark } from "../../host/devices/bridge.ts";
import {
  anyBridge,
  defaultNetwork,
  egressBridge,
  separateBridgePrefix,
  tapOf,
} from "../../host/devices/network-devices.ts";
import { type ChainSpec, sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import {
  accept,
  addToMark,
  assign,
  counter,
  discard,
  drop,
  forwardTo,
  goto,
  match,
  type NamedSet,
  type Rule,
  remove,
  set,
  update,
} from "../../host/nftables/rules.ts";
import type { Table } from "../../host/nftables/transaction.ts";
import { addressType } from "../../host/nftables/types.ts";

export const guardTable = sectionOf("inet", "fast_path");
export const steeringTable: Table = { family: "netdev", name: "weave_fast_path" };
/** The rules that block containers' access to hosts' control ports. A routed mesh uses routed-rules.ts instead. */
export const hostPortsTable = sectionOf("inet", "host_ports");

const guarded = (name: string, family: IpFamily): NamedSet => ({
  name,
  key: addressType[family],
  size: 16_384,
  hasCounters: true,
});

/** The guard's sets of addresses that may send and receive VXLAN, for each IP family of the underlay. */
export const setsOf = {
  IPv4: { senders: guarded("senders", "IPv4"), receivers: guarded("receivers", "IPv4") },
  IPv6: { senders: guarded("senders6", "IPv6"), receivers: guarded("receivers6", "IPv6") },
} as const;

const suffixOf = (network: number) => (network === defaultNetwork ? "" : `_${network}`);

/** Returns the nftables map from a network's remote MACs to the marks (short ids) of the peers that they are behind. */
export function macsOf(network: number, family: IpFamily): NamedSet {
  const name = `${family === "IPv4" ? "macs" : "macs6"}${suffixOf(network)}`;
  return { name, key: "ether_addr", data: "mark", size: 65_536 };
}

/** The nftables set with the marks (short ids) of the peers whose fast path works. */
export const live: NamedSet = {
  name: "live",
  key: "mark",
  size: 16_384,
  flags: ["dynamic", "timeout"],
  timeoutMs: 60_000,
};

/** The EtherType of the control frames with which the datapath process changes the nftables set `live`. */
const flipEtherType = 0x88b6;
/** The EtherType of the probes that the datapath process writes directly to a VXLAN device (native/wire.h). */
const probeEtherType = 0x88b5;

/**
 * The packet priority that distinguishes the VXLAN devices' datagrams from those of a user's socket: only root can set
 * such a priority. A mark would work too, but the VXLAN device would then look up the route for each packet.
 */
const steeredPriority = 0x6783_0000;

/** Matches UDP to a port. The port is tested first, because that is cheaper than testing the protocol. */
const isUdpTo = (port: number) => [match("th dport", "==", port), match("meta l4proto", "==", "udp")];

/**
 * Matches, after source NAT, a forwarded packet whose source is now an address of this host. Packets of weave's own
 * tunnels are excluded: they look forwarded, because they seem to arrive on the tunnel devices.
 */
export const isMasqueraded: Rule = [
  match("meta iif", "!=", 0),
  match("iifname", "!=", "weave-*"),
  match("fib saddr type", "==", "local"),
];

export const otherControlPortsMax = 16_384;

/** The nftables sets with the address and control port of each host whose port number differs from this host's. */
const otherControlPorts = {
  ip: { name: "control_ports", key: ["ipv4_addr", "inet_service"], size: otherControlPortsMax },
  ip6: { name: "control_ports6", key: ["ipv6_addr", "inet_service"], size: otherControlPortsMax },
} as const satisfies Record<string, NamedSet>;

/**
 * Returns the rules that block containers' access to the control and VXLAN ports of all hosts. Other hosts' ports are
 * blocked too, because after masquerading a container's packet would arrive there with this host's address.
 * This host's port numbers are blocked for any destination, except between the containers of one network.
 * `others` lists the hosts with another port number; if it is absent, their sets stay unchanged.
 *
 * Packets from other networks of this host, such as Docker's, may be masqueraded too. So a forwarded VXLAN datagram is
 * also dropped if it would leave with an address of the host.
 */
export function hostPortsRules(controlPort: number, vxlanPort: number, others?: readonly Endpoint[]): TableSpec {
  const isTcpOrUdp = match("meta l4proto", "==", ["tcp", "udp"]);
  const toHosts = [isTcpOrUdp, match("th dport", "==", [controlPort, vxlanPort]), drop("loop")];
  const toOtherHost = (ip: "ip" | "ip6") => match([`${ip} daddr`, "th dport"], "==", set(otherControlPorts[ip].name));
  const bridges = [overlayBridge, `${separateBridgePrefix}*`];
  const rules = {
    input_access: bridges.map((name) => [match("iifname", "==", name), ...toHosts]),
    forward_isolation: bridges.map((name) => [
      match("iifname", "==", name),
      match("oifname", "!=", name),
      goto("leaving"),
    ]),
    after_snat: [[...isUdpTo(vxlanPort), ...isMasqueraded, drop("loop")]],
  };
  const leaving = [
    toHosts,
    [isTcpOrUdp, toOtherHost("ip"), drop("loop")],
    [isTcpOrUdp, toOtherHost("ip6"), drop("loop")],
  ];
  const elementsOf = (family: IpFamily) =>
    others?.filter(({ host }) => familyOf(host) === family).map(({ host, port }) => ({ key: [host, port] }));
  const sets = [
    { ...otherControlPorts.ip, elements: elementsOf("IPv4") },
    { ...otherControlPorts.ip6, elements: elementsOf("IPv6") },
  ];
  const chains = [{ name: "leaving", rules: leaving }, ...stageChains(rules)];
  return { ...hostPortsTable, sets, chains, commonPackets: underlayDatagrams(controlPort, vxlanPort) };
}

/** Describes the most common packets in each stage of the rules: IPv4 datagrams of VXLAN and of weave's UDP tunnel. */
function underlayDatagrams(controlPort: number, vxlanPort: number): NonNullable<TableSpec["commonPackets"]> {
  const isIpv4 = match("meta nfproto", "==", "ipv4");
  const outsideBridges = (field: "iifname" | "oifname") => [
    match(field, "!=", anyBridge),
    match(field, "!=", egressBridge),
  ];
  const isFromSleeve = [match("th sport", "==", controlPort), match("meta l4proto", "==", "udp")];
  return {
    input_tunnels: [vxlanPort, controlPort].map((port) => [...isUdpTo(port), isIpv4, ...outsideBridges("iifname")]),
    output_tunnels: [isUdpTo(vxlanPort), isFromSleeve].map((kind) => [...kind, isIpv4]),
    after_snat: [[match("th dport", "==", vxlanPort), match("meta iif", "==", 0), ...outsideBridges("oifname")]],
  };
}

/**
 * Matches a packet from a public address to a private one. When the interface of a private network goes down, the
 * default route takes over its traffic at once, and would carry the unencrypted VXLAN to the internet.
 */
function leavesPrivateNetwork(ip: "ip" | "ip6", family: IpFamily): Rule {
  const networks = privatePrefixes.filter((prefix) => familyOf(prefix) === family);
  return [match(`${ip} saddr`, "!=", networks), match(`${ip} daddr`, "==", networks)];
}

/**
 * Returns the guard: the rules that accept VXLAN only between hosts that agreed on it. `forgetPeers` empties its sets.
 *
 * A container in another network of this host, such as Docker's, can forge a peer's address. So a datagram must arrive
 * on the interface of the return route to its sender. This reverse-path check is made only if `hasDevices` says that
 * the kernel has VXLAN devices here.
 */
export function guardRules(port: number, forgetPeers: boolean, hasDevices: boolean): TableSpec {
  const { IPv4: ipv4, IPv6: ipv6 } = setsOf;
  const hasReturnRoute = hasDevices ? [match("fib saddr . iif oif", "!=", 0)] : [];
  const isUnsteered = match("meta priority", "!=", steeredPriority);
  const ofVxlan = (...rules: readonly Rule[]) => rules.map((rule) => [...isUdpTo(port), ...rule]);
  const rules = {
    // The set lookups come last in each rule, because a lookup that matches increments the element's counter.
    input_tunnels: ofVxlan(
      [...hasReturnRoute, match("ip saddr", "==", set(ipv4.senders.name)), accept],
      [...hasReturnRoute, match("ip6 saddr", "==", set(ipv6.senders.name)), accept],
      [drop("stranger")],
    ),
    output_tunnels: ofVxlan(
      [isUnsteered, match("meta skuid", "!=", 0), drop("unconsented")],
      // Root may send only probes, because a container can make docker-proxy send any datagram to a forged client.
      [isUnsteered, match("@th,224,16", "!=", probeEtherType), drop("unconsented")],
      [...leavesPrivateNetwork("ip", "IPv4"), drop("unconsented")],
      [...leavesPrivateNetwork("ip6", "IPv6"), drop("unconsented")],
      [match("ip daddr", "==", set(ipv4.receivers.name)), accept],
      [match("ip6 daddr", "==", set(ipv6.receivers.name)), accept],
      [drop("unconsented")],
    ),
  };
  const sets = [ipv4.senders, ipv4.receivers, ipv6.senders, ipv6.receivers];
  return {
    ...guardTable,
    sets: forgetPeers ? sets.map((addresses) => setOf(addresses, [])) : sets,
    chains: stageChains(rules),
  };
}

/** A network's number, and the interface indexes of its TAP and VXLAN devices. 0 means no device for that family. */
export type SteeredNetwork = Readonly<Record<"network" | "tap" | IpFamily, number>>;

/**
 * Returns the steering: the rules at each TAP device's egress that redirect frames to the VXLAN devices.
 *
 * The datapath process changes the set `live` with control frames ("flips"). The source MAC 02:…:01 adds or renews a
 * peer's mark, and 02:…:02 removes it; the mark follows in host byte order. The destination is a group address, which
 * is no host's MAC. Only frames from a socket that root opened on this host count (`skuid`), so containers cannot send
 * them. The rules drop the frame, and its sender sees ENOBUFS, which proves that the rules exist. Flips use the default
 * network's TAP device, and all networks share the set.
 */
export function steeringRules(networks: readonly SteeredNetwork[]): TableSpec {
  const flipFrom = (source: string): Rule => [
    match("ether saddr", "==", source),
    match("meta skuid", "==", 0),
    assign("meta mark", { select: "@ll,112,32" }),
  ];
  const flips = [
    [match("ether type", "!=", flipEtherType), accept],
    [...flipFrom("02:00:00:00:00:01"), update(live.name, "meta mark", counter), discard],
    [...flipFrom("02:00:00:00:00:02"), remove(live.name, "meta mark"), discard],
    [drop("local_only")],
  ];
  return {
    ...steeringTable,
    sets: [
      live,
      ...networks.flatMap((devices) => familiesOf(devices).map((family) => macsOf(devices.network, family))),
    ],
    chains: networks.length === 0 ? [] : [{ name: "flips", rules: flips }, ...networks.map(steeringChain)],
    revision: networks.map(({ tap }) => tap).join(),
  };
}

const familiesOf = (devices: SteeredNetwork) => ipFamilies.filter((family) => devices[family] !== 0);

function steeringChain(devices: SteeredNetwork): ChainSpec {
  const { network } = devices;
  const rules = [
    // Only frames that the firewall has accepted (`acceptedMark`) are steered. If any other frame came from the bridge,
    // an eBPF program drops it later (host/filter/gate.ts).
    [match("meta mark &", "!=", acceptedMark), network === defaultNetwork ? goto("flips") : accept],
    // Hosts learn MACs only from frames in the sleeve (the UDP tunnel), so neighbour advertisements and ARP are not
    // steered to VXLAN. Otherwise a host that missed a container's first broadcast would never learn its MAC, and would
    // flood the frames for that container for ever.
    [match("icmpv6 type", "==", "nd-neighbor-advert"), accept],
    ...familiesOf(devices).map((family) => [
      match("meta protocol", "!=", "arp"),
      match("meta mark &", "!=", sleeveMark),
      match("meta priority", "!=", priorityFor(sleeveMark)),
      assign("meta mark", { select: "ether daddr", map: set(macsOf(network, family).name) }),
      match("meta mark", "==", set(live.name)),
      assign("meta mark", 0),
      assign("meta priority", steeredPriority),
      forwardTo(devices[family]),
    ]),
    [addToMark(acceptedMark)],
  ];
  return {
    name: `leaving${suffixOf(network)}`,
    hook: { type: "filter", hook: "egress", priority: 0, device: tapOf(network) },
    rules,
  };
}
