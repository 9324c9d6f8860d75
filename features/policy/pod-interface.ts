/** A container's interface on this host's bridge, as policies see it. */

import { linkLocalOfMac } from "../../base/ipv6.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Attachment } from "../../host/attachment.ts";
import { addressesOn, floatingOn } from "../containers/endpoint-row.ts";

/** Each change of any pod reads the addresses of all, so they are formatted once. */
const formatted = new WeakMap<Attachment, readonly string[]>();

/**
 * All addresses at which policies apply to the interface. The whole mesh reaches it by its link-local address, too, but that one does
 * not identify the container as a peer (`Pod.peerAddresses`).
 */
export function judgedAddresses(row: Attachment): readonly string[] {
  return getOrCreate(formatted, row, () => [...addressesOn(row), linkLocalOfMac(row.mac), ...egressAddressesOf(row)]);
}

/** The container can send from the link-local address also if Docker has switched IPv6 off on that interface. */
export function egressAddressesOf({ egressInterface }: Attachment): readonly string[] {
  return egressInterface === undefined ? [] : [...egressInterface.addresses, linkLocalOfMac(egressInterface.mac)];
}

/** Outside Kubernetes policies apply at the single addresses of `--allow-address` too. */
export function withFloating(row: Attachment): readonly string[] {
  return row.allowed?.length ? [...new Set([...judgedAddresses(row), ...floatingOn(row)])] : judgedAddresses(row);
}
