/**
 * The host's IPv4 routes and addresses, to see whether the mesh's range is taken already: containers would shadow the
 * hosts behind such a route, or never be reached. Default routes and their pieces overlap everything and do not count;
 * neither do the routes and addresses of our bridges. A VPN's table counts like the main table.
 */

import { type Cidr, cidrContains, formatCidr, type Ipv4, parseAddressWithPrefix } from "../base/address.ts";
import { ipFamilies, ipOf, linkLocalIpv6, prefixContains } from "../base/ip.ts";
import { defaultPieceLength, isCatchAll } from "./kernel/routing-rules.ts";
import { listRoutes, localTable, mainTable } from "./netlink/route.ts";
import { listRoutingRules } from "./netlink/routing-rule.ts";
import { clientDevice, isOverlayDevice, networkOfBridge, tunnelDevices } from "./network-devices.ts";
import { overlayTap } from "./tap.ts";

export interface OverlappingRoute {
  /** `10.0.0.0/8`. */
  readonly destination: string;
  readonly device: string;
}

/** The routes that overlap the range, and addresses in the range that no such route leads to. */
export async function routesOverlapping(range: Cidr, netns?: string): Promise<readonly OverlappingRoute[]> {
  const [routes, addresses] = await Promise.all([outsideRoutes(netns), routesIn(localTable, netns)]);
  const overlapping = (one: Route) => cidrContains(range, one.to.address) || cidrContains(one.to, range.address);
  // Nothing lies behind a wider route that discards packets, and the mesh's own routes win against it.
  const taken = routes.filter(
    (one) => overlapping(one) && (one.type === "unicast" || one.to.prefixLength >= range.prefixLength),
  );
  const alone = addresses.filter(
    (own) =>
      own.type === "local" &&
      !isOurs(own) &&
      overlapping(own) &&
      !taken.some(({ to }) => cidrContains(to, own.to.address)),
  );
  return [...taken, ...alone].map(({ to, device }) => ({ destination: formatCidr(to), device }));
}

/** The networks to which the host has routes outside the mesh. */
export async function ownNetworks(): Promise<readonly Cidr[]> {
  return (await outsideRoutes(undefined)).map(({ to }) => to);
}

/** The narrowest route outside the mesh that contains all of `subnet`. A route to `subnet` would take a part of its traffic. */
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

/** The host's addresses and networks outside the mesh, as sorted prefixes of both families, without IPv6 link-local ones. */
export interface OutsideAddresses {
  readonly addresses: readonly string[];
  /** Without default routes and their pieces. */
  readonly networks: readonly string[];
}

/** RTPROT_KERNEL, _BOOT, _STATIC, _RA and _DHCP. A routing daemon's routes are left out, because they may be the whole internet's. */
const configuredProtocols = [2, 3, 4, 9, 16];

/** Reads all routing tables. @throws HOST_NETLINK_REFUSED */
export async function outsideAddresses(netns?: string): Promise<OutsideAddresses> {
  const selections = ipFamilies.flatMap((family) => configuredProtocols.map((protocol) => ({ family, protocol })));
  const routes = (await Promise.all(selections.map((selection) => listRoutes(selection, netns))))
    .flat()
    .filter(({ destination }) => Number(destination.split("/")[1]) > defaultPieceLength)
    .filter(({ destination }) => !prefixContains(linkLocalIpv6, ipOf(destination)))
    .filter(({ devices }) => !devices.some(isOverlayDevice));
  const ofType = (wanted: string) =>
    [...new Set(routes.flatMap(({ type, destination }) => (type === wanted ? destination : [])))].toSorted();
  return { addresses: ofType("local"), networks: ofType("unicast") };
}

/** The TAP device and the tunnels have addresses in a mesh that routes, and the client on a node that offers Services. */
const addressed: readonly string[] = [overlayTap, clientDevice, ...Object.values(tunnelDevices)];
const isOurs = ({ device }: Route) => addressed.includes(device) || networkOfBridge(device) !== undefined;

interface Route {
  readonly to: Cidr;
  readonly type: string | undefined;
  readonly device: string;
}

async function outsideRoutes(netns: string | undefined): Promise<readonly Route[]> {
  const rules = (await listRoutingRules(netns)).filter((rule) => rule.family === "IPv4" && isCatchAll(rule));
  const tables = new Set([mainTable, ...rules.map(({ table }) => table)]);
  const [main = [], ...ofVpns] = await Promise.all([...tables].map((table) => routesIn(table, netns)));
  // With an exit node, Tailscale copies the networks of all interfaces into its table, also those of our bridges.
  const known = new Set(ofVpns.length === 0 ? [] : main.map(({ to }) => formatCidr(to)));
  const further = ofVpns.flat().filter(({ to }) => !known.has(formatCidr(to)));
  return [...main, ...further].filter((route) => !isOurs(route) && route.type !== "throw");
}

async function routesIn(table: number, netns: string | undefined): Promise<readonly Route[]> {
  return (await listRoutes({ family: "IPv4", table }, netns)).flatMap(({ destination, type, device = "none" }) => {
    const to = parseAddressWithPrefix(destination);
    return to === undefined || to.prefixLength <= defaultPieceLength ? [] : [{ to, type, device }];
  });
}
