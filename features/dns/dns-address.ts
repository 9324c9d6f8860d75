/**
 * Lets containers reach their host's DNS server at `linkLocalAddress`, and nothing else of the host (decision 0038).
 *
 * The address is a local route, not an address of the bridge: the reverse-path filter refuses everything from an interface
 * without an address unless a route leads back by it, even in loose mode (bridge.ts). The only such routes are in a table
 * that applies to packets from this address. spoof-rules.ts limits it to port 53, and keeps it off the overlay.
 *
 * The server listens on another port, so that a container can publish port 53 on all addresses of the host (decision 0074).
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import { linkLocalAddress, linkLocalRoute } from "../../host/bridge.ts";
import { chainsFrom, type KernelState, type TableSpec } from "../../host/kernel/state.ts";
import { anyBridge, bridgeOf } from "../../host/network-devices.ts";
import { assign, drop, limitPerSecond, match, type NamedSet, type Rule, update } from "../../host/nftables/rules.ts";
import { filledByPackets } from "../../host/spoof-rules.ts";

export const dnsPort = 53;
/**
 * The port of the server's sockets at `linkLocalAddress`. Clients never see it. It is privileged, unassigned, and below those that
 * bindresvport(3) takes.
 */
export const socketPort = 293;
/** A second socket at `linkLocalAddress` takes what a container asks beyond its share. A flood fills only this one's queue. */
export const excessPort = 294;

const table = 6784;
/** Before the rules of a routed mesh (datapath/kernel/routed.ts). */
const priority = 6780;

/** The addresses behind a network's bridge: the mesh's whole range for the default network. */
interface Segment {
  readonly number: number;
  readonly subnet: Cidr;
}

/** `segments`: empty if this host runs no DNS server. */
export function dnsAddressState(segments: readonly Segment[]): KernelState {
  const claims = { routingNumbers: [table] };
  if (segments.length === 0) return { claims };
  const back = segments.map(({ number, subnet }) => ({
    table,
    destination: formatCidr(subnet),
    device: bridgeOf(number),
  }));
  return {
    claims,
    routes: [linkLocalRoute, ...back],
    routingRules: [{ priority, from: `${linkLocalAddress}/32`, table }],
  };
}

/** Changes the port of packets to or from `address`. Unlike NAT, this does not switch on connection tracking for the whole host. */
export function changePort(side: "to" | "from", address: string, before: number, after: number): Rule {
  const port = side === "to" ? "th dport" : "th sport";
  return [
    match(side === "to" ? "ip daddr" : "ip saddr", "==", address),
    match("meta l4proto", "==", ["tcp", "udp"]),
    match(port, "==", before),
    assign(port, after),
  ];
}

const clients: NamedSet = { name: "clients", key: "ipv4_addr", timeoutMs: 10_000, ...filledByPackets };
/** A socket holds about 250 queries, so one client does not fill it even while a busy host stalls the server for a second. */
const share = { packets: 100, burst: 32 };
const beyondShare = limitPerSecond({ ...share, isOver: true });
const query: Rule = [
  match("ip daddr", "==", linkLocalAddress),
  match("meta l4proto", "==", "udp"),
  match("th dport", "==", dnsPort),
];
/** Only the mesh's bridges check source addresses. Containers elsewhere can forge theirs, so they have one share together. */
const excess: readonly Rule[] = [
  [match("iifname", "==", anyBridge), update(clients.name, "ip saddr", beyondShare)],
  [match("iifname", "!=", anyBridge), match("iifname", "!=", "lo"), beyondShare],
].map((isBeyond) => [...query, ...isBeyond, assign("th dport", excessPort)]);

/** For hosts on which `ip_unprivileged_port_start` lets all users bind these ports (decision 0121). */
const responseOfUser: Rule = [
  match("ip saddr", "==", linkLocalAddress),
  match("meta l4proto", "==", ["tcp", "udp"]),
  match("th sport", "==", [dnsPort, socketPort, excessPort]),
  match("meta skuid", "!=", 0),
  drop("forged_source"),
];

/** Connection tracking and the host's firewall see port 53. Destination NAT does not: Docker's would take the packet to a container. */
export function dnsPortTable(isServing: boolean): TableSpec {
  const hide = [changePort("to", linkLocalAddress, dnsPort, socketPort)];
  const show = [changePort("to", linkLocalAddress, socketPort, dnsPort)];
  const delivered = [...excess, ...hide];
  const responses = [
    responseOfUser,
    ...[socketPort, excessPort].map((port) => changePort("from", linkLocalAddress, port, dnsPort)),
  ];
  const chains = chainsFrom(
    { before_nat: hide, after_nat: show, own_before_nat: hide, own_after_nat: show, delivered, responses },
    {
      before_nat: { type: "filter", hook: "prerouting", priority: -110 },
      after_nat: { type: "filter", hook: "prerouting", priority: -90 },
      own_before_nat: { type: "filter", hook: "output", priority: -110 },
      own_after_nat: { type: "filter", hook: "output", priority: -90 },
      delivered: { type: "filter", hook: "input", priority: 1_000 },
      responses: { type: "filter", hook: "output", priority: -1_000 },
    },
  );
  return { family: "ip", name: "weave_dns", ...(isServing ? { sets: [clients], chains } : { chains: [] }) };
}
