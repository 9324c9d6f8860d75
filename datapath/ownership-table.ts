/**
 * Builds the table of address ownership by which the datapath process checks and forwards frames
 * (native/tables/ownership.h). It names hosts by their keys, so a router that restarts can build it before it has
 * learned the mesh's topology. The process keeps the table while no router runs. Pure.
 */
import { type Cidr, cidrContains, cidrSize, type Ipv4 } from "../base/address.ts";
import { toHex } from "../base/bytes.ts";
import { macPrefixOf } from "../base/derived-mac.ts";
import type { PeerKey } from "../base/host-id.ts";
import { publicIpv4 } from "../base/public-address.ts";

const protocolNumbers = { tcp: 6, udp: 17 } as const;

/** Where confined hosts may use public source addresses (features/sources/README.md#public-sources-of-a-confined-host). */
export interface PublicSources {
  /** The addresses behind approved routes, with their gateways. */
  readonly gateways: AddressOwnership["permitted"];
  /** The gateways of the route `default`, which may also use public IPv6 sources. */
  readonly exits: readonly PeerKey[];
  /** The ports that the owner of the address `publisher` may publish. The addresses stand for both IP families. */
  readonly ports: readonly {
    readonly container: Ipv4;
    readonly publisher: Ipv4;
    readonly protocol: keyof typeof protocolNumbers;
    readonly first: number;
    readonly last: number;
  }[];
}

export interface AddressOwnership {
  readonly range: Cidr;
  readonly ipv6Prefix: Uint8Array;
  /** The address blocks and the hosts that may use them (`ipam-crdt/address-users.ts`). Sorted; `end` is exclusive. */
  readonly blocks: readonly { readonly start: Ipv4; readonly end: Ipv4; readonly hosts: readonly PeerKey[] }[];
  /** The subnets for which an admin has approved a host as a gateway. Only those within the mesh's range count here. */
  readonly approvals: readonly { readonly host: PeerKey; readonly network: Cidr }[];
  /** The addresses behind announced routes. A confined host may use them only where `permitted` lists it. */
  readonly behindRoutes: readonly { readonly start: Ipv4; readonly end: Ipv4 }[];
  readonly permitted: readonly { readonly start: Ipv4; readonly end: Ipv4; readonly host: PeerKey }[];
  /**
   * The sources of packets that a host may bring into the mesh's range, because it publishes ports on `network`
   * (features/publish/README.md#published-ports).
   */
  readonly clients: readonly (AddressOwnership["permitted"][number] & { readonly network: number })[];
  /** Absent in a mesh without confined hosts. */
  readonly publicSources?: PublicSources;
}

export type OwnershipMessage = ReturnType<typeof ownershipMessage>;

/**
 * Encodes the whole ownership table for the datapath process. Each row has its first and last address as numbers,
 * followed by indexes into `hosts`. A row of `clients` has one index, and then its network's number. O(blocks).
 */
export function ownershipMessage(self: string, ownership: AddressOwnership) {
  const { range, ipv6Prefix } = ownership;
  const indexes = new Map<string, number>();
  const indexOf = (host: PeerKey) => indexes.getOrInsertComputed(host, () => indexes.size);
  const blocks = ownership.blocks.map(({ start, end, hosts }) => [start, end - 1, ...hosts.map(indexOf)]);
  const routed = ownership.approvals
    .filter(({ network }) => network.prefixLength >= range.prefixLength && cidrContains(range, network.address))
    .map(({ host, network }) => [network.address, network.address + cidrSize(network.prefixLength) - 1, indexOf(host)]);
  const permitted = ownership.permitted.map(({ start, end, host }) => [start, end - 1, indexOf(host)]);
  const clients = ownership.clients.map(({ start, end, host, network }) => [start, end - 1, indexOf(host), network]);
  const publicSources = ownership.publicSources && {
    ipv4: publicIpv4.ipv4Ranges().map(({ start, end }) => [start, end - 1]),
    gateways: ownership.publicSources.gateways.map(({ start, end, host }) => [start, end - 1, indexOf(host)]),
    exits: ownership.publicSources.exits,
    ports: ownership.publicSources.ports.map((row) => [
      row.container,
      row.publisher,
      protocolNumbers[row.protocol],
      row.first,
      row.last,
    ]),
  };
  return {
    kind: "ownership" as const,
    first: range.address,
    size: cidrSize(range.prefixLength),
    // The bytes before the IPv4 address in a container's IPv6 address and in its MAC.
    ipv6Prefix: toHex(ipv6Prefix),
    macPrefix: toHex(macPrefixOf(ipv6Prefix)),
    self,
    hosts: [...indexes.keys()],
    blocks,
    routed,
    behindRoutes: ownership.behindRoutes.map(({ start, end }) => [start, end - 1]),
    permitted,
    clients,
    ...(publicSources && { publicSources }),
  };
}
