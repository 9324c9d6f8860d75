/**
 * The guard of a host that has an address on a bridged mesh, and so can route between the mesh and its other networks (decision
 * 0064). Policies know a container by its address, so no other interface may bring in an address of the mesh. New connections
 * enter only to published ports, or from where the user allows them. From the mesh they reach only an exposed host, and leave only
 * by a route. A gateway also serves its host's own containers (decision 0081). A routed mesh has its own guard
 * (routed-rules.ts).
 */

import { familyOf, type IpFamily, ipFamilies, linkLocalIpv6, parseNetwork } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { namePrefix } from "../../host/attachment.ts";
import { linkLocalAddress, overlayBridge, priorityFor, sleeveMark } from "../../host/bridge.ts";
import { dnsPort, uncountedQueryRules } from "../../host/dns-ports.ts";
import { sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { interfaceNamePattern } from "../../host/netlink/link.ts";
import { anyBridge } from "../../host/network-devices.ts";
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
import { errors4, errors6 } from "../../host/spoof-rules.ts";
import { uTurnChains } from "./u-turn-rules.ts";

export const ingressTable = sectionOf("inet", "ingress");
/** Only rules of this family see the port by which a packet came. */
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
  /** The host's own address (host-address.ts) unless it is exposed. */
  readonly hidden: readonly string[];
  /** The addresses, of both families, at which the host is exposed. */
  readonly exposed: readonly BridgeAddress[];
  /** The host's addresses at which the default network's origins reach the DNS server. */
  readonly dnsAddresses: readonly string[];
  /** Interfaces that forward only for the mesh (forwarding-interfaces.ts), and the bridges among them. */
  readonly opened: Readonly<Record<IpFamily, readonly string[]>>;
  readonly openedBridges: readonly string[];
  /** The bridges to which the host forwards the ports of `weave publish`. */
  readonly published: Readonly<Record<IpFamily, readonly string[]>>;
  /** The mesh's range in each family, as networks. */
  readonly ranges: readonly string[];
  /** The subnets outside the range in which the host has an address on the mesh. */
  readonly beyond: readonly string[];
  /** Addresses of the range, of both families, that `weave-ipam` gave to the interfaces of other plugins. */
  readonly delegated: readonly string[];
  /** By the name of a bridge: the interfaces and networks that may connect to its containers (`isOrigin`). */
  readonly origins: Readonly<Record<string, readonly string[]>>;
  /** The addresses, of both families, at which the host is a gateway. Its clients reach its other addresses and networks too. */
  readonly gateways: readonly BridgeAddress[];
  /** The whole mesh reaches a Kubernetes node itself. Every gateway forwards only for its host's own containers. */
  readonly isNode: boolean;
  /** The MAC of the bridges. */
  readonly mac: string;
  /** The IPv4 destinations of this host's routes, and the part of them that may connect to containers. */
  readonly announced: readonly Interval[];
  readonly twoWay: readonly Interval[];
  /** `announced` without `default`. The host's own addresses in it are reachable like their neighbours. */
  readonly sites: readonly Interval[];
  /** `announced` without offers of Services. A node's external and load balancers' addresses may be in it. */
  readonly approved: readonly Interval[];
  /** The host's own public IPv4 addresses, if it has the route `default`. The route's users reach the ports that it publishes there. */
  readonly exitAddresses: readonly string[];
}

/** Whether the text is an address, a network without host bits, or the name of an interface outside the mesh. */
export function isOrigin(text: string): boolean {
  // In /proc/sys these names stand for all interfaces, so the host would forward between all its networks.
  if (text === "all" || text === "default") return false;
  return isNetwork(text) || (interfaceNamePattern.test(text) && /[a-z]/i.test(text) && !text.startsWith(overlayBridge));
}

/** The most origins of one network. */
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
/** RFC 3704. Before Linux 5.19 only the hook `prerouting` can check the reverse path. */
const hasNoReturnRoute = match("fib saddr . iif oif", "==", 0);
const notExposed = drop("not_exposed");
const forged = drop("forged_source");
/** The packet came from a container's port. Linux clears the marks that a container sets. `sleeveMark` lists other programs' bits. */
const ownContainerMark = 0x10;

