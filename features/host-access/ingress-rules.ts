/**
 * The firewall rules (the *guard*) of a host that has an address on a bridged mesh, and so can route between the mesh
 * and its other networks (features/host-access/README.md#the-ingress-guard).
 *
 * - Policies identify a container by its address, so no other interface may bring in a packet with a source address of
 *   the mesh.
 * - New connections enter the mesh only to published ports, or from an *origin*: an interface or network that
 *   `weave expose --from` allows.
 * - Connections from the mesh reach the host only if it is exposed, and leave the mesh only by a route.
 * - A gateway address also serves the host's own containers (features/host-access/README.md#the-hosts-address).
 *
 * A routed mesh has its own rules (routed-rules.ts).
 */

import { familyOf, type IpFamily, ipFamilies, linkLocalIpv6, parseNetwork } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { namePrefix } from "../../host/containers/attachment.ts";
import { linkLocalAddress, overlayBridge, priorityFor, sleeveMark } from "../../host/devices/bridge.ts";
import { anyBridge } from "../../host/devices/network-devices.ts";
import { dnsPort, uncountedQueryRules } from "../../host/filter/dns-ports.ts";
import type { FirewalldPorts } from "../../host/filter/firewalld-ports.ts";
import { sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { interfaceNamePattern } from "../../host/netlink/link.ts";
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
  resetTcp,
  set,
} from "../../host/nftables/rules.ts";
import { errors4, errors6 } from "../../host/spoofing/spoof-rules.ts";
import { uTurnChains } from "./u-turn-rules.ts";

export const ingressTable = sectionOf("inet", "ingress");
/** This section is in the family `bridge`, because only bridge rules see the bridge port by which a packet arrived. */
export const markingTable = sectionOf("bridge", "ingress");
const openedSets: Readonly<Record<IpFamily, NamedSet>> = {
  IPv4: { name: "opened", key: "ifname" },
  IPv6: { name: "opened6", key: "ifname" },
};

interface BridgeAddress {
  readonly bridge: string;
  readonly address: string;
}

export interface IngressGuard {
  /** The host's own addresses on the mesh (host-address.ts) while it is not exposed; otherwise empty. */
  readonly hidden: readonly string[];
  /** The addresses, of both families, at which the host is exposed. */
  readonly exposed: readonly BridgeAddress[];
  /**
   * The host's addresses at which the sources allowed by `weave expose --from` on the default network reach the DNS
   * server.
   */
  readonly dnsAddresses: readonly string[];
  /**
   * The interfaces on which weave has turned on forwarding (forwarding-interfaces.ts). They may forward only to the
   * mesh.
   */
  readonly opened: Readonly<Record<IpFamily, readonly string[]>>;
  /** The interfaces in `opened` that are bridges. */
  readonly openedBridges: readonly string[];
  /** The bridges to which the host forwards the ports of `weave publish`. */
  readonly published: Readonly<Record<IpFamily, readonly string[]>>;
  /** The mesh's range in each family, as networks. */
  readonly ranges: readonly string[];
  /** The subnets outside the range in which the host has an address on the mesh. */
  readonly beyond: readonly string[];
  /** Addresses of the range, of both families, that `weave-ipam` gave to the interfaces of other plugins. */
  readonly delegated: readonly string[];
  /**
   * For each bridge, by name: the outside interfaces and networks that may connect to its containers (see `isOrigin`).
   */
  readonly origins: Readonly<Record<string, readonly string[]>>;
  /**
   * The addresses, of both families, at which the host is a gateway. Containers that use a gateway also reach the
   * host's other addresses and networks.
   */
  readonly gateways: readonly BridgeAddress[];
  /**
   * Whether the host is a dedicated Kubernetes node: one whose router the cluster runs. The whole mesh may reach such a
   * node. Like any gateway, it forwards only for its own containers.
   */
  readonly isNode: boolean;
  /**
   * Whether the host has the node role: it is a Kubernetes node that keeps its own router. The mesh then reaches the
   * kubelet and the NodePorts at the host's gateway address on the default network.
   */
  readonly hasNodeRole: boolean;
  /** The MAC of the bridges. */
  readonly mac: string;
  /** The IPv4 destinations of the routes for which this host is a gateway. */
  readonly announced: readonly Interval[];
  /** The part of `announced` whose machines may also connect to containers (`--two-way`). */
  readonly twoWay: readonly Interval[];
  /**
   * `announced` without the route `default`. The mesh reaches the host's own addresses in these networks like any other
   * machine there.
   */
  readonly sites: readonly Interval[];
  /**
   * `announced` without the Kubernetes Services that the cluster offers to the mesh. The remaining networks may contain
   * a node's external addresses and those of load balancers.
   */
  readonly approved: readonly Interval[];
  /**
   * The host's public IPv4 addresses, if it is an exit gateway. Containers that use the route `default` reach the ports
   * that it publishes there.
   */
  readonly exitAddresses: readonly string[];
  /** The host's ports that firewalld allows. Undefined if it restricts nothing. */
  readonly firewalld?: FirewalldPorts | undefined;
}

