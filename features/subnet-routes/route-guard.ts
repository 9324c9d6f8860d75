/**
 * The nftables rules of announced routes (gateway-routes.ts). They answer other hosts' liveness probes, masquerade, and
 * keep containers that use announced routes from falling back to the host's own routes.
 * features/host-access/ingress-rules.ts decides what the host accepts and forwards.
 */

import { overlayBridge } from "../../host/devices/bridge.ts";
import { anyBridge } from "../../host/devices/network-devices.ts";
import { type ChainSpec, type Kernel, sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { hasChain } from "../../host/nftables/listing.ts";
import {
  accept,
  answerWithReset,
  drop,
  hairpin,
  type Interval,
  keepSource,
  masquerade,
  match,
  type Rule,
  set,
} from "../../host/nftables/rules.ts";
import { podFallbackRules, podMarkingRules, type RoutedPod } from "./pod-routes.ts";

/**
 * The TCP port to which gateways are probed: Discard (RFC 863). A rule answers with a reset before the host's own
 * firewall can drop the probe.
 */
export const probePort = 9;

/** The address sets that the rules match. Each list is sorted, and its intervals are disjoint. */
export interface RouteGuardSets {
  /**
   * The addresses of containers that use announced routes. The nftables rules keep their packets from leaving by the
   * host's main routing table, even if another program removes weave's `ip rule` entries.
   */
  readonly routed: readonly Interval[];
  /** Destinations that this host announces. */
  readonly forwarded: readonly Interval[];
  /** The part of `forwarded` that is not masqueraded. Machines at these addresses may connect to containers. */
  readonly twoWay: readonly Interval[];
  /** This host's own public addresses, if it announces `default`. */
  readonly exitAddresses: readonly Interval[];
  /** Destinations that other hosts announce and masquerade. */
  readonly masqueraded: readonly Interval[];
  /** Destinations that the host itself reaches through other hosts. */
  readonly usedByHost: readonly Interval[];
}

const table = sectionOf("inet", "routes");
const fromMesh = match("iifname", "==", overlayBridge);
const toMesh = match("oifname", "==", overlayBridge);
const toOutside = match("oifname", "!=", overlayBridge);
const isIn = (field: "ip saddr" | "ip daddr", name: keyof RouteGuardSets) => match(field, "==", set(name));

/**
 * Keeps the address of a two-way network's machine that connects to a container. If an exposed host masqueraded the
 * machine, it would pass the container's policies as that host.
 */
const keepsTwoWaySource: Rule = [
  toMesh,
  isIn("ip saddr", "twoWay"),
  match("meta iif", "!=", 0),
  match("ct status", "!=", "dnat"),
  keepSource("IPv4"),
];

/**
 * Returns a reverse-path check (RFC 3704) that keeps machines in the host's other networks from forging a source
 * address of a two-way network. It must run in the hook `prerouting`, because before Linux 5.19 no other hook can check
 * the reverse path.
 */
function forgeryRule(twoWay: keyof RouteGuardSets, range: string): Rule {
  const entering = [match("ip daddr", "==", range), match("iifname", "!=", anyBridge), isIn("ip saddr", twoWay)];
  return [...entering, match("fib saddr . iif oif", "==", 0), drop("forged_source")];
}

/**
 * Returns the nftables table for routes in a bridged mesh. `address` is this host's address on the mesh, `range` is the
 * mesh's range, and `origins` lists the interfaces of `weave expose --from`.
 */
export function bridgedGuard(
  address: string,
  range: string,
  sets: RouteGuardSets,
  pods: readonly RoutedPod[] | undefined,
  origins: readonly string[],
): TableSpec {
  const translate = masquerade({ isRandom: true });
  // Matches connections to a port that Docker publishes at one of the gateway's own addresses.
  const isPublishedAt = (name: keyof RouteGuardSets) => [
    match("meta nfproto", "==", "ipv4"),
    match("ct status", "==", "dnat"),
    match("ct original ip daddr", "==", set(name)),
  ];
  const arriving = [[fromMesh, match("ip daddr", "==", address), match("tcp dport", "==", probePort), answerWithReset]];
  const forwarding = [
    [toMesh, accept],
    [isIn("ip daddr", "forwarded"), accept],
    [...isPublishedAt("forwarded"), accept],
    [...isPublishedAt("exitAddresses"), accept],
    [fromMesh, isIn("ip saddr", "routed"), drop("no_gateway")],
    ...podFallbackRules(pods ?? []),
  ];
  // Drop ICMP redirects: a container that learned the gateway's address from one would keep using it after a failover.
  const leaving = [[toMesh, match("icmp type", "==", "redirect"), drop("local_only")]];
  const translating = [
    // Hairpinning: a client on the mesh connects to a port at this exit gateway's public address, so the server sees
    // that address as the source. The server must not see the address of Docker's bridge, which it may trust.
    [fromMesh, toOutside, ...isPublishedAt("exitAddresses"), hairpin("IPv4")],
    // Masquerade connections to Docker's published ports. The server's container may be on the mesh too, and would
    // otherwise reply directly.
    [fromMesh, toOutside, ...isPublishedAt("forwarded"), translate],
    // Both ends of a two-way route see each other's addresses. Accepting the packet would not be enough, because on an
    // exposed host a later stage masquerades it (host-access/gateway.ts).
    [fromMesh, toOutside, isIn("ip daddr", "twoWay"), keepSource("IPv4")],
    [fromMesh, toOutside, isIn("ip daddr", "forwarded"), translate],
    // Masquerade packets that this host passes on to another gateway, so that the replies return through this host too.
    // A stateful firewall drops connections of which it sees only one direction.
    [fromMesh, toMesh, isIn("ip daddr", "masqueraded"), translate],
    // Masquerade the machines behind the interfaces of `weave expose --from`. Other hosts then treat their packets as
    // this host's own, so if this host is confined, the same restrictions apply to those machines.
    ...origins.map((device) => [match("iifname", "==", device), toMesh, isIn("ip daddr", "usedByHost"), translate]),
    ...(sets.twoWay.length > 0 ? [keepsTwoWaySource] : []),
  ];
  const translated = [
    ...(sets.twoWay.length > 0 ? [forgeryRule("twoWay", range)] : []),
    ...(pods ? podMarkingRules(pods, range) : []),
  ];
  const chains = stageChains({
    after_dnat: translated,
    // Probes are answered before the ingress guard, which drops connections to the host's address on the mesh.
    input_reject: arriving,
    forward_access: forwarding,
    output_access: leaving,
    snat_routes: translating,
  });
  return tableWith(sets, chains);
}

/**
 * Returns the nftables table for routes in a routed mesh, which adds to the rules of routed-rules.ts. It drops packets
 * from the mesh to weave's `ports` in announced networks, and packets that forge a source in these networks.
 */
export function routedSubnetGuard(forwarded: readonly Interval[], range: string, ports: readonly number[]): TableSpec {
  const toPorts = [match("meta l4proto", "==", ["tcp", "udp"]), match("th dport", "==", ports)];
  const rules = [[fromMesh, isIn("ip daddr", "forwarded"), ...toPorts, drop("loop")]];
  const chains = stageChains({ after_dnat: [forgeryRule("forwarded", range)], forward_access: rules });
  return tableWith({ forwarded }, chains);
}

function tableWith(sets: Partial<RouteGuardSets>, chains: readonly ChainSpec[]): TableSpec {
  const intervals = Object.entries(sets).map(([name, keys]) =>
    setOf({ name, key: "ipv4_addr", flags: ["interval"] }, keys),
  );
  return { ...table, sets: intervals, chains };
}

/** Writes a table that `bridgedGuard` or `routedSubnetGuard` has returned. @throws HOST_NFTABLES_REFUSED */
export function setRouteGuard(kernel: Kernel, guard: TableSpec): Promise<void> {
  return kernel.set("route guard", { protection: "the subnet route guard", tables: [guard] });
}

export function hasRouteGuard(): Promise<boolean> {
  return hasChain(table, "forward_access");
}

export async function removeRouteGuard(kernel: Kernel): Promise<void> {
  await kernel.set("route guard", { tables: [{ ...table, chains: [] }] });
}
