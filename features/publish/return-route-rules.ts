/**
 * The rules inside a container that send its replies back through the publishing host
 * (features/publish/README.md#published-ports). Pure.
 *
 * A routing rule gives packets from a published port the container's address and MTU on the mesh. Connection tracking
 * then decides: a reply goes to the host from which its connection came, and all other packets take the container's own
 * routes.
 */
import { familyOf, publicIpv6 } from "../../base/ip.ts";
import { chainsFrom, type KernelState, routingNumbers } from "../../host/kernel/state.ts";
import { addToMark, assign, drop, masquerade, match, type Rule } from "../../host/nftables/rules.ts";
import { hasPorts, headerOf } from "./forwarding-rules.ts";
import { ipv6Metric } from "./ipv6.ts";
import { type Ports, portsOverlap, protocolNumbers } from "./ports.ts";

/** Ports at one address of a container, and a host that may publish them. */
export interface ReturnRoute {
  readonly address: string;
  readonly ports: Ports;
  /**
   * The publishing host's IPv4 address as a number. It is the conntrack mark of that host's IPv4 and IPv6 connections.
   */
  readonly gateway: number;
  /** The publishing host's address in the family of `address`. */
  readonly nextHop: string;
  readonly gatewayMac: string;
  /** True if the publishing host has failed, so that others may take over its UDP flows (gateway-health.ts). */
  readonly hasFailed: boolean;
  /** Networks that never take this route, in the family of `address`. */
  readonly excluded: readonly string[];
}

type ReturnRouteInside = ReturnRoute & { readonly name: string; readonly mtu: number };

export const returnRoutesTable = { family: "inet", name: "weave_return_route" } as const;
/** Each publishing host gets one of these routing tables, and one of the mark bits above `trackedMark`. */
const tables = routingNumbers.slice(0, 6);
/** Marks a packet that connection tracking has seen. The routing rule for the source port skips marked packets. */
const trackedMark = 0x0100_0000;
const hooks = {
  arriving: { type: "filter", hook: "prerouting", priority: -90 },
  sent: { type: "route", hook: "output", priority: -140 },
  leaving: { type: "nat", hook: "postrouting", priority: 100 },
} as const;
const isOpening = [match("tcp flags", "==", "syn"), match("tcp flags", "!=", "ack")];
/** Every IPv6 path carries packets of this size (RFC 8200, 5). */
const ipv6MtuMin = 1_280;

const distinct = <Value>(all: readonly Value[]) => [
  ...new Map(all.map((value) => [JSON.stringify(value), value])).values(),
];

/**
 * Matches the connections that the route's publishing host may mark as its own. A UDP client keeps its port when it
 * changes to another publishing host, so the container sees the same flow. The flow stays with its first host until
 * that host fails or loses its approval. Otherwise another host could steal the flow with a forged packet.
 */
function isUnclaimed({ ports, gateway }: ReturnRoute, all: readonly ReturnRoute[]): Rule {
  const owners = all.filter(
    (rival) => rival.gateway !== gateway && portsOverlap(rival.ports, ports) && !rival.hasFailed,
  );
  const marks =
    ports.protocol === "tcp"
      ? [match("ct mark", "==", 0)]
      : distinct(owners.map((owner) => match("ct mark", "!=", owner.gateway)));
  return [match("ct direction", "==", "original"), ...marks];
}

