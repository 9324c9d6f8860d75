/** Reads a container's routes in its namespace, and compares addresses. */
import { ipFamilies, parseIpOrPrefix } from "../../base/ip.ts";
import { type ListedRoute, listRoutes, mainTable } from "../netlink/route.ts";

/** The main table's routes of both families through an interface. */
export async function routesThrough(name: string, netns: string): Promise<readonly ListedRoute[]> {
  const routes = await Promise.all(ipFamilies.map((family) => listRoutes({ family, table: mainTable }, netns)));
  return routes.flat().filter(({ device }) => device === name);
}

/** Whether two texts mean the same address or network. A single address may be written without a prefix length. */
export function sameAddress(a: string, b: string): boolean {
  return (parseIpOrPrefix(a) ?? a) === (parseIpOrPrefix(b) ?? b);
}
