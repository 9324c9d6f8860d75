/** Names and hosts of addresses, for the list of flows. */

import type { ContainerView } from "../../api/containers.ts";
import type { FlowEndView } from "../../api/mesh-map.ts";
import type { NamesView } from "../../api/names.ts";
import { formatIpv4, parseIpv4 } from "../../base/address.ts";
import { ipOf } from "../../base/ip.ts";
import { hostAddressIn, hostsPrefix } from "../../features/containers/owners.ts";
import type { RouterStatus } from "./router-status.ts";
import { namesIn } from "./status-view.ts";

/** Looks an address up among the mesh's names, this host's containers, and the ring, which knows the host that allocated it. */
export function endsKnown(
  status: RouterStatus,
  names: NamesView["names"],
  containers: readonly ContainerView[],
): (address: string) => FlowEndView {
  const self = status.mesh.id;
  const known = new Map<string, Omit<FlowEndView, "address">>();
  for (const { id, name, addresses, ipv6 } of containers)
    for (const text of [...addresses, ...ipv6])
      known.set(ipOf(text), { name: id.startsWith(hostsPrefix) ? status.mesh.name : (name ?? id), host: self });
  const own = hostAddressIn(status.ipam);
  if (own) known.set(formatIpv4(own.address), { name: status.mesh.name, host: self });
  for (const { name, addresses, host } of names)
    for (const address of addresses) known.set(address, { name, host: host.id || null });
  const named = namesIn(status);
  const hostOf = (address: string) => {
    const ipv4 = parseIpv4(address);
    if (ipv4 === undefined) return null;
    const { holding } = status.ipam.explainAddress(ipv4);
    const [peer = status.ipam.ownerOf(ipv4)] = holding.kind === "elsewhere" ? holding.peers : [];
    return peer === undefined ? null : named(peer).id;
  };
  return (address) => {
    const { name, host } = known.get(address) ?? { name: null, host: hostOf(address) };
    return { address, name, host };
  };
}
