/** Reads a container's network configuration in its namespace, to check that it is as it was created. */
import { ipFamilies, parseIpOrPrefix } from "../base/ip.ts";
import { listAddresses } from "./netlink/address.ts";
import { getLink } from "./netlink/link.ts";
import { type ListedRoute, listRoutes, mainTable } from "./netlink/route.ts";

export interface InterfaceInside {
  readonly mac: string;
  readonly isUp: boolean;
  /** Global ones, with prefix length. */
  readonly addresses: readonly string[];
  /** Destinations of its routes, `0.0.0.0/0` and `::/0` among them. */
  readonly routes: readonly string[];
}

/** Undefined when there is no such interface. @throws HOST_NETLINK_REFUSED */
export async function inspectInside(netns: string, name: string): Promise<InterfaceInside | undefined> {
  const link = await getLink(name, netns);
  if (link === undefined) return undefined;
  const addresses = (await listAddresses(name, netns)).flatMap(({ address, isLocal }) => (isLocal ? [] : address));
  const routes = (await routesThrough(name, netns)).map(({ destination }) => destination);
  return { mac: link.mac, isUp: link.isUp, addresses, routes };
}

/** The main table's routes of both families through an interface. */
export async function routesThrough(name: string, netns: string): Promise<readonly ListedRoute[]> {
  const routes = await Promise.all(ipFamilies.map((family) => listRoutes({ family, table: mainTable }, netns)));
  return routes.flat().filter(({ device }) => device === name);
}

/** Whether two texts mean the same address or network; a single address may go without its prefix length. */
export function sameAddress(a: string, b: string): boolean {
  return (parseIpOrPrefix(a) ?? a) === (parseIpOrPrefix(b) ?? b);
}