/**
 * Whether the text is valid for `--from`: an address, a network without host bits, or the name of an interface outside
 * the mesh.
 */
export function isOrigin(text: string): boolean {
  // In /proc/sys these names stand for all interfaces, so the host would forward between all its networks.
  if (text === "all" || text === "default") return false;
  return isNetwork(text) || (interfaceNamePattern.test(text) && /[a-z]/i.test(text) && !text.startsWith(overlayBridge));
}

/** The maximum number of `--from` values for one network. */
export const originsMax = 64;

export function isNetwork(text: string): boolean {
  return parseNetwork(text) !== undefined;
}

const fromMesh = match("iifname", "==", anyBridge);
const fromDefault = match("iifname", "==", overlayBridge);
const toOutside = match("oifname", "!=", anyBridge);
const isOutside = match("iifname", "!=", anyBridge);
const isIpv4 = match("meta nfproto", "==", "ipv4");
const isIpv6 = match("meta nfproto", "==", "ipv6");
const isReply = match("ct state", "==", ["established", "related"]);
const isRelated = match("ct state", "==", "related");
const isTranslated = match("ct status", "==", "dnat");
/**
 * Matches packets that fail the reverse path check (RFC 3704). Before Linux 5.19, the check works only in the hook
 * `prerouting`.
 */
const hasNoReturnRoute = match("fib saddr . iif oif", "==", 0);
const notExposed = drop("not_exposed");
const forged = drop("forged_source");
/**
 * This bit of the packet mark says that the packet came from the port of a container on this host. A container cannot
 * forge it, because Linux clears the marks that a container sets. The comment on `sleeveMark` lists the bits of other
 * programs.
 */
const ownContainerMark = 0x10;

const protocolOf = (address: string) => (familyOf(address) === "IPv4" ? "ip" : "ip6");
const isFrom = (network: string) => match(`${protocolOf(network)} saddr`, "==", network);
const isTo = (network: string) => match(`${protocolOf(network)} daddr`, "==", network);
const isNot = (end: "saddr" | "daddr", network: string) => match(`${protocolOf(network)} ${end}`, "!=", network);
/** Matches connections whose original destination, before destination NAT, is among these addresses. */
const wasTo = (addresses: string | Interval) =>
  typeof addresses === "string" && familyOf(addresses) === "IPv6"
    ? [isIpv6, match("ct original ip6 daddr", "==", addresses)]
    : [isIpv4, match("ct original ip daddr", "==", addresses)];
const isFromOrigin = (origin: string) => (isNetwork(origin) ? isFrom(origin) : match("iifname", "==", origin));
const isToOrigin = (origin: string) => (isNetwork(origin) ? isTo(origin) : match("oifname", "==", origin));

/** Returns the host's addresses on the mesh, grouped by nftables protocol: `ip` or `ip6`. */
const ownAddressesOf = ({ hidden, exposed, gateways }: IngressGuard) =>
  Map.groupBy(new Set([...hidden, ...[...exposed, ...gateways].map(({ address }) => address)]), protocolOf);

const bridgesOf = (addresses: readonly BridgeAddress[]) => [...new Set(addresses.map(({ bridge }) => bridge))];
const isNotOn = (addresses: readonly BridgeAddress[]) =>
  bridgesOf(addresses).map((bridge) => match("iifname", "!=", bridge));
