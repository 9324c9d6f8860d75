/**
 * Reads the host's routes and addresses outside the mesh, mainly to check whether the mesh's range is in use already.
 * If it is, containers would hide the machines behind the overlapping route, or be unreachable themselves. Default
 * routes and their pieces (such as 0.0.0.0/1) overlap everything and are ignored, as are the routes and addresses of
 * weave's bridges.
 * A VPN's routing table counts like the main table.
 */

import { type Cidr, cidrContains, formatCidr, type Ipv4, parseAddressWithPrefix } from "../../base/address.ts";
import { ipFamilies, ipOf, linkLocalIpv6, prefixContains } from "../../base/ip.ts";
import { clientDevice, isOverlayDevice, networkOfBridge, tunnelDevices } from "../devices/network-devices.ts";
import { overlayTap } from "../devices/tap.ts";
import { defaultPieceLength, isCatchAll } from "../kernel/routing-rules.ts";
import { listRoutes, localTable, mainTable } from "../netlink/route.ts";
import { listRoutingRules } from "../netlink/routing-rule.ts";

export interface OverlappingRoute {
  /** The route's destination, such as `10.0.0.0/8`. */
  readonly destination: string;
  readonly device: string;
  readonly gateway?: string | undefined;
  /** Set if `destination` is an address of the host itself. */
  readonly isOwnAddress?: true;
}

/** For each IP family, an address that stands for the internet. Both are reserved for documentation (RFC 5737, 3849). */
export const internetSample = { IPv4: "192.0.2.67", IPv6: "2001:db8:6783::67" } as const;

/** Returns the host's routes that overlap `range`, and its addresses in `range` that no route inside `range` covers. */
export async function routesOverlapping(range: Cidr, netns?: string): Promise<readonly OverlappingRoute[]> {
  const [routes, addresses] = await Promise.all([outsideRoutes(netns), routesIn(localTable, netns)]);
  const overlapping = (route: Route) => cidrContains(range, route.to.address) || cidrContains(route.to, range.address);
  // Ignore a blackhole or unreachable route that is wider than the range. No machine is behind it, and the mesh's more
  // specific routes take precedence.
  const taken = routes.filter(
    (route) => overlapping(route) && (route.type === "unicast" || route.to.prefixLength >= range.prefixLength),
  );
  const alone = addresses.filter(
    (own) =>
      own.type === "local" &&
      !isOurs(own) &&
      overlapping(own) &&
      !taken.some(({ to }) => to.prefixLength >= range.prefixLength && cidrContains(to, own.to.address)),
  );
  return [
    ...taken.map(({ to, device, gateway }) => ({ destination: formatCidr(to), device, gateway })),
    ...alone.map(({ to, device }) => ({ destination: formatCidr(to), device, isOwnAddress: true }) as const),
  ];
}

/** The networks to which the host has routes outside the mesh. */
export async function ownNetworks(): Promise<readonly Cidr[]> {
  return (await outsideRoutes(undefined)).map(({ to }) => to);
}

/** Returns the most specific non-mesh route that covers `subnet`. A new route to `subnet` would divert its traffic. */
export async function routeCovering(subnet: Cidr): Promise<Route | undefined> {
  return (await outsideRoutes(undefined))
    .filter(({ type }) => type === "unicast")
    .filter(({ to }) => to.prefixLength <= subnet.prefixLength && cidrContains(to, subnet.address))
    .toSorted((a, b) => b.to.prefixLength - a.to.prefixLength)[0];
}

/** The host's IPv4 addresses outside the mesh. */
export async function ownIpv4Addresses(): Promise<readonly Ipv4[]> {
  const routes = await routesIn(localTable, undefined);
  return routes.flatMap((own) =>
    own.type === "local" && own.to.prefixLength === 32 && !isOurs(own) ? own.to.address : [],
  );
}

/** The host's addresses and networks outside the mesh, as sorted IPv4 and IPv6 prefixes. IPv6 link-local is omitted. */
export interface OutsideAddresses {
  readonly addresses: readonly string[];
  /** The destinations of the host's unicast routes, except default routes and their pieces (such as 0.0.0.0/1). */
  readonly networks: readonly string[];
}

/**
 * The protocols of the routes to read: RTPROT_KERNEL, _BOOT, _STATIC, _RA and _DHCP. The routes of routing daemons are
 * left out, because they may cover the whole internet.
 */
export const configuredProtocols = [2, 3, 4, 9, 16];

/** Reads the host's addresses and networks outside the mesh from all routing tables. @throws HOST_NETLINK_REFUSED */
export async function outsideAddresses(netns?: string): Promise<OutsideAddresses> {
  const selections = ipFamilies.flatMap((family) => configuredProtocols.map((protocol) => ({ family, protocol })));
  const routes = (await Promise.all(selections.map((selection) => listRoutes(selection, netns))))
    .flat()
    .filter(({ destination }) => Number(destination.split("/")[1]) > defaultPieceLength)
    .filter(({ destination }) => !prefixContains(linkLocalIpv6, ipOf(destination)))
    .filter(({ nextHops }) => !nextHops.some(({ device }) => isOverlayDevice(device)));
  const ofType = (wanted: string) =>
    [...new Set(routes.flatMap(({ type, destination }) => (type === wanted ? destination : [])))].toSorted();
  return { addresses: ofType("local"), networks: ofType("unicast") };
}

/**
 * Weave's devices that can have addresses, besides the bridges: the TAP device and the tunnels in a routed mesh, and
 * `clientDevice` on a node that offers Services.
 */
const addressed: readonly string[] = [overlayTap, clientDevice, ...Object.values(tunnelDevices)];
const isOurs = ({ device }: Route) => addressed.includes(device) || networkOfBridge(device) !== undefined;

interface Route {
  readonly to: Cidr;
  readonly type: string | undefined;
  readonly device: string;
  readonly gateway?: string | undefined;
}

async function outsideRoutes(netns: string | undefined): Promise<readonly Route[]> {
  const rules = (await listRoutingRules(netns)).filter((rule) => rule.family === "IPv4" && isCatchAll(rule));
  const tables = new Set([mainTable, ...rules.map(({ table }) => table)]);
  const [main = [], ...ofVpns] = await Promise.all([...tables].map((table) => routesIn(table, netns)));
  // Skip a VPN's routes that the main table has too. With an exit node, Tailscale copies the networks of all interfaces
  // into its table, including those of weave's bridges.
  const known = new Set(ofVpns.length === 0 ? [] : main.map(({ to }) => formatCidr(to)));
  const further = ofVpns.flat().filter(({ to }) => !known.has(formatCidr(to)));
  return [...main, ...further].filter((route) => !isOurs(route) && route.type !== "throw");
}

async function routesIn(table: number, netns: string | undefined): Promise<readonly Route[]> {
  return (await listRoutes({ family: "IPv4", table }, netns)).flatMap(({ destination, type, nextHops }) => {
    const to = parseAddressWithPrefix(destination);
    const { device = "none", gateway } = nextHops[0] ?? {};
    return to === undefined || to.prefixLength <= defaultPieceLength ? [] : [{ to, type, device, gateway }];
  });
}
