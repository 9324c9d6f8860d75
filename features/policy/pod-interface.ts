/** A container's interface on this host's bridge, as policies see it. */

import { formatIpv4 } from "../../base/address.ts";
import { ipOf } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import type { Attachment } from "../../host/attachment.ts";

export type PodInterface = Pick<
  Attachment,
  "containerId" | "runtimeId" | "interface" | "mac" | "addresses" | "ipv6" | "pod" | "isMachine"
>;

/** An interface on this host. Each change of any pod reads the addresses of all, so they are formatted once. */
export interface PlacedInterface extends PodInterface {
  /** All addresses at which policies apply to it. */
  readonly texts: readonly string[];
}

export function placed(one: PodInterface): PlacedInterface {
  return { ...one, texts: addressesOf(one) };
}

function addressesOf({ mac, addresses, ipv6 }: PodInterface): readonly string[] {
  return [
    ...addresses.map(({ address }) => formatIpv4(address)),
    ...ipv6.map(ipOf),
    // The whole mesh reaches it by this one, too. It does not identify the container as a peer (`Pod.peerAddresses`).
    linkLocalOfMac(mac),
  ];
}

/** Unique on this host. */
export function nameOf({ containerId, interface: name }: Pick<PodInterface, "containerId" | "interface">): string {
  return `${containerId} ${name}`;
}