/**
 * Whether the host has a gateway address that only its own containers may reach. On a dedicated node, the whole mesh
 * reaches it.
 */
export const hasPrivateGateway = ({ gateways, isNode }: Pick<IngressGuard, "gateways" | "isNode">): boolean =>
  gateways.length > 0 && !isNode;

/**
 * Whether the host does hairpin NAT: it translates connections from the mesh to its published ports, and sends them
 * back into the mesh.
 */
const hasHairpins = ({ published, exitAddresses, gateways }: IngressGuard) =>
  published.IPv4.length > 0 && exitAddresses.length + gateways.length > 0;
/**
 * Matches the ICMPv6 messages that the host must accept even if it is not exposed. Replies to the host need neighbour
 * discovery, and the bridge forgets a multicast group whose queries get no answer.
 */
const isDiscovery = match("icmpv6 type", "==", ["nd-neighbor-solicit", "nd-neighbor-advert", "mld-listener-query"]);

const isOwnContainer = match("meta mark &", "==", ownContainerMark);

function gatewayClientRules({ gateways }: IngressGuard, isClient: Rule): readonly Rule[] {
  return bridgesOf(gateways).map((bridge) => [match("iifname", "==", bridge), ...isClient, accept]);
}

export const kubeletPort = 10_250;
/** The default of the API server's `--service-node-port-range`. */
export const nodePorts = { from: 30_000, to: 32_767 };

/** The addresses by which the cluster knows a host with the node role. */
const nodeRoleAddresses = ({ hasNodeRole, gateways }: IngressGuard) =>
  gateways.flatMap(({ bridge, address }) => (hasNodeRole && bridge === overlayBridge ? address : []));
/**
 * Matches connections to a NodePort. It checks the port range, because Docker also translates connections to this
 * address for its published ports.
 */
const wasToNodePort = (address: string): Rule => [
  fromDefault,
  isTranslated,
  ...wasTo(address),
  match("meta l4proto", "==", ["tcp", "udp", "sctp"]),
  match("ct original proto-dst", "==", nodePorts),
];

/**
 * Opens the kubelet and the NodePorts at the node's address. If the host is exposed, all ports are opened there, so
 * that pods with `hostNetwork` are reachable. That is safe because the host's programs are open to the mesh anyway.
 */
function nodeRoleRules(guard: IngressGuard): readonly Rule[] {
  const isExposed = guard.exposed.some(({ bridge }) => bridge === overlayBridge);
  return nodeRoleAddresses(guard).flatMap((address) => [
    [fromDefault, isTo(address), ...(isExposed ? [] : [match("tcp dport", "==", kubeletPort)]), accept],
    [...wasToNodePort(address), accept],
  ]);
}

/**
 * Drops packets to the gateway addresses unless they come from this host's containers, so that a gateway does not open
 * the host to the mesh.
 */
function privateGatewayRules({ gateways, exposed }: IngressGuard): readonly Rule[] {
  const isForeign = [fromMesh, match("meta mark &", "!=", ownContainerMark)];
  return [
    [fromMesh, isDiscovery, accept],
    [fromMesh, match("igmp type", "==", "membership-query"), accept],
    [...isForeign, ...isNotOn(exposed), notExposed],
    ...gateways.map(({ address }) => [...isForeign, isTo(address), notExposed]),
  ];
}

/**
 * Drops packets from outside that fail the reverse path check. This must happen before connection tracking: otherwise
 * the reply to a forged packet would count as part of a connection, and enter the mesh.
 */
function arrivingRules(guard: IngressGuard): readonly Rule[] {
  const named = Object.values(guard.origins).flat().filter(isNetwork);
  const toLocal = match("fib daddr type", "==", "local");
  return [
    [fromMesh, accept],
    ...guard.ranges.flatMap((range) =>
      guard.delegated.length === 0
        ? [[isFrom(range), hasNoReturnRoute, forged]]
        : // With br_netfilter, frames on the bridges of other CNI plugins pass here too, and need no route.
          [
            [isFrom(range), toLocal, hasNoReturnRoute, forged],
            [isFrom(range), hasNoReturnRoute, notrack],
          ],
    ),
    // Most hosts have no route to the mesh's IPv6 prefix, so their default route satisfies the check above. The prefix
    // is random, so unlike the IPv4 range it cannot be in use on another network, except by other CNI plugins.
    ...guard.ranges
      .filter((range) => protocolOf(range) === "ip6" && guard.delegated.length === 0)
      .map((range) => [isFrom(range), toLocal, forged]),
    ...guard.ranges.flatMap((range) =>
      named
        .filter((network) => protocolOf(network) === protocolOf(range))
        .map((network) => [isTo(range), isFrom(network), hasNoReturnRoute, forged]),
    ),
  ];
}

