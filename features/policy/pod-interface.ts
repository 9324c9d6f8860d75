/** A container's interface on this host's bridge, as policies see it. */

import { linkLocalOfMac } from "../../base/ipv6.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Attachment } from "../../host/attachment.ts";
import { addressesOn } from "../containers/endpoint-row.ts";

/** Each change of any pod reads the addresses of all, so they are formatted once. */
const formatted = new WeakMap<Attachment, readonly string[]>();

/**
 * All addresses at which policies apply to the interface. The whole mesh reaches it by its link-local address, too, but that one does
 * not identify the container as a peer (`Pod.peerAddresses`).
 */
export function judgedAddresses(row: Attachment): readonly string[] {
  return getOrCreate(formatted, row, () => [
    ...addressesOn(row),
    linkLocalOfMac(row.mac),
    ...(row.wayOut?.addresses ?? []),
  ]);
}
