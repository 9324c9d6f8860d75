/** Listings for the tests of the socket. */
import { type Cidr, parseCidr } from "../../../base/address.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import type { ListedContainer, Listing } from "../listing.ts";

export const self = "key of vps" as PeerKey;

/** Returns a healthy container of the network `front`. Its id is its name in hexadecimal, padded to 64 digits. */
export function listed(hostName: string, name: string, fields: Partial<ListedContainer> = {}): ListedContainer {
  return {
    host: `key of ${hostName}` as PeerKey,
    hostName,
    id: Buffer.from(name).toString("hex").padEnd(64, "0"),
    name,
    network: "front",
    addresses: ["10.40.0.2"],
    aliases: [name],
    labels: { "weave.share-labels": "true" },
    exposedPorts: [],
    image: "nginx:1.27",
    createdAt: 1_000_000,
    startedAt: 2_000_000,
    health: "none",
    isStopping: false,
    isReachable: true,
    ...fields,
  };
}

export function listingOf(containers: readonly ListedContainer[], isKnown = true): Listing {
  return { network: { name: "front", number: 7, subnet: parseCidr("10.40.0.0/24") as Cidr }, isKnown, containers };
}