function rulesOf(route: ReturnRouteInside, markBits: number, all: readonly ReturnRoute[]) {
  const { address, ports, name: device, gateway } = route;
  const header = headerOf[familyOf(address)];
  const toPorts = [match(`${header} daddr`, "==", address), ...hasPorts("th dport", ports)];
  const fromPorts = [match(`${header} saddr`, "==", address), ...hasPorts("th sport", ports)];
  const isClaimed = match("ct mark", "==", gateway);
  // Matches the packets that the routing rule for the source port has routed. For UDP over IPv6 that rule has no source
  // address, so IPv6 packets are matched by their port alone.
  const isRoutedByPort =
    header === "ip6" ? [match("meta nfproto", "==", "ipv6"), ...hasPorts("th sport", ports)] : fromPorts;
  return {
    arriving: [
      [
        ...toPorts,
        ...isUnclaimed(route, all),
        match("ether saddr", "==", route.gatewayMac),
        assign("ct mark", gateway),
      ],
      // Incoming packets get the same marks as their replies, so that the reverse-path filter finds the return route.
      [...toPorts, addToMark(trackedMark), isClaimed, addToMark(markBits)],
    ],
    sent: [
      // Drop the container's own SYN on a connection that a publishing host has marked. The kernel would take that SYN
      // for a simultaneous open with a forged connection (RFC 9293, 3.5).
      [isClaimed, ...isOpening, drop("forged_source")],
      [...isRoutedByPort, addToMark(trackedMark)],
      [isClaimed, addToMark(markBits)],
    ],
    leaving: [[...fromPorts, match("oifname", "!=", [device, "lo"]), masquerade()]],
  };
}

function routingOf(route: ReturnRouteInside, table: number, markBits: number) {
  const { address, ports, name: device, nextHop } = route;
  const family = familyOf(address);
  const isIpv4 = family === "IPv4";
  const common = { table, metric: isIpv4 ? undefined : ipv6Metric };
  // The route's MTU is locked, because Linux would store a smaller path MTU at the wrong route, where these replies do
  // not see it. IPv4 routers may then fragment. IPv6 routers never do, so IPv6 uses its minimum MTU.
  const clients = isIpv4
    ? { destination: "0.0.0.0/0", lockedMtu: route.mtu }
    : { destination: publicIpv6, lockedMtu: ipv6MtuMin };
  const sourcePorts = [protocolNumbers[ports.protocol], ports.first, ports.last] as const;
  const byPort = { family, priority: 6792, table, sourcePorts, withoutMarkBits: trackedMark };
  return {
    routes: [
      ...route.excluded.map((destination) => ({ ...common, destination, type: "throw" }) as const),
      { ...common, ...clients, device, gateway: nextHop, isOnLink: true, source: address },
    ],
    routingRules: [
      { family, priority: table, table, markBits },
      { ...byPort, from: `${address}/${isIpv4 ? 32 : 128}` },
      // Most UDP servers bind no address, and let the route choose their source, so they need a rule of their own. In
      // IPv6 that rule must have no `from`, because no source prefix matches their packets.
      ...(ports.protocol === "udp" ? [{ ...byPort, from: isIpv4 ? "0.0.0.0/32" : undefined }] : []),
    ],
  };
}

/**
 * Returns the nftables rules, routes and routing rules for a container's network namespace.
 * @throws if more hosts publish the container's ports than there are routing tables
 */
export function returnRoutesState(routes: readonly ReturnRouteInside[]): KernelState {
  const gateways = [...new Set(routes.map(({ gateway }) => gateway))];
  const parts = routes.map((route) => {
    const index = gateways.indexOf(route.gateway);
    const table = tables[index];
    const markBits = trackedMark << (index + 1);
    if (table === undefined)
      throw new Error(`more than ${tables.length} hosts are approved to publish them. Revoke an approval`);
    return { ...rulesOf(route, markBits, routes), ...routingOf(route, table, markBits) };
  });
  // Remove duplicates: a rule that names no port or address is the same for all routes through one publishing host.
  const rules = Object.keys(hooks).map((name) => [
    name,
    distinct(parts.flatMap((part) => part[name as keyof typeof hooks])),
  ]);
  const chains = routes.length > 0 ? chainsFrom(Object.fromEntries(rules), hooks) : [];
  return {
    claims: { routingNumbers: tables, includesIpv6: true },
    tables: [{ ...returnRoutesTable, chains }],
    sysctls: { "net/ipv4/conf/all/src_valid_mark": "1" },
    routes: parts.flatMap(({ routes }) => routes),
    routingRules: parts.flatMap(({ routingRules }) => routingRules),
  };
}
