/**
 * The nftables rules of announced routes (gateway-routes.ts). For routes the bridge needs an address, and with an address
 * the reverse-path filter no longer keeps containers from the host and its networks (bridge.ts). These rules do that
 * instead, and forward only between the mesh and the networks that the host announces.
 */

import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import { type ChainSpec, setOf } from "../../host/kernel/state.ts";
import { anyBridge } from "../../host/network-devices.ts";
import { hasTable, listElements } from "../../host/nftables/listing.ts";
import {
  accept,
  drop,
  type Interval,
  masquerade,
  match,
  type NamedSet,
  resetTcp,
  set,
} from "../../host/nftables/rules.ts";
import type { Hook, Table } from "../../host/nftables/transaction.ts";

/** Discard (RFC 863). The host answers with a reset, before its own firewall can drop the probe. */
export const probePort = 9;

/** Each list is sorted, and its intervals are disjoint. */
export interface RouteGuardSets {
  /** Addresses behind the bridge for which the host is open without routes too (gateway.ts). */
  readonly open: readonly Interval[];
  /** Containers that use routes. They never leave by this host's own routes, whatever becomes of the routing rules. */
  readonly routed: readonly Interval[];
  /** Destinations that this host announces. */
  readonly forwarded: readonly Interval[];
  /** The part of `forwarded` that is not masqueraded, and may connect to containers. */
  readonly twoWay: readonly Interval[];
  /** Destinations that other hosts announce and masquerade. */
  readonly masqueraded: readonly Interval[];
}

export interface RouteGuard {
  readonly sets: Partial<RouteGuardSets>;
  /** forwarding-interfaces.ts */
  readonly opened: readonly string[];
  readonly chains: readonly ChainSpec[];
}

const table: Table = { family: "inet", name: "weave_routes" };
const openedSet: NamedSet = { name: "opened", key: "ifname" };
const fromMesh = match("iifname", "==", overlayBridge);
const toMesh = match("oifname", "==", overlayBridge);
const toOutside = match("oifname", "!=", overlayBridge);
const isTracked = match("ct state", "==", ["established", "related"]);
const isIn = (field: "ip saddr" | "ip daddr", name: keyof RouteGuardSets) => match(field, "==", set(name));
/** After connection tracking, before policies and iptables. */
const filter = (hook: Hook["hook"]): Hook => ({ type: "filter", hook, priority: -20 });

/** The host's interfaces outside the mesh. */
interface OutsideInterfaces {
  /** They forward only because the host is a gateway (forwarding-interfaces.ts). */
  readonly opened: readonly string[];
  readonly bridges: readonly string[];
}

/**
 * Keeps machines in the host's other networks from forging an address of a two-way network (RFC 3704). Before Linux 5.19
 * only this hook can check the reverse path.
 */
function forgeryChain(twoWay: keyof RouteGuardSets, range: string): ChainSpec {
  const entering = [match("iifname", "!=", anyBridge), isIn("ip saddr", twoWay), match("ip daddr", "==", range)];
  const rules = [[...entering, match("fib saddr . iif oif", "==", 0), drop]];
  return { name: "entering", hook: filter("prerouting"), rules };
}

/** `address`: this host's for routes. `range`: the mesh's. */
export function bridgedRouteGuard(
  address: string,
  range: string,
  sets: RouteGuardSets,
  { opened, bridges }: OutsideInterfaces,
): RouteGuard {
  const isNotIpv4 = match("meta nfproto", "!=", "ipv4");
  const isProbe = match("tcp dport", "==", probePort);
  const toAddress = match("ip daddr", "==", address);
  const fromRange = match("ip saddr", "==", range);
  const translate = masquerade({ isRandom: true });
  const arriving = [
    [match("iifname", "!=", overlayBridge), accept],
    [isNotIpv4, accept],
    [toAddress, isProbe, resetTcp],
    [isTracked, accept],
    [toAddress, drop],
    // spoof-rules.ts has dropped all but DNS.
    [match("ip daddr", "==", linkLocalAddress), accept],
    [isIn("ip saddr", "open"), accept],
    [drop],
  ];
  const forwarding = [
    [fromMesh, toMesh, accept],
    [isNotIpv4, accept],
    [fromMesh, fromRange, isIn("ip daddr", "forwarded"), accept],
    [fromMesh, isIn("ip saddr", "routed"), drop],
    [fromMesh, isIn("ip saddr", "open"), accept],
    [fromMesh, drop],
    // With br_netfilter, bridged frames pass this hook too.
    ...bridges
      .filter((name) => opened.includes(name))
      .map((name) => [match("iifname", "==", name), match("oifname", "==", name), accept]),
    [match("iifname", "==", set(openedSet.name)), toOutside, drop],
    [toOutside, accept],
    [isIn("ip daddr", "open"), accept],
    // Without state: the other direction may pass another gateway.
    [isIn("ip saddr", "twoWay"), accept],
    [isTracked, accept],
    [drop],
  ];
  const leaving = [
    [toOutside, accept],
    // A container that learned the gateway's address would keep it after a failover.
    [match("icmp type", "==", "redirect"), drop],
    [isProbe, accept],
    [match("ip saddr", "==", address), match("ip daddr", "==", range), match("ct state", "==", "new"), drop],
  ];
  const translating = [
    [fromMesh, toOutside, isIn("ip daddr", "twoWay"), accept],
    [fromMesh, toOutside, isIn("ip daddr", "forwarded"), translate],
    // Replies then return through this host too. A stateful firewall drops connections of which it sees one direction.
    [fromMesh, toMesh, isIn("ip daddr", "masqueraded"), translate],
  ];
  return {
    sets,
    opened,
    chains: [
      ...(sets.twoWay.length > 0 ? [forgeryChain("twoWay", range)] : []),
      { name: "arriving", hook: filter("input"), rules: arriving },
      { name: "forwarding", hook: filter("forward"), rules: forwarding },
      { name: "leaving", hook: filter("output"), rules: leaving },
      { name: "translating", hook: { type: "nat", hook: "postrouting", priority: 99 }, rules: translating },
    ],
  };
}

/** A routed mesh has its own guard (routed-rules.ts). This one adds the `ports` of hosts in announced networks, and forgeries. */
export function routedRouteGuard(forwarded: readonly Interval[], range: string, ports: readonly number[]): RouteGuard {
  const toPorts = [match("meta l4proto", "==", ["tcp", "udp"]), match("th dport", "==", ports)];
  const rules = [[fromMesh, isIn("ip daddr", "forwarded"), ...toPorts, drop]];
  const chains = [forgeryChain("forwarded", range), { name: "forwarding", hook: filter("forward"), rules }];
  return { sets: { forwarded }, opened: [], chains };
}

const protection = "the guard of weave route";

/** @throws HOST_NFTABLES_REFUSED */
export function setRouteGuard({ sets, opened, chains }: RouteGuard): Promise<void> {
  const intervals = Object.entries(sets).map(([name, keys]) =>
    setOf({ name, key: "ipv4_addr", flags: ["interval"] }, keys),
  );
  const tables = [{ ...table, sets: [...intervals, setOf(openedSet, opened)], chains }];
  return kernelOf().set("route guard", { protection, tables });
}

/** `opened` of the guard that the kernel has. */
export async function guardedInterfaces(): Promise<readonly string[]> {
  return ((await listElements(table, openedSet)) ?? []).map(({ key }) => String(key[0]));
}

export function hasRouteGuard(): Promise<boolean> {
  return hasTable(table);
}

export async function removeRouteGuard(): Promise<void> {
  await kernelOf().set("route guard", { tables: [{ ...table, chains: [] }] });
}