/**
 * Drops frames from the mesh whose source is one of this host's addresses. Such a frame would be tracked as the host's
 * own connection, and the input rules accept replies to those. The source check in the datapath process is not enough,
 * because it lets such a frame through if an admin has approved that source for the sending host.
 */
function ownSourceRules(guard: IngressGuard): readonly Rule[] {
  const own = [...ownAddressesOf(guard).values(), linkLocalOfMac(guard.mac)].flat();
  return Array.from(Map.groupBy(own, protocolOf), ([protocol, addresses]) => [
    match("iifname", "==", "weave-*"),
    match(`${protocol} saddr`, "==", addresses),
    forged,
  ]);
}

/**
 * Sets packet marks for the later chains. These rules run after those of a VPN, which may overwrite the mark, and
 * before destination NAT.
 */
function markingRules(guard: IngressGuard): readonly Rule[] {
  const ofOwnContainer = [fromMesh, match("meta priority", "==", priorityFor(ownContainerMark))];
  return [
    ...(guard.gateways.length > 0 ? [[...ofOwnContainer, addToMark(ownContainerMark)]] : []),
    // Mark a packet from an address that `weave-ipam` gave to another CNI plugin, if it arrived by that plugin's
    // interface.
    ...Array.from(Map.groupBy(guard.delegated, protocolOf), ([protocol, addresses]) => [
      isOutside,
      match(`${protocol} saddr`, "==", addresses),
      match("fib saddr . iif oif", "!=", 0),
      addToMark(sleeveMark),
    ]),
  ];
}

function forwardedRules(guard: IngressGuard): readonly Rule[] {
  const delegatedIn = (range: string) => guard.delegated.filter((address) => protocolOf(address) === protocolOf(range));
  return [
    // After hairpin NAT the source is a public address. Only weave's UDP tunnel (the sleeve) carries such packets, so
    // mark the packet for that tunnel.
    ...(hasHairpins(guard) ? [[fromMesh, match("oifname", "==", anyBridge), isTranslated, addToMark(sleeveMark)]] : []),
    [fromMesh, match("oifname", "==", anyBridge), accept],
    [fromMesh, goto("leaving")],
    // Accept frames that only cross another bridge of the host. With br_netfilter they pass this hook too.
    ...guard.openedBridges.map((name) => [match("iifname", "==", name), match("oifname", "==", name), accept]),
    ...ipFamilies
      .filter((family) => guard.opened[family].length > 0)
      .map((family) => [
        family === "IPv4" ? isIpv4 : isIpv6,
        match("iifname", "==", set(openedSets[family].name)),
        toOutside,
        notExposed,
      ]),
    [toOutside, accept],
    ...guard.ranges.flatMap((range) =>
      delegatedIn(range).length === 0
        ? [[isFrom(range), notExposed]]
        : [
            [isFrom(range), match(`${protocolOf(range)} saddr`, "!=", delegatedIn(range)), notExposed],
            [isFrom(range), match("meta mark &", "!=", sleeveMark), notExposed],
          ],
    ),
    // Neighbour discovery is never routed (RFC 4861).
    [match("icmpv6 type", "==", { from: "nd-router-solicit", to: "nd-redirect" }), notExposed],
    [addToMark(sleeveMark)],
    [isReply, accept],
    [isTranslated, accept],
    ...Object.entries(guard.origins).flatMap(([bridge, origins]) =>
      origins.map((origin) => [match("oifname", "==", bridge), isFromOrigin(origin), accept]),
    ),
    // Machines behind a two-way route may connect to containers. route-guard.ts has already checked the reverse path of
    // their packets.
    ...guard.twoWay.map((network) => [match("oifname", "==", overlayBridge), match("ip saddr", "==", network), accept]),
    [notExposed],
  ];
}

