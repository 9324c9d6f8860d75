/**
 * The host's IPv4 routes and addresses, to see whether the mesh's range is taken already: containers would shadow the
 * hosts behind such a route, or never be reached. Default routes overlap everything and do not count; neither do the
 * routes and addresses of our bridge.
 */

import { type Cidr, cidrContains, formatCidr, parseAddressWithPrefix } from "../base/address.ts";
import { listRoutes, localTable, mainTable } from "./netlink/route.ts";
import { networkOfBridge, tunnelDevices } from "./network-devices.ts";
import { overlayTap } from "./tap.ts";

export interface OverlappingRoute {
  /** `10.0.0.0/8`. */
  readonly destination: string;
  readonly device: string;
}

/** The main table's routes that overlap the range, and addresses in the range that no such route leads to. */
export async function routesOverlapping(range: Cidr, netns?: string): Promise<readonly OverlappingRoute[]> {
  const [routes, addresses] = await Promise.all([routesIn(mainTable, netns), routesIn(localTable, netns)]);
  const overlapping = (one: Route) => cidrContains(range, one.to.address) || cidrContains(one.to, range.address);
  const taken = routes.filter(overlapping);
  const alone = addresses.filter(
    (own) => overlapping(own) && !taken.some(({ to }) => cidrContains(to, own.to.address)),
  );
  return [...taken, ...alone].map(({ to, device }) => ({ destination: formatCidr(to), device }));
}

/** The destinations of the main table, except those of the mesh, default routes, and their halves that VPNs add. */
export async function ownNetworks(): Promise<readonly Cidr[]> {
  return (await routesIn(mainTable, undefined)).map(({ to }) => to).filter((to) => to.prefixLength > 1);
}

/** The TAP device and the tunnels have addresses in a mesh that routes. */
const addressed: readonly string[] = [overlayTap, ...Object.values(tunnelDevices)];
const isOurs = (device: string) => addressed.includes(device) || networkOfBridge(device) !== undefined;

interface Route {
  readonly to: Cidr;
  readonly device: string;
}

/** From the local table it takes only the host's addresses. */
async function routesIn(table: number, netns: string | undefined): Promise<readonly Route[]> {
  return (await listRoutes({ family: "IPv4", table }, netns)).flatMap(({ destination, type, device = "none" }) => {
    const to = table === localTable && type !== "local" ? undefined : parseAddressWithPrefix(destination);
    return to === undefined || to.prefixLength === 0 || isOurs(device) ? [] : [{ to, device }];
  });
}
