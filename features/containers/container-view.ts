/** Containers as the API shows them. */

import type { ContainerView } from "../../api/containers.ts";
import { cidrContains, formatCidr } from "../../base/address.ts";
import { isClosed } from "../../host/containers/attachment.ts";
import { bridgeOf, defaultNetwork, networkOfBridge } from "../../host/devices/network-devices.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import type { Networks } from "../networks/host-networks.ts";
import { type EndpointRow, visibleContainerId } from "./endpoint-row.ts";
import { exposedOwner, hostOwner, hostsPrefix } from "./owners.ts";

export function viewOf(row: EndpointRow, networks: Pick<Networks, "find">): ContainerView {
  return {
    id: visibleContainerId(row),
    ...((row.description || row.pod) && { name: row.description?.name ?? row.name }),
    interface: row.inside?.name ?? row.interface,
    ...networkView(row.network, networks),
    hostInterface: row.hostInterface,
    ...(isClosed(row) && { closed: true }),
    mac: row.mac,
    addresses: row.addresses.map(formatCidr),
    ipv6: row.ipv6,
  };
}

/**
 * Describes allocated addresses that have no interface. They belong to the host itself, to a container that is gone, or
 * to a client of the API that reserved them.
 */
export function viewOfHeld(
  { owner, addresses }: IpamStatus["allocations"][number],
  bridgeMac: string,
  networks: Pick<Networks, "find" | "separate">,
): ContainerView {
  const isHost = owner.container.startsWith(hostsPrefix);
  const network = isHost
    ? networkOfBridge(owner.interface)
    : networks.separate().find(({ subnet }) => addresses.some(({ address }) => cidrContains(subnet, address)))?.number;
  return {
    id: owner.container === hostOwner.container ? exposedOwner : owner.container,
    interface: owner.interface,
    ...networkView(network ?? defaultNetwork, networks),
    hostInterface: isHost ? owner.interface : null,
    mac: isHost ? bridgeMac : null,
    addresses: addresses.map(formatCidr),
    ipv6: [],
  };
}

/**
 * Names a separate network. A host that lost its state may not know the name, and shows the name of the bridge instead.
 */
function networkView(number: number, networks: Pick<Networks, "find">): Pick<ContainerView, "network"> {
  return number === defaultNetwork ? {} : { network: networks.find(number)?.name ?? bridgeOf(number) };
}
