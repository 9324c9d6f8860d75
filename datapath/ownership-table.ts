/**
 * The table by which the datapath process checks and forwards frames (native/ownership.h). It names hosts by their keys, so it
 * does not depend on the topology: a router that restarts has it at once. The process keeps it while no router runs. Pure.
 */
import { type Cidr, cidrContains, cidrSize, type Ipv4 } from "../base/address.ts";
import { toHex } from "../base/bytes.ts";
import { macPrefixOf } from "../base/derived-mac.ts";
import type { PeerKey } from "../base/host-id.ts";
import { getOrCreate } from "../base/maps.ts";

export interface AddressOwnership {
  readonly range: Cidr;
  readonly ipv6Prefix: Uint8Array;
  /** From the ring (`ipam-crdt/address-users.ts`): sorted and disjoint, their ends excluded. */
  readonly blocks: readonly { readonly start: Ipv4; readonly end: Ipv4; readonly hosts: readonly PeerKey[] }[];
  /** The networks for which an admin lets a host route. Only those within the range count here. */
  readonly approvals: readonly { readonly host: PeerKey; readonly network: Cidr }[];
  /** Confined hosts may use the addresses behind routes only where they are `permitted`. */
  readonly behindRoutes: readonly { readonly start: Ipv4; readonly end: Ipv4 }[];
  readonly permitted: readonly { readonly start: Ipv4; readonly end: Ipv4; readonly host: PeerKey }[];
  /** The sources of packets that a host may bring into the mesh's range, because it publishes ports (decision 0134). */
  readonly clients: AddressOwnership["permitted"];
}

export type OwnershipMessage = ReturnType<typeof ownershipMessage>;

/** The whole table. Each row has its first address and its last one, as numbers, and then indexes of `hosts`. O(blocks). */
export function ownershipMessage(self: string, ownership: AddressOwnership) {
  const { range, ipv6Prefix } = ownership;
  const indexes = new Map<string, number>();
  const indexOf = (host: PeerKey) => getOrCreate(indexes, host, () => indexes.size);
  const blocks = ownership.blocks.map(({ start, end, hosts }) => [start, end - 1, ...hosts.map(indexOf)]);
  const routed = ownership.approvals
    .filter(({ network }) => network.prefixLength >= range.prefixLength && cidrContains(range, network.address))
    .map(({ host, network }) => [network.address, network.address + cidrSize(network.prefixLength) - 1, indexOf(host)]);
  const permitted = ownership.permitted.map(({ start, end, host }) => [start, end - 1, indexOf(host)]);
  const clients = ownership.clients.map(({ start, end, host }) => [start, end - 1, indexOf(host)]);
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
  };
}
