/**
 * The rules in a container that send its answers back through the publishing host (decision 0134). Pure.
 *
 * A routing rule gives packets from a published port the container's address and MTU on the mesh. Connection tracking then decides:
 * an answer goes to the host from which its connection came, and all other packets take the container's own routes.
 */
import { formatIpv4 } from "../../base/address.ts";
import { chainsFrom, type KernelState, routingNumbers } from "../../host/kernel/state.ts";
import { addToMark, assign, drop, masquerade, match } from "../../host/nftables/rules.ts";
import { hasPorts } from "./forwarding-rules.ts";
import { type Ports, protocolNumbers } from "./ports.ts";

/** Ports at one address of a container, and a host that may publish them. */
export interface ReturnRoute {
  readonly address: string;
  readonly ports: Ports;
  /** The publishing host's address as a number, which also marks its connections. */
  readonly gateway: number;
  readonly gatewayMac: string;
  /** Networks that never take this route. */
  readonly excluded: readonly string[];
}

type ReturnRouteInside = ReturnRoute & { readonly name: string; readonly mtu: number };

/** Each gateway has one of these routing tables, and one of the bits above `trackedMark`. */
const tables = routingNumbers.slice(0, 6);
/** Connection tracking has seen the packet, so its port no longer chooses its route. */
const trackedMark = 0x0100_0000;
const hooks = {
  arriving: { type: "filter", hook: "prerouting", priority: -90 },
  sent: { type: "route", hook: "output", priority: -140 },
  leaving: { type: "nat", hook: "postrouting", priority: 100 },
} as const;
const isUnclaimed = [match("ct direction", "==", "original"), match("ct mark", "==", 0)];
const isOpening = [match("tcp flags", "==", "syn"), match("tcp flags", "!=", "ack")];

function partsOf(route: ReturnRouteInside, index: number) {
  const { address, ports, name: device, gateway } = route;
  const [table, markBits] = [tables[index], trackedMark << (index + 1)];
  if (table === undefined) throw new Error(`more than ${tables.length} hosts may publish them. Withdraw an approval`);
  const toPorts = [match("ip daddr", "==", address), ...hasPorts("th dport", ports)];
  const fromPorts = [match("ip saddr", "==", address), ...hasPorts("th sport", ports)];
  const isClaimed = match("ct mark", "==", gateway);
  const sourcePorts = [protocolNumbers[ports.protocol], ports.first, ports.last] as const;
  const byPort = { priority: 6792, table, sourcePorts, withoutMarkBits: trackedMark };
  const nextHop = { device, gateway: formatIpv4(gateway), isOnLink: true };
  return {
    arriving: [
      [...toPorts, ...isUnclaimed, match("ether saddr", "==", route.gatewayMac), assign("ct mark", gateway)],
      // For the reverse-path filter.
      [...toPorts, addToMark(trackedMark), isClaimed, addToMark(markBits)],
    ],
    sent: [
      // The kernel would take the container's own connection for the answer to a forged one (RFC 9293, 3.5).
      [isClaimed, ...isOpening, drop("forged_source")],
      [...fromPorts, addToMark(trackedMark)],
      [isClaimed, addToMark(markBits)],
    ],
    leaving: [[...fromPorts, match("oifname", "!=", [device, "lo"]), masquerade()]],
    routes: [
      ...route.excluded.map((destination) => ({ table, destination, type: "throw" }) as const),
      // Linux would store a path's smaller MTU at another route. With the lock, routers may fragment.
      { ...nextHop, table, destination: "0.0.0.0/0", source: address, lockedMtu: route.mtu },
    ],
    routingRules: [
      { priority: table, table, markBits },
      { ...byPort, from: `${address}/32` },
      // Most UDP servers leave the choice of their address to the route.
      ...(ports.protocol === "udp" ? [{ ...byPort, from: "0.0.0.0/32" }] : []),
    ],
  };
}

/** @throws if the routes have too many gateways */
export function returnRoutesState(routes: readonly ReturnRouteInside[]): KernelState {
  const gateways = [...new Set(routes.map(({ gateway }) => gateway))];
  const parts = routes.map((route) => partsOf(route, gateways.indexOf(route.gateway)));
  const rules = Object.keys(hooks).map((name) => [name, parts.flatMap((one) => one[name as keyof typeof hooks])]);
  const chains = routes.length > 0 ? chainsFrom(Object.fromEntries(rules), hooks) : [];
  return {
    claims: { routingNumbers: tables },
    tables: [{ family: "ip", name: "weave_return_route", chains }],
    sysctls: { "net/ipv4/conf/all/src_valid_mark": "1" },
    routes: parts.flatMap(({ routes }) => routes),
    routingRules: parts.flatMap(({ routingRules }) => routingRules),
  };
}