const protocolOf = (address: string) => (familyOf(address) === "IPv4" ? "ip" : "ip6");
const isFrom = (network: string) => match(`${protocolOf(network)} saddr`, "==", network);
const isTo = (network: string) => match(`${protocolOf(network)} daddr`, "==", network);
const isNot = (end: "saddr" | "daddr", network: string) => match(`${protocolOf(network)} ${end}`, "!=", network);
/** Before destination NAT. */
const wasTo = (addresses: string | Interval) =>
  typeof addresses === "string" && familyOf(addresses) === "IPv6"
    ? [isIpv6, match("ct original ip6 daddr", "==", addresses)]
    : [isIpv4, match("ct original ip daddr", "==", addresses)];
const isFromOrigin = (origin: string) => (isNetwork(origin) ? isFrom(origin) : match("iifname", "==", origin));
const isToOrigin = (origin: string) => (isNetwork(origin) ? isTo(origin) : match("oifname", "==", origin));

/** The host's addresses on the mesh, by the header that carries them. */
const ownAddressesOf = ({ hidden, exposed, gateways }: IngressGuard) =>
  Map.groupBy(new Set([...hidden, ...[...exposed, ...gateways].map(({ address }) => address)]), protocolOf);

const bridgesOf = (addresses: readonly BridgeAddress[]) => [...new Set(addresses.map(({ bridge }) => bridge))];
const isNotOn = (addresses: readonly BridgeAddress[]) =>
  bridgesOf(addresses).map((bridge) => match("iifname", "!=", bridge));
/** The host is a gateway only for its own containers. */
export const hasPrivateGateway = ({ gateways, isNode }: Pick<IngressGuard, "gateways" | "isNode">): boolean =>
  gateways.length > 0 && !isNode;

/** The host translates connections from the mesh to its published ports, and sends them back into the mesh. */
const hasHairpins = ({ published, exitAddresses, gateways }: IngressGuard) =>
  published.IPv4.length > 0 && exitAddresses.length + gateways.length > 0;
/** Replies to the host need neighbour discovery, and the bridge forgets groups whose queries get no answer. */
const isDiscovery = match("icmpv6 type", "==", ["nd-neighbor-solicit", "nd-neighbor-advert", "mld-listener-query"]);

const isOwnContainer = match("meta mark &", "==", ownContainerMark);

function gatewayClientRules({ gateways }: IngressGuard, isClient: Rule): readonly Rule[] {
  return bridgesOf(gateways).map((bridge) => [match("iifname", "==", bridge), ...isClient, accept]);
}

/** To the rest of the mesh, the host is as closed as without its gateways. */
function privateGatewayRules({ gateways, exposed }: IngressGuard): readonly Rule[] {
  const isForeign = [fromMesh, match("meta mark &", "!=", ownContainerMark)];
  return [
    [fromMesh, isDiscovery, accept],
    [fromMesh, match("igmp type", "==", "membership-query"), accept],
    [...isForeign, ...isNotOn(exposed), notExposed],
    ...gateways.map(({ address }) => [...isForeign, isTo(address), notExposed]),
  ];
}

/** Before connection tracking: the answer to a forged packet would count as that of a connection, and enter the mesh. */
function arrivingRules(guard: IngressGuard): readonly Rule[] {
  const named = Object.values(guard.origins).flat().filter(isNetwork);
  const toLocal = match("fib daddr type", "==", "local");
  return [
    [fromMesh, accept],
    ...guard.ranges.flatMap((range) =>
      guard.delegated.length === 0
        ? [[isFrom(range), hasNoReturnRoute, forged]]
        : // With br_netfilter, the frames of other plugins' bridges pass here too, and need no route.
          [
            [isFrom(range), toLocal, hasNoReturnRoute, forged],
            [isFrom(range), hasNoReturnRoute, notrack],
          ],
    ),
    ...guard.ranges.flatMap((range) =>
      named
        .filter((network) => protocolOf(network) === protocolOf(range))
        .map((network) => [isTo(range), isFrom(network), hasNoReturnRoute, forged]),
    ),
  ];
}

/**
 * A bridged frame in the host's name would be tracked as the host's own connection, and the input rules accept the replies to those. The
 * datapath process admits such a source from a host for which an admin has approved it.
 */