/**
 * Drops ICMP errors from the mesh about connections that have no end in the mesh. Connection tracking relates an error
 * to the connection that it quotes, whoever sent it, so a member could otherwise end such a connection or lower its
 * MTU.
 */
function errorRules({ ranges, beyond }: IngressGuard): readonly Rule[] {
  const endsIn = (network: string) =>
    (["original", "reply"] as const).map((direction) =>
      match(`ct ${direction} ${protocolOf(network)} saddr`, "==", network),
    );
  return [...[...ranges, ...beyond].flatMap(endsIn).map((end): Rule => [end, { verdict: "return" }]), [forged]];
}

/**
 * Decides which packets may leave the mesh through this host. The rules are needed because Docker turns forwarding on
 * for all interfaces, and publishes its ports on all addresses. Being part of a tracked connection is not enough,
 * because frames that only cross the bridge are tracked too (features/sources/README.md#source-checks). So a reply
 * passes only if `forwardedRules` would have admitted its request into the mesh.
 */
function leavingRules(guard: IngressGuard): readonly Rule[] {
  const fromRange = guard.ranges.filter((range) => protocolOf(range) === "ip").map(isFrom);
  return [
    [isRelated, jump("errors")],
    // Accept only the reply direction here. Each packet of a client in the mesh must match a later rule, so that
    // `weave hide` ends its connections.
    [match("ct direction", "==", "reply"), isTranslated, accept],
    ...masqueradedReplyRules(guard),
    ...guard.hidden.map((address) => [...wasTo(address), notExposed]),
    ...gatewayClientRules(guard, [isOwnContainer]),
    // Accept translated connections only if they were addressed to the host's mesh address. That excludes ports
    // published only at 127.0.0.1 or in the LAN, and ClusterIPs, which each pod's own node translates.
    ...[...guard.exposed, ...(guard.isNode ? guard.gateways : [])].map(({ bridge, address }) => [
      match("iifname", "==", bridge),
      isTranslated,
      ...wasTo(address),
      accept,
    ]),
    ...nodeRoleAddresses(guard).map((address) => [...wasToNodePort(address), accept]),
    ...guard.sites.map((network) => [fromDefault, isTranslated, ...wasTo(network), accept]),
    ...guard.exitAddresses.map((address) => [fromDefault, ...fromRange, ...wasTo(address), accept]),
    ...guard.announced.map((network) => [fromDefault, ...fromRange, match("ip daddr", "==", network), accept]),
    ...Array.from(Map.groupBy(guard.delegated, protocolOf), ([protocol, addresses]) => [
      fromDefault,
      match(`${protocol} daddr`, "==", addresses),
      accept,
    ]),
    [notExposed],
  ];
}

/**
 * Accepts replies to the sources that `--from` allows, but only if the host has masqueraded the request. A member can
 * forge a bridged frame with such a source. The host masquerades only requests that it has routed in from outside
 * (gateway.ts), so a reply to the host's own address proves that the request was real. Where the host does not
 * masquerade, containers reply via their gateway or a route, which `leavingRules` admits without connection tracking.
 */
function masqueradedReplyRules(guard: IngressGuard): readonly Rule[] {
  const toOrigins = (protocol: string) =>
    Object.entries(guard.origins).flatMap(([bridge, named]) =>
      named
        .filter((origin) => !isNetwork(origin) || protocolOf(origin) === protocol)
        .map((origin) => [match("iifname", "==", bridge), isToOrigin(origin)]),
    );
  return [...ownAddressesOf(guard)].flatMap(([protocol, addresses]) =>
    toOrigins(protocol).map((toOrigin) => [
      match("ct direction", "==", "reply"),
      match(`ct reply ${protocol} daddr`, "==", addresses),
      ...toOrigin,
      accept,
    ]),
  );
}

/**
 * Lets machines that may connect to the containers of one network reach the host's addresses on that network, but not
 * those on other networks.
 */
