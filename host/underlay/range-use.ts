/**
 * Finds out whether this host uses addresses of the mesh's range outside the mesh.
 *
 * Many clouds and VPNs route all of 10.0.0.0/8 to one gateway, and use only a small part of it. Such a *wider route*
 * says as little about the range as a default route does, and the mesh's more specific route takes precedence. So only
 * evidence of a machine inside the range is a *conflict*.
 */
import { type Cidr, cidrContains, formatIpv4, parseIpv4 } from "../../base/address.ts";
import { isOverlayDevice } from "../devices/network-devices.ts";
import { getLink } from "../netlink/link.ts";
import { listRoutes, mainTable, routeTo } from "../netlink/route.ts";
import { type OverlappingRoute, routesOverlapping } from "./route.ts";

/** Each entry is a phrase for messages, such as `the route to 10.0.0.0/8 on eth1`. */
export interface RangeUse {
  readonly conflicts: readonly string[];
  /** The wider routes. Empty if the user has chosen the range, and so needs no notice of them. */
  readonly widerRoutes: readonly string[];
}

export interface RangeCheck {
  readonly range: Cidr;
  /** Whether the user named this range. An on-link subnet around it is then no conflict either. */
  readonly isChosen: boolean;
  /** In a routed mesh the main table takes precedence over the mesh's routes, so every overlap is a conflict. */
  readonly isRouted: boolean;
  /** The underlay addresses of other hosts. */
  readonly peers: readonly string[];
  readonly nameServers: readonly number[];
}

/** @throws HOST_NETLINK_REFUSED */
export async function readRangeUse(check: RangeCheck, netns?: string): Promise<RangeUse> {
  const { range, isChosen, isRouted } = check;
  const conflicts: string[] = [];
  const widerRoutes: string[] = [];
  const routes = await routesOverlapping(range, netns);
  for (const route of routes) {
    const text = `${route.isOwnAddress ? "the address" : "the route to"} ${route.destination} on ${route.device}`;
    const isWider = !isRouted && Number(route.destination.split("/")[1]) < range.prefixLength;
    if (isWider && isChosen) continue;
    (isWider && !(await isOnLink(route, netns)) ? widerRoutes : conflicts).push(text);
  }
  const defaults = await listRoutes({ family: "IPv4", table: mainTable, prefixLength: 0 }, netns);
  const machines = {
    "the gateway": [...routes, ...defaults].flatMap(({ gateway }) => gateway ?? []),
    "the DNS server": check.nameServers.map(formatIpv4),
    "the other host at": check.peers,
  };
  for (const [role, addresses] of Object.entries(machines))
    for (const address of new Set(addresses)) {
      const ipv4 = parseIpv4(address);
      if (ipv4 === undefined || !cidrContains(range, ipv4)) continue;
      // A name server that the host reaches through the mesh is one of the containers.
      if (role === "the DNS server" && isOverlayDevice((await routeTo(address, netns))?.device ?? "")) continue;
      conflicts.push(`${role} ${address}`);
    }
  return { conflicts, widerRoutes };
}

/** Whether the route's machines are on the host's own link. A VPN's interface has no gateway, but no such link either. */
async function isOnLink({ gateway, device }: OverlappingRoute, netns: string | undefined): Promise<boolean> {
  return gateway === undefined && (await getLink(device, netns))?.isBroadcast === true;
}

/** Explains what the wider routes mean for the user. */
export function widerRoutesText(range: string, widerRoutes: readonly string[]): string {
  return `the container address range ${range} overlaps ${widerRoutes.join(" and ")}. This is harmless unless machines behind that route have addresses in ${range}`;
}
