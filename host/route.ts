/**
 * The host's IPv4 routes and addresses, to see whether the mesh's range is taken already: containers would shadow what lies
 * behind such a route, or never be reached. Default routes overlap everything and do not count; neither does what leads to our
 * bridge or is its own.
 */

import { type Cidr, cidrContains, formatCidr, parseAddressWithPrefix } from "../base/address.ts";
import { networkOfBridge, tunnelDevices } from "./network-devices.ts";
import { run } from "./run.ts";
import { overlayTap } from "./tap.ts";

export interface OverlappingRoute {
  /** `10.0.0.0/8`. */
  readonly destination: string;
  readonly device: string;
}

/** Those of the main table that share addresses with the range, and addresses in it that no such route leads to. */
export async function routesOverlapping(range: Cidr, netns?: string): Promise<readonly OverlappingRoute[]> {
  const [routes, addresses] = await Promise.all([
    routesIn(["table", "main"], netns),
    routesIn(["table", "local", "type", "local"], netns),
  ]);
  const overlapping = (one: Route) => cidrContains(range, one.to.address) || cidrContains(one.to, range.address);
  const taken = routes.filter(overlapping);
  const alone = addresses.filter(
    (own) => overlapping(own) && !taken.some(({ to }) => cidrContains(to, own.to.address)),
  );
  return [...taken, ...alone].map(({ to, device }) => ({ destination: formatCidr(to), device }));
}

/** The destinations of the main table, except those of the mesh, default routes, and their halves that VPNs add. */
export async function ownNetworks(): Promise<readonly Cidr[]> {
  return (await routesIn(["table", "main"], undefined)).map(({ to }) => to).filter((to) => to.prefixLength > 1);
}

/** The TAP device and the tunnels have addresses in a mesh that routes. */
const addressed: readonly string[] = [overlayTap, ...Object.values(tunnelDevices)];
const isOurs = (device: string) => addressed.includes(device) || networkOfBridge(device) !== undefined;

interface Route {
  readonly to: Cidr;
  readonly device: string;
}

async function routesIn(which: readonly string[], netns: string | undefined): Promise<readonly Route[]> {
  const { stdout } = await run("ip", ["-j", "-4", "route", "show", ...which], { netns });
  const rows = JSON.parse(stdout.trim() || "[]") as { dst?: string; dev?: string }[];
  return rows.flatMap(({ dst = "default", dev: device = "none" }) => {
    const to = parseAddressWithPrefix(dst.includes("/") ? dst : `${dst}/32`);
    return to === undefined || to.prefixLength === 0 || isOurs(device) ? [] : [{ to, device }];
  });
}
