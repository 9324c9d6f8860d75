/**
 * The routes of a mesh that routes: a table of their own (`ip route show table 6783`), and two rules that lead there,
 * for the mesh's range alone. The first rule asks the host's main table, but ignores its default route. So the host's
 * own networks keep their routes, and no route of another program is ever replaced.
 */

import { type Cidr, formatCidr } from "../base/address.ts";
import { type MacEntry, replaceMacEntries } from "./netlink/neighbour.ts";
import { listRoutes, mainTable, type Route, replaceRoutes } from "./netlink/route.ts";
import { addRoutingRules, listRoutingRules, type RoutingRule } from "./netlink/routing-rule.ts";
import { deleteListed } from "./netlink/rtnetlink.ts";
import { tunnelDevices } from "./network-devices.ts";

/** The control port's number, so that users recognize the table. */
export const routeTable = 6783;
/** Before the main table's 32766. */
const preferences = { main: 6_781, mesh: 6_782 } as const;

/** What is right already stays. @throws HOST_COMMAND_FAILED */
export async function ensureRouteRules(range: Cidr, netns?: string): Promise<void> {
  const present = await ourRules(netns);
  if (areFor(range, present)) return;
  const to = formatCidr(range);
  await deleteListed(present, netns);
  await addRoutingRules(
    [
      { priority: preferences.main, to, table: mainTable, suppressPrefixLength: 0 },
      { priority: preferences.mesh, to, table: routeTable },
    ],
    netns,
  );
}

export async function routeRulesHold(range: Cidr, netns?: string): Promise<boolean> {
  return areFor(range, await ourRules(netns));
}

export async function removeRouteTable(netns?: string): Promise<void> {
  await deleteListed(await ourRules(netns), netns);
  await deleteListed(await listRoutes({ family: 4, table: routeTable }, netns), netns);
}

async function ourRules(netns?: string) {
  const isOurs = ({ priority, table, to }: RoutingRule) =>
    to !== undefined &&
    ((priority === preferences.main && table === mainTable) || (priority === preferences.mesh && table === routeTable));
  return (await listRoutingRules(netns)).filter(isOurs);
}

function areFor(range: Cidr, rules: readonly RoutingRule[]): boolean {
  return (
    rules.length === 2 && rules.every(({ to }) => to === formatCidr(range)) && rules[0]?.priority !== rules[1]?.priority
  );
}

export interface HostRoute {
  /** `10.32.64.0/18`. */
  readonly block: string;
  /** Undefined: what the block's own addresses are behind. */
  readonly via: string | undefined;
  /** Undefined: no host has the addresses, and senders get an ICMP error. */
  readonly device: string | undefined;
  /** The MAC of a next hop that answers no ARP. */
  readonly mac?: string | undefined;
  /** The host does not fragment its own packets up to this size, whatever path MTU it has learned. */
  readonly lockedMtu?: number | undefined;
}

/** The routes that are there, without MACs and MTUs. */
export async function listHostRoutes(netns?: string): Promise<readonly HostRoute[]> {
  const routes = await listRoutes({ family: 4, table: routeTable }, netns);
  return routes.map(({ destination, gateway, device }) => ({ block: destination, via: gateway, device }));
}

/** @throws HOST_NETLINK_REFUSED */
export async function setHostRoutes(routes: readonly HostRoute[], netns?: string): Promise<void> {
  const entries = routes.flatMap(({ via: address, device, mac }): MacEntry[] => {
    if (mac === undefined || device === undefined) return [];
    const kinds = device === tunnelDevices.vxlan ? (["tunnel", "neighbour"] as const) : (["neighbour"] as const);
    return kinds.map((kind) => ({ kind, mac, device, address }));
  });
  await replaceMacEntries(entries, netns);
  await replaceRoutes(routes.map(routeOf), netns);
}

function routeOf({ block: destination, via: gateway, device, mac, lockedMtu }: HostRoute): Route {
  if (device === undefined) return { table: routeTable, destination, type: "unreachable" };
  const isOnLink = mac !== undefined || device === tunnelDevices.ipip;
  return { table: routeTable, destination, device, gateway, isOnLink, lockedMtu };
}

/** What is gone already is no failure. */
export async function deleteHostRoutes(blocks: readonly string[], netns?: string): Promise<void> {
  if (blocks.length === 0) return;
  const routes = await listRoutes({ family: 4, table: routeTable }, netns);
  await deleteListed(
    routes.filter(({ destination }) => blocks.includes(destination)),
    netns,
  );
}
