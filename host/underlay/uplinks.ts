/**
 * The host's uplinks: the interfaces of the main table's default routes, by metric.
 *
 * A socket that is bound to an interface bypasses every route and rule that leads elsewhere. So this file also finds
 * the destinations for which sockets must not be bound, and the VPNs that forbid binding for all destinations.
 */
import { familyOf, type IpFamily, lengthOf, type Prefix, parsePrefix, prefixContains } from "../../base/ip.ts";
import { defaultPieceLength, isOwnRule, mainPriority } from "../kernel/routing-rules.ts";
import { routingNumbers } from "../kernel/state.ts";
import { linkSummaries } from "../kernel/watch.ts";
import type { LinkSummary } from "../netlink/link-message.ts";
import { type ListedRoute, listRoutes, localTable, mainTable } from "../netlink/route.ts";
import { listRoutingRules, type RoutingRule } from "../netlink/routing-rule.ts";
import { isTunnelLink, type UsableAddress, usableAddresses } from "./underlay-devices.ts";

export interface Uplink {
  /** The name and the index of its interface. */
  readonly device: string;
  readonly index: number;
  /** The uplink's usable addresses in this IP family. Empty while the interface has no carrier. */
  readonly addresses: readonly string[];
}

/** The uplinks of one IP family. */
export interface DiscoveredUplinks {
  /** The uplinks, best first. Empty unless weave can choose: there are at least two uplinks, and no `obstacle`. */
  readonly uplinks: readonly Uplink[];
  /** The interface of the default route, if all default routes use the same interface. */
  readonly only?: string | undefined;
  /** The destinations that have their own route or routing rule. Packets to them must follow the kernel's routing. */
  readonly exempt: readonly Prefix[];
  /**
   * Why weave cannot choose an uplink although the host has several default routes, so that the kernel's routing
   * decides. `detail` is a phrase for messages.
   */
  readonly obstacle?: { readonly code: "vpn" | "too-many-routes"; readonly detail: string };
}

/**
 * The most `exempt` prefixes per IP family. While it uses a backup uplink, the datapath process compares the
 * destination of each datagram with these prefixes.
 */
export const exemptMax = 1_024;

export const noUplinks: DiscoveredUplinks = { uplinks: [], exempt: [] };

/** Loopback, link-local and multicast addresses. */
const localScopes = {
  IPv4: ["127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"] as Prefix[],
  IPv6: ["::1/128", "fe80::/10", "ff00::/8"] as Prefix[],
};
/**
 * A sample global address, used to recognize routes that replace a default route, such as a VPN's 128.0.0.0/1. A short
 * prefix that does not cover this address may be just a multicast or site route.
 */
const publicSample = { IPv4: "198.51.100.1", IPv6: "2001:db8::1" };

/**
 * Reads the uplinks of one IP family. It lists all routes only if the host has default routes on several interfaces.
 * @throws HOST_NETLINK_REFUSED
 */
export async function readUplinks(family: IpFamily, netns?: string): Promise<DiscoveredUplinks> {
  const listed = await listRoutes({ family, table: mainTable, prefixLength: 0 }, netns);
  const defaults = listed.toSorted((a, b) => (a.metric ?? 0) - (b.metric ?? 0));
  if (new Set(defaults.flatMap(({ device }) => device ?? [])).size < 2)
    return { ...noUplinks, only: defaults[0]?.device };
  const [allRoutes, allRules, addresses, links] = await Promise.all([
    listRoutes({ family }, netns),
    listRoutingRules(netns),
    usableAddresses(netns),
    linkSummaries(netns).then((byIndex) => [...byIndex.values()]),
  ]);
  const uplinks = uplinksOf(
    defaults,
    links,
    addresses.filter(({ address }) => familyOf(address) === family),
  );
  if (uplinks.length < 2) return noUplinks;
  const routes = allRoutes.filter(({ table, type }) => isForeignTable(table) && type !== "throw");
  const rules = allRules.filter(
    (rule) => rule.family === family && rule.priority < mainPriority && isForeignTable(rule.table) && !isOwnRule(rule),
  );
  const detail = takerOfDefaultRoute(family, uplinks, routes, rules);
  if (detail !== undefined) return { ...noUplinks, obstacle: { code: "vpn", detail } };
  const named = [
    ...routes.map(({ destination }) => destination),
    ...rules.flatMap(({ to, table }) => (to !== undefined && table !== mainTable ? [to] : [])),
  ];
  const exempt = [...new Set(named.flatMap((text) => parsePrefix(text) ?? []))].filter(
    (prefix) => lengthOf(prefix) > 0,
  );
  if (exempt.length <= exemptMax) return { uplinks, exempt: [...localScopes[family], ...exempt] };
  const surplus = `this host has ${exempt.length} ${family} routes, but the limit is ${exemptMax}`;
  return { ...noUplinks, obstacle: { code: "too-many-routes", detail: surplus } };
}

const isForeignTable = (table: number) => table !== localTable && !routingNumbers.includes(table);

/**
 * Returns the uplinks of the default routes, in order. It stops at the first route that leads into a tunnel, discards
 * packets or has several next hops, so that no later uplink is used to bypass that route.
 */
function uplinksOf(
  defaults: readonly ListedRoute[],
  links: readonly LinkSummary[],
  usable: readonly UsableAddress[],
): readonly Uplink[] {
  const uplinks = new Map<string, Uplink>();
  for (const { device, type } of defaults) {
    const link = links.find(({ name }) => name === device);
    if (type !== "unicast" || link === undefined || isTunnelLink(link)) break;
    const addresses = usable.filter(({ index }) => index === link.index).map(({ address }) => address);
    uplinks.set(link.name, { device: link.name, index: link.index, addresses });
  }
  return [...uplinks.values()];
}

/** Describes the route or routing rule, such as a VPN's, that overrides the main table's default routes, if any. */
function takerOfDefaultRoute(
  family: IpFamily,
  uplinks: readonly Uplink[],
  routes: readonly ListedRoute[],
  rules: readonly RoutingRule[],
): string | undefined {
  const wide = routes.filter(({ destination }) => {
    const prefix = destination as Prefix;
    return lengthOf(prefix) <= defaultPieceLength && prefixContains(prefix, publicSample[family]);
  });
  const piece = wide.find(({ table, destination }) => table === mainTable && lengthOf(destination as Prefix) > 0);
  if (piece) return `the route to ${piece.destination} overrides the default route`;
  const isUplink = (device: string | undefined) => uplinks.some((uplink) => uplink.device === device);
  const own = uplinks.flatMap(({ addresses }) => addresses);
  const takes = (rule: RoutingRule) => {
    const { from, to, inputDevice = "lo", markBits, maskedMark, isInverted, isOther, discards, table } = rule;
    const route = table === mainTable ? undefined : wide.find((candidate) => candidate.table === table);
    if (isInverted) return route !== undefined || discards === true;
    if (to !== undefined || inputDevice !== "lo") return false;
    // A host with several uplinks often has a table for each, which it chooses by the source address.
    if (from !== undefined)
      return (
        route !== undefined && !isUplink(route.device) && own.some((address) => prefixContains(from as Prefix, address))
      );
    // Assume that the rule matches weave's packets, for example by their port or by a mark that a firewall sets.
    if (markBits !== undefined || maskedMark !== undefined || (isOther && !discards))
      return route?.type === "unicast" && !isUplink(route.device);
    return route !== undefined || discards === true;
  };
  const rule = rules.find(takes);
  return rule && `routing rule ${rule.priority} overrides the default route`;
}