function originRules({ origins, twoWay, exposed, gateways }: IngressGuard, range: string): readonly Rule[] {
  const isOfFamily = (network: string) => protocolOf(network) === protocolOf(range);
  const admitting = (bridge: string, source: Rule): Rule => {
    const elsewhere = [...exposed, ...gateways].filter((held) => held.bridge !== bridge && isOfFamily(held.address));
    return [isOutside, ...source, isTo(range), ...elsewhere.map(({ address }) => isNot("daddr", address)), accept];
  };
  const sites = protocolOf(range) === "ip" ? twoWay : [];
  return [
    ...Object.entries(origins).flatMap(([bridge, named]) =>
      named
        .filter((origin) => !isNetwork(origin) || isOfFamily(origin))
        .map((origin) => admitting(bridge, [isFromOrigin(origin)])),
    ),
    ...sites.map((network) => admitting(overlayBridge, [match("ip saddr", "==", network)])),
  ];
}

/**
 * Keeps the mesh from the host's ports that firewalld does not allow. Like firewalld, it lets translated
 * connections pass. Packets that pass must still satisfy `deliveredRules`.
 */
function firewalldRules(guard: IngressGuard, { open, zonedBridges }: FirewalldPorts): readonly Rule[] {
  const allowed: readonly Rule[] = [
    ...open.map(({ protocol, ports }) => [
      match("meta l4proto", "==", protocol),
      ...(ports ? [match("th dport", "==", ports)] : []),
    ]),
    [match("meta l4proto", "==", ["icmp", "igmp", "icmpv6"])],
    [isTranslated],
    // podman and Docker let their own containers reach all ports of a host with firewalld, too.
    ...(guard.gateways.length > 0 ? [[isOwnContainer]] : []),
    ...nodeRoleAddresses(guard).map((address) => [isTo(address), match("tcp dport", "==", kubeletPort)]),
    ...zonedBridges.map((bridge) => [match("iifname", "==", bridge)]),
  ];
  return [...allowed.map((matches): Rule => [...matches, { verdict: "return" }]), [notExposed]];
}

/**
 * Filters packets that are addressed to the host itself. The rules check the interface, because Linux accepts a packet
 * for any of its addresses on any interface (RFC 1122, 3.3.4.2).
 */
function deliveredRules(guard: IngressGuard): readonly Rule[] {
  const isNotToMesh = (range: string) =>
    [range, ...guard.hidden]
      .filter((address) => protocolOf(address) === protocolOf(range))
      .map((address) => isNot("daddr", address));
  return [
    // Accept outside traffic to non-mesh addresses early, because no later rule drops it (decision 0136). VXLAN packets
    // are never replies, so they would otherwise traverse most rules.
    ...guard.ranges.map((range) => [isOutside, ...isNotToMesh(range), accept]),
    [fromMesh, isRelated, jump("errors")],
    // Drop ICMP errors that belong to no tracked connection. The kernel would still act on them, whichever socket or
    // destination they quote.
    ...[match("icmp type", "==", errors4), match("icmpv6 type", "==", errors6)].map((isError) => [
      fromMesh,
      match("ct state", "==", "invalid"),
      isError,
      forged,
    ]),
    // Accept replies, but only to the host's own unicast connections. Broadcasts that the bridge passes on are tracked
    // although the host drops its copy, so a member can make any exchange of broadcasts look established. IPv6
    // link-local addresses are excluded too: connection tracking ignores their link, so the request may have been
    // forged on any link.
    ...[isIpv4, isNot("daddr", linkLocalIpv6)].map((isUnambiguous) => [
      match("ct direction", "==", "reply"),
      isUnambiguous,
      match("fib daddr type", "==", "local"),
      accept,
    ]),
    [match("iifname", "==", "lo"), accept],
    // Accept packets to the host's link-local address. spoof-rules.ts has already dropped all of them except DNS.
    [isTo(linkLocalAddress), accept],
    ...(guard.firewalld ? [[fromMesh, jump("firewalld")]] : []),
    ...guard.sites.map((network) => [fromDefault, ...wasTo(network), accept]),
    ...Array.from(new Set(guard.published.IPv6), (bridge) => [match("iifname", "==", bridge), isDiscovery, accept]),
    [fromMesh, ...isNotOn([...guard.exposed, ...guard.gateways]), notExposed],
    ...nodeRoleRules(guard),
    ...(hasPrivateGateway(guard) ? privateGatewayRules(guard) : []),
    ...guard.hidden.map((address) => [isTo(address), notExposed]),
    [isTranslated, accept],
    [match("fib daddr . iif type", "==", ["local", "broadcast", "multicast"]), accept],
    ...guard.ranges.flatMap((range) => [...originRules(guard, range), [isTo(range), notExposed]]),
    [isOutside, accept],
    ...gatewayClientRules(guard, guard.isNode ? [] : [isOwnContainer]),
    [notExposed],
  ];
}

