/**
 * Finds the host's *secondary uplinks*: the next hops by which replies from some of its addresses must leave, in place
 * of the default route. A provider drops a packet that leaves by one interface with the address of another.
 *
 * A routing rule for an address decides, as it does for the host's own programs. Without such a rule, an address uses
 * the default route of its own interface.
 */
import {
  familyOf,
  type IpFamily,
  ipOf,
  isLoopback,
  linkLocalIpv6,
  type Prefix,
  prefixContains,
} from "../../base/ip.ts";
import { isOverlayDevice } from "../devices/network-devices.ts";
import { hasStrictFilter } from "../devices/sysctl.ts";
import { routingNumbers } from "../kernel/state.ts";
import { listAddresses } from "../netlink/address.ts";
import { listRoutes, lookUpRoute, mainTable, type NextHop, type Route } from "../netlink/route.ts";
import { configuredProtocols, internetSample } from "./route.ts";
import { isInternalDevice } from "./underlay-devices.ts";

/**
 * The routing tables for published ports on secondary uplinks (features/publish/reply-routing.ts): one with the routes
 * to the containers, and then one for each uplink of an IP family. No other feature uses these numbers on the host.
 */
export const secondaryUplinkTables = [6792, 6780, 6781, 6782, 6785, 6786, 6787, 6788] as const;

export interface SecondaryUplink {
  readonly family: IpFamily;
  readonly device: string;
  /** The host's addresses whose replies take this uplink. */
  readonly addresses: readonly string[];
  /** The routes through this uplink, with the default route last. */
  readonly routes: readonly Omit<Route, "table">[];
  /** The interfaces of all uplinks of this IP family, including the first uplink. */
  readonly allDevices: readonly string[];
  /** Whether the kernel's reverse-path filter is strict on the interface. Always false for IPv6, which has none. */
  readonly hasStrictFilter: boolean;
}

export interface SecondaryUplinks {
  readonly uplinks: readonly SecondaryUplink[];
  /** The addresses whose interface has a default route, but whose replies a VPN's route takes instead. */
  readonly captured: readonly { readonly address: string; readonly vpnDevice: string }[];
  /** The addresses of interfaces that are no uplink, because neither a default route nor a rule gives them a gateway. */
  readonly withoutGateway: readonly { readonly address: string; readonly device: string }[];
}

const isSameHop = (a: Route, b: Pick<Route, "device" | "gateway">) => a.device === b.device && a.gateway === b.gateway;

/**
 * Takes one route lookup for each of the host's addresses. `hasStrictFilter` ignores `netns`.
 * @throws HOST_NETLINK_REFUSED
 */
export async function readSecondaryUplinks(family: IpFamily, netns?: string): Promise<SecondaryUplinks> {
  const to = internetSample[family];
  const listed = await listRoutes({ family, table: mainTable, prefixLength: 0 }, netns);
  const defaults = listed.toSorted((a, b) => (a.metric ?? 0) - (b.metric ?? 0)).map(({ nextHops }) => nextHops);
  const hops = defaults.flat();
  // With several next hops, the kernel's choice depends on the client, so none of them is the first uplink.
  const isMultipath = (defaults[0]?.length ?? 0) > 1;
  const outsideRoute = async (from?: string) => {
    const route = await lookUpRoute({ to, from }, netns);
    return route && !routingNumbers.includes(route.table) ? route : undefined;
  };
  const usual = (await outsideRoute()) ?? { table: mainTable, ...hops[0] };
  const vpnDevice = hops.some(({ device }) => device === usual.device) ? undefined : usual.device;

  const found: (NextHop & { readonly table: number; readonly address: string })[] = [];
  const captured: SecondaryUplinks["captured"][number][] = [];
  const addresses = await ownAddresses(family, netns);
  for (const { address, device } of addresses) {
    const route = await outsideRoute(address);
    const ownHop = hops.find((hop) => hop.device === device);
    if (route?.device !== undefined && (isMultipath ? route.table !== usual.table : !isSameHop(route, usual)))
      found.push({ address, table: route.table, device: route.device, gateway: route.gateway });
    else if (ownHop !== undefined && vpnDevice !== undefined) captured.push({ address, vpnDevice });
    else if (ownHop !== undefined && (isMultipath || ownHop.device !== usual.device))
      found.push({ address, table: mainTable, ...ownHop });
  }

  const allDevices = [...new Set([...hops, ...found].map(({ device }) => device))].toSorted();
  const uplinks: SecondaryUplink[] = [];
  for (const group of Map.groupBy(found, ({ device, gateway }) => `${device} ${gateway}`).values()) {
    const [first] = group;
    if (first === undefined) continue;
    uplinks.push({
      family,
      device: first.device,
      addresses: group.map(({ address }) => address).toSorted(),
      routes: await routesThrough(family, first, netns),
      allDevices,
      hasStrictFilter: family === "IPv4" && (await hasStrictFilter(first.device)),
    });
  }
  const withoutGateway = addresses.filter(
    ({ address, device }) =>
      !isInternalDevice(device) &&
      ![usual.device, ...allDevices].includes(device) &&
      !found.some((exit) => exit.address === address),
  );
  return { uplinks, captured, withoutGateway };
}

async function ownAddresses(family: IpFamily, netns: string | undefined) {
  return (await listAddresses(undefined, netns))
    .map(({ address, device }) => ({ address: ipOf(address), device }))
    .filter(({ address, device }) => familyOf(address) === family && !isOverlayDevice(device))
    .filter(({ address }) => !isLoopback(address) && !prefixContains(linkLocalIpv6, address));
}

/** Returns the interface's routes in `table` and in the main table, and then a default route by the next hop. */
async function routesThrough(
  family: IpFamily,
  { device, gateway, table }: NextHop & { readonly table: number },
  netns: string | undefined,
): Promise<SecondaryUplink["routes"]> {
  const selections = [...new Set([table, mainTable])].flatMap((table) =>
    configuredProtocols.map((protocol) => ({ family, table, protocol })),
  );
  const own = (await Promise.all(selections.map((selection) => listRoutes(selection, netns))))
    .flat()
    .filter((route) => route.type === "unicast" && route.device === device && !route.destination.endsWith("/0"));
  // The kernel accepts a route through a gateway only after the route to that gateway.
  const direct = own.filter((route) => route.gateway === undefined);
  const indirect = own.filter((route) => route.gateway !== undefined);
  const all = [...direct, ...indirect, { destination: family === "IPv4" ? "0.0.0.0/0" : "::/0", gateway }];
  const isReached = (address: string) =>
    [linkLocalIpv6, ...direct.map(({ destination }) => destination as Prefix)].some((prefix) =>
      prefixContains(prefix, address),
    );
  return all.map(({ destination, gateway }) => ({
    destination,
    device,
    gateway,
    isOnLink: gateway !== undefined && !isReached(gateway),
  }));
}