function ownSourceRules(guard: IngressGuard): readonly Rule[] {
  const own = [...ownAddressesOf(guard).values(), linkLocalOfMac(guard.mac)].flat();
  return Array.from(Map.groupBy(own, protocolOf), ([protocol, addresses]) => [
    match("iifname", "==", "weave-*"),
    match(`${protocol} saddr`, "==", addresses),
    forged,
  ]);
}

/** Marks for the later chains. They are set after VPNs have overwritten the mark, and before destination NAT. */
function markingRules(guard: IngressGuard): readonly Rule[] {
  const ofOwnContainer = [fromMesh, match("meta priority", "==", priorityFor(ownContainerMark))];
  return [
    ...(guard.gateways.length > 0 ? [[...ofOwnContainer, addToMark(ownContainerMark)]] : []),
    // The packet came by its plugin's interface.
    ...Array.from(Map.groupBy(guard.delegated, protocolOf), ([protocol, addresses]) => [
      isOutside,
      match(`${protocol} saddr`, "==", addresses),
      match("fib saddr . iif oif", "!=", 0),
      addToMark(sleeveMark),
    ]),
  ];
}

function forwardedRules(guard: IngressGuard): readonly Rule[] {
  const delegatedIn = (range: string) => guard.delegated.filter((one) => protocolOf(one) === protocolOf(range));
  return [
    // The source is a public address afterwards, which only the sleeve carries.
    ...(hasHairpins(guard) ? [[fromMesh, match("oifname", "==", anyBridge), isTranslated, addToMark(sleeveMark)]] : []),
    [fromMesh, match("oifname", "==", anyBridge), accept],
    [fromMesh, goto("leaving")],
    // With br_netfilter, bridged frames pass this hook too.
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
    // route-guard.ts has checked their reverse path.
    ...guard.twoWay.map((network) => [match("oifname", "==", overlayBridge), match("ip saddr", "==", network), accept]),
    [notExposed],
  ];
}

/**
 * Connection tracking relates an ICMP error to the connection that it quotes, whoever sent it. An error from the mesh must not end a
 * connection that has no end there, or lower its MTU.
 */
function errorRules({ ranges, beyond }: IngressGuard): readonly Rule[] {
  const endsIn = (network: string) =>
    (["original", "reply"] as const).map((direction) =>
      match(`ct ${direction} ${protocolOf(network)} saddr`, "==", network),
    );
  return [...[...ranges, ...beyond].flatMap(endsIn).map((end): Rule => [end, { verdict: "return" }]), [forged]];
}

/**
 * Docker turns forwarding on for all interfaces, and publishes its ports on all addresses. A tracked connection is no permission by
 * itself, because frames that only cross the bridge are tracked too (decision 0140). A reply needs the reason for which `forwardedRules`
 * would have admitted its request.
 */