/**
 * Resets the host's TCP connections to the mesh's IPv6 range if they would leave by another interface. Container names
 * have IPv6 addresses too, and a program that tries one via the default route must fall back to IPv4 at once.
 */
function sentRules({ ranges, delegated }: IngressGuard): readonly Rule[] {
  const elsewhere = [toOutside, match("oifname", "!=", "lo"), match("meta l4proto", "==", "tcp")];
  const ipv6 = delegated.length > 0 ? [] : ranges.filter((range) => protocolOf(range) === "ip6");
  return ipv6.map((range) => [isTo(range), ...elsewhere, resetTcp("not_exposed")]);
}

/**
 * Keeps Tailscale's datagrams, which have this mark, out of the mesh. Tailscale tries every address of a host as an
 * endpoint, and prefers private ones. Its tunnel would then run through the mesh, which itself runs through that
 * tunnel.
 */
const tailscaleLoopRule: Rule = [
  match("oifname", "==", anyBridge),
  match("meta mark", "==", 0x8_0000),
  match("meta l4proto", "==", "udp"),
  drop("loop"),
];

/**
 * Redirects DNS queries that the sources allowed by `--from` send to the host's mesh address. These machines have a
 * route to the mesh's range, but none to the DNS server's link-local address.
 */
function dnsRules({ origins, dnsAddresses }: IngressGuard): readonly Rule[] {
  return (origins[overlayBridge] ?? [])
    .filter((origin) => !isNetwork(origin) || protocolOf(origin) === "ip")
    .flatMap((origin) =>
      dnsAddresses.flatMap((address) =>
        uncountedQueryRules([isOutside, isFromOrigin(origin), isTo(address), match("th dport", "==", dnsPort)]),
      ),
    );
}

export function ingressRules(guard: IngressGuard): readonly TableSpec[] {
  const own = [...guard.exposed, ...guard.gateways].map(({ address }) => address);
  const hasKubeProxy = guard.isNode || guard.hasNodeRole;
  const served = [...(hasKubeProxy ? [...own, ...guard.approved] : []), ...(guard.isNode ? [] : guard.exitAddresses)];
  const uTurns =
    hasKubeProxy || hasHairpins(guard) ? uTurnChains(guard.mac, served.map(wasTo), hasHairpins(guard)) : undefined;
  const chains = [
    { name: "errors", rules: errorRules(guard) },
    ...(guard.firewalld ? [{ name: "firewalld", rules: firewalldRules(guard, guard.firewalld) }] : []),
    { name: "leaving", rules: leavingRules(guard) },
    ...stageChains({
      source_check: arrivingRules(guard),
      route_marks: markingRules(guard),
      dnat_dns: dnsRules(guard),
      forward_access: forwardedRules(guard),
      input_access: deliveredRules(guard),
      output_access: [tailscaleLoopRule, ...sentRules(guard)],
    }),
    ...(uTurns?.packets ?? []),
  ];
  // Tag frames from this host's containers in both the mark and the priority. With br_netfilter, the inet hook
  // `prerouting` has already run, so later rules use the mark. Without it, `markingRules` sets the mark from the
  // priority. Overwriting the priority is safe: spoof-rules.ts uses it to flag misaddressed frames, but the stage
  // `frame_to_host` has already dropped those.
  const mark = [addToMark(ownContainerMark), assign("meta priority", priorityFor(ownContainerMark))];
  const marking = stageChains({ frame_marks: [[match("iifname", "==", `${namePrefix}*`), ...mark]] });
  return [
    {
      ...markingTable,
      chains: [
        ...stageChains({ frame_source: ownSourceRules(guard) }),
        ...(guard.gateways.length > 0 ? marking : []),
        ...(uTurns?.frames ?? []),
      ],
    },
    { ...ingressTable, sets: ipFamilies.map((family) => setOf(openedSets[family], guard.opened[family])), chains },
  ];
}
