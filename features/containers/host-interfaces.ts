/** Reads the host's addresses and routes, for decisions. */
import { networkInterfaces } from "node:os";
import { ipFamilies, parsePrefix } from "../../base/ip.ts";
import { isOverlayDevice } from "../../host/devices/network-devices.ts";
import { listRoutes, mainTable } from "../../host/netlink/route.ts";
import { configuredProtocols } from "../../host/underlay/route.ts";
import type { InterfaceFacts } from "../decision/interface-facts.ts";

/** Lists the addresses of all interfaces that are up, except loopback and IPv6 link-local addresses. */
export function readHostAddresses(): InterfaceFacts["addresses"] {
  return Object.entries(networkInterfaces()).flatMap(([label, infos = []]) =>
    infos.flatMap(({ cidr, internal, scopeid }) => {
      const prefix = internal || scopeid ? undefined : parsePrefix(cidr ?? "");
      // An address with a label, such as `weave:host`, is listed under that label.
      return prefix === undefined ? [] : { interface: label.replace(/:.*/, ""), prefix };
    }),
  );
}

/**
 * Lists the main table's routes outside the mesh, by ascending metric. Those of routing daemons are left out.
 * @throws HOST_NETLINK_REFUSED
 */
export async function listHostRoutes(): Promise<NonNullable<InterfaceFacts["routes"]>> {
  const selections = ipFamilies.flatMap((family) => configuredProtocols.map((protocol) => ({ family, protocol })));
  const routes = await Promise.all(selections.map((selection) => listRoutes({ ...selection, table: mainTable })));
  return routes
    .flat()
    .toSorted((a, b) => (a.metric ?? 0) - (b.metric ?? 0))
    .flatMap(({ destination, nextHops: [hop], source }) => {
      const prefix = parsePrefix(destination);
      if (prefix === undefined || hop === undefined || isOverlayDevice(hop.device)) return [];
      return { interface: hop.device, prefix, ...(source && { source }) };
    });
}
