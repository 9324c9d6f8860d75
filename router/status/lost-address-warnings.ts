/**
 * Warnings about local containers whose address belongs to an unreachable host, for example because a removal of that
 * host was undone. Other hosts accept an address only from its owner, and this host cannot ask for it.
 */
import { formatIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { isWithinAny } from "../../ipam-crdt/range.ts";

/** Returns one warning for each such owner. */
export function lostAddressWarnings(ipam: IpamStatus, label: (host: PeerKey) => string): readonly string[] {
  const foreign = ipam.allocations
    .flatMap(({ addresses }) => addresses.map(({ address }) => address))
    .filter((address) => !isWithinAny(ipam.owned, address));
  if (foreign.length === 0) return [];
  const byOwner = Map.groupBy(foreign, ipam.ownerOf);
  return ipam.owners.flatMap(({ key, reachable }) => {
    const [first, ...more] = byOwner.get(key) ?? [];
    if (reachable || first === undefined) return [];
    const addresses = formatIpv4(first) + (more.length === 0 ? "" : ` and ${more.length} more`);
    return `this host uses addresses that belong to ${label(key)} (${addresses}), so other hosts drop packets from these addresses. Reconnect ${label(key)}, or remove it with weave host rm --now if it is permanently offline`;
  });
}
