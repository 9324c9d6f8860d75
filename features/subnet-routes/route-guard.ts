/**
 * The nftables rules of announced routes (gateway-routes.ts). They answer probes, masquerade, and keep containers on their routes.
 * features/containers/ingress-rules.ts decides what the host accepts and forwards.
 */

import { overlayBridge } from "../../host/bridge.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import { type ChainSpec, sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { anyBridge } from "../../host/network-devices.ts";
import { hasChain } from "../../host/nftables/listing.ts";
import {
  accept,
  answerWithReset,
  drop,
  hairpin,
  type Interval,
  masquerade,
  match,
  type Rule,
  set,
} from "../../host/nftables/rules.ts";
import { podFallbackRules, podMarkingRules, type RoutedPod } from "./pod-routes.ts";

/** Discard (RFC 863). The host answers with a reset, before its own firewall can drop the probe. */
export const probePort = 9;

/** Each list is sorted, and its intervals are disjoint. */
export interface RouteGuardSets {
  /** Containers that use routes. They never leave by this host's own routes, whatever becomes of the routing rules. */
  readonly routed: readonly Interval[];
  /** Destinations that this host announces. */
  readonly forwarded: readonly Interval[];
  /** The part of `forwarded` that is not masqueraded, and may connect to containers. */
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
 * Keeps machines in the host's other networks from forging an address of a two-way network (RFC 3704). Before Linux 5.19
 * only the hook `prerouting` can check the reverse path.
 */
function forgeryRule(twoWay: keyof RouteGuardSets, range: string): Rule {
  const entering = [match("ip daddr", "==", range), match("iifname", "!=", anyBridge), isIn("ip saddr", twoWay)];
  return [...entering, match("fib saddr . iif oif", "==", 0), drop("forged_source")];
}

/** `address`: this host's. `range`: the mesh's. `origins`: as in `GatewayRoutes`. */
export function bridgedGuard(
  address: string,
  range: string,
  sets: RouteGuardSets,
  pods: readonly RoutedPod[] | undefined,
  origins: readonly string[],
): TableSpec {
  const translate = masquerade({ isRandom: true });
  // A port that Docker publishes at the gateway's own address.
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
  // A container that learned the gateway's address would keep it after a failover.
  const leaving = [[toMesh, match("icmp type", "==", "redirect"), drop("local_only")]];
  const translating = [
    // The server sees the address with which the client appears on the internet. It may trust that of Docker's bridge.
    [fromMesh, toOutside, ...isPublishedAt("exitAddresses"), hairpin("IPv4")],
    // The container may be on the mesh too, and would reply there.
    [fromMesh, toOutside, ...isPublishedAt("forwarded"), translate],
    [fromMesh, toOutside, isIn("ip daddr", "twoWay"), accept],
    [fromMesh, toOutside, isIn("ip daddr", "forwarded"), translate],
    // Replies then return through this host too. A stateful firewall drops connections of which it sees one direction.
    [fromMesh, toMesh, isIn("ip daddr", "masqueraded"), translate],
    // Other hosts then judge the packet as this host's own, so its confinement holds for these machines too.
    ...origins.map((device) => [match("iifname", "==", device), toMesh, isIn("ip daddr", "usedByHost"), translate]),
  ];
  const translated = [
    ...(sets.twoWay.length > 0 ? [forgeryRule("twoWay", range)] : []),
    ...(pods ? podMarkingRules(pods, range) : []),
  ];
  const chains = stageChains({
    after_dnat: translated,
    // Before the ingress guard, which drops connections to this address.
    input_reject: arriving,
    forward_access: forwarding,
    output_access: leaving,
    snat_routes: translating,
  });
  return tableWith(sets, chains);
}

/** A routed mesh has its own guard (routed-rules.ts). This one adds the `ports` of hosts in announced networks, and forgeries. */
export function routedGuard(forwarded: readonly Interval[], range: string, ports: readonly number[]): TableSpec {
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

/** `guard`: from `bridgedGuard` or `routedGuard`. @throws HOST_NFTABLES_REFUSED */
export function setRouteGuard(guard: TableSpec): Promise<void> {
  return kernelOf().set("route guard", { protection: "the guard of weave route", tables: [guard] });
}

export function hasRouteGuard(): Promise<boolean> {
  return hasChain(table, "forward_access");
}

export async function removeRouteGuard(): Promise<void> {
  await kernelOf().set("route guard", { tables: [{ ...table, chains: [] }] });
}