function leavingRules(guard: IngressGuard): readonly Rule[] {
  const fromRange = guard.ranges.filter((range) => protocolOf(range) === "ip").map(isFrom);
  return [
    [isRelated, jump("errors")],
    // A client in the mesh needs one of the later rules for each packet, so `weave hide` ends its connections.
    [match("ct direction", "==", "reply"), isTranslated, accept],
    ...masqueradedReplyRules(guard),
    ...guard.hidden.map((address) => [...wasTo(address), notExposed]),
    ...gatewayClientRules(guard, [isOwnContainer]),
    // Not the ports that are published only at 127.0.0.1 or in the LAN, and not ClusterIPs, which each pod's own node translates.
    ...[...guard.exposed, ...(guard.isNode ? guard.gateways : [])].map(({ bridge, address }) => [
      match("iifname", "==", bridge),
      isTranslated,
      ...wasTo(address),
      accept,
    ]),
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
 * A member can forge a bridged frame in an origin's name. The host masquerades only requests that it has routed in from outside
 * (gateway.ts), so a reply to the host's own address shows that the request was real. Where the host does not masquerade, containers
 * reply by their gateway or by a route, which `leavingRules` admits without connection tracking.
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

/** Machines that may connect to the containers of one network do not reach the host's addresses on the others. */
function originRules({ origins, twoWay, exposed, gateways }: IngressGuard, range: string): readonly Rule[] {
  const isOfFamily = (network: string) => protocolOf(network) === protocolOf(range);
  const admitting = (bridge: string, source: Rule): Rule => {
    const others = [...exposed, ...gateways].filter((one) => one.bridge !== bridge && isOfFamily(one.address));
    return [isOutside, ...source, isTo(range), ...others.map(({ address }) => isNot("daddr", address)), accept];
  };
  const sites = protocolOf(range) === "ip" ? twoWay : [];
  return [
    ...Object.entries(origins).flatMap(([bridge, named]) =>
      named.filter((one) => !isNetwork(one) || isOfFamily(one)).map((one) => admitting(bridge, [isFromOrigin(one)])),
    ),
    ...sites.map((network) => admitting(overlayBridge, [match("ip saddr", "==", network)])),
  ];
}

/** Linux accepts a packet for any of its addresses on any interface (RFC 1122, 3.3.4.2). */
function deliveredRules(guard: IngressGuard): readonly Rule[] {
  const isNotToMesh = (range: string) =>
    [range, ...guard.hidden].filter((one) => protocolOf(one) === protocolOf(range)).map((one) => isNot("daddr", one));
  return [
    // No later rule drops these (decision 0136). VXLAN has no replies, so it would meet most of them.
    ...guard.ranges.map((range) => [isOutside, ...isNotToMesh(range), accept]),
    [fromMesh, isRelated, jump("errors")],
    // The kernel also acts on an error that connection tracking relates to nothing, whichever socket or destination it quotes.
    ...[match("icmp type", "==", errors4), match("icmpv6 type", "==", errors6)].map((isError) => [
      fromMesh,
      match("ct state", "==", "invalid"),
      isError,
      forged,
    ]),
    // Only replies to the host's own connections. Broadcasts that the bridge passes on are tracked although the host drops its copy,
    // so a member can make any exchange of broadcasts look established.
    // Connection tracking ignores the link of a link-local address, so a request from one may have been forged on any link.
    ...[isIpv4, isNot("daddr", linkLocalIpv6)].map((isUnambiguous) => [
      match("ct direction", "==", "reply"),
      isUnambiguous,
      match("fib daddr type", "==", "local"),
      accept,
    ]),
    [match("iifname", "==", "lo"), accept],
    // spoof-rules.ts has dropped all but DNS.
    [isTo(linkLocalAddress), accept],
    ...guard.sites.map((network) => [fromDefault, ...wasTo(network), accept]),
    ...Array.from(new Set(guard.published.IPv6), (bridge) => [match("iifname", "==", bridge), isDiscovery, accept]),
    [fromMesh, ...isNotOn([...guard.exposed, ...guard.gateways]), notExposed],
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

/** Names have IPv6 addresses too. A program that tries one by the host's default route must get to the IPv4 address at once. */
function sentRules({ ranges, delegated }: IngressGuard): readonly Rule[] {
  const elsewhere = [toOutside, match("oifname", "!=", "lo"), match("meta l4proto", "==", "tcp")];
  const ipv6 = delegated.length > 0 ? [] : ranges.filter((range) => protocolOf(range) === "ip6");
  return ipv6.map((range) => [isTo(range), ...elsewhere, resetTcp("not_exposed")]);
}

/**
 * Tailscale tries every address of a host as an endpoint, and prefers private ones. Its tunnel would then run through the mesh, which runs
 * through that tunnel. Its datagrams have this mark.
 */
const tailscaleLoopRule: Rule = [
  match("oifname", "==", anyBridge),
  match("meta mark", "==", 0x8_0000),
  match("meta l4proto", "==", "udp"),
  drop("loop"),
];

/** Origins have a route to the mesh's range, but none to the DNS server's link-local address. */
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
  const served = guard.isNode ? [...own, ...guard.approved] : guard.exitAddresses;
  const uTurns =
    guard.isNode || hasHairpins(guard) ? uTurnChains(guard.mac, served.map(wasTo), hasHairpins(guard)) : undefined;
  const chains = [
    { name: "errors", rules: errorRules(guard) },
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
  // With br_netfilter the hook `prerouting` has run already, and the mark counts. Otherwise the priority does.
  // The stage `frame_to_host` has already dropped the frames whose priority marks them as misaddressed (spoof-rules.ts).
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
