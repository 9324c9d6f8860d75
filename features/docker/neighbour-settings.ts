/**
 * Applies `slowNeighbourSettings`, which all containers get, to Docker's interfaces. They are set afterwards, because
 * an interface loses its settings when Docker moves it.
 */
import { sandboxOf } from "../../host/containers/attachment.ts";
import { slowNeighbourSettings } from "../../host/devices/sysctl.ts";
import type { NamespaceOwner } from "../containers/namespaces.ts";

/**
 * Writes the neighbour sysctls inside each container. The plan lists the ports whose interfaces are in the container.
 */
export const neighbourSettings: NamespaceOwner<readonly string[]> = {
  name: "the neighbour settings",
  plan(rows) {
    const ports = rows.flatMap((row) => (sandboxOf(row) && row.inside ? row.hostInterface : []));
    return ports.length === 0 ? undefined : ports;
  },
  states(ports = [], { interfaces }) {
    const links = ports.flatMap((port) => interfaces.get(port) ?? []);
    const settings = links.flatMap(({ name, mtu }) => [
      ...Object.entries(slowNeighbourSettings(name, mtu)),
      // By default an ARP request has the source address of the packet that waits for it. That can be the address on
      // docker_gwbridge, in a reply to a visitor of `-p` that follows `weave.route`. The host would drop the request as
      // forged, and all other packets for the same next hop would be lost too.
      [`net/ipv4/conf/${name}/arp_announce`, "2"] as const,
    ]);
    return [{ sysctls: Object.fromEntries(settings) }];
  },
};
