/**
 * Builds the snapshot of address management that the API and `weave status ipam` show. Fields that cost O(ownership
 * records) or O(allocations) are computed lazily, because attaching a container needs only the range.
 */
import type { Cidr, Ipv4 } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import { usedByOwner } from "./allocator.ts";
import { duplicatesIn } from "./duplicates.ts";
import { type ExplanationParts, explainAddress, explainPeer } from "./explain.ts";
import type { IpamState, IpamStatus, RingPart } from "./ipam-types.ts";
import { isWithinAny, sizeOf } from "./range.ts";
import { usedIn } from "./record.ts";
import type { Replica } from "./replica.ts";

export interface StatusParts extends ExplanationParts {
  readonly state: IpamState;
  readonly isCautious: boolean;
  readonly takeoverAwaits: readonly PeerKey[];
  readonly present: ReadonlySet<PeerKey>;
  readonly idOf: (peer: PeerKey) => HostId;
  readonly pending: IpamStatus["pending"];
  /** The configured subnet for requests that name no subnet. Undefined means the whole range. */
  readonly defaultSubnet: Cidr | undefined;
  readonly foreignPeers: ReadonlyMap<PeerKey, Uint8Array>;
}

export function ipamStatusOf(parts: StatusParts): IpamStatus {
  const { state, replica, assigned, present, pending, defaultSubnet } = parts;
  const genesis = replica.ring?.genesis;
  const set = replica.ring?.records.status();
  return {
    state,
    isCautious: parts.isCautious,
    takeoverAwaits: parts.takeoverAwaits,
    range: genesis?.cidr,
    mode: genesis?.mode,
    defaultSubnet: genesis && (defaultSubnet ?? genesis.cidr),
    meshId: genesis?.meshId,
    ipv6Prefix: genesis?.ipv6Prefix,
    get owners() {
      return ownersOf(parts);
    },
    owned: replica.owned(),
    addressOwners: replica.ring?.addressOwners,
    ownerOf: (address) => ownerOf(replica, address),
    parts: () => ringParts(replica),
    usedAddresses: (by = "all") => usedAddresses(replica, by),
    separateNetworks: replica.separateNetworks,
    explainAddress: (address) => explainAddress(parts, address),
    explainPeer: (key) => explainPeer(parts, key),
    get allocations() {
      return assigned.allocations();
    },
    leases: assigned.leases,
    withheld: assigned.withheld,
    pending,
    foreignPeers: Array.from(parts.foreignPeers, ([key, meshId]) => ({ key, meshId })),
    quarantined: { count: set?.refused ?? 0, latest: replica.refused() },
    refused: set?.overLimit ?? 0,
    disputed: (replica.ownership?.disputes ?? []).map(({ start, end, owners }) => ({
      first: start,
      last: end - 1,
      claimants: owners,
    })),
    duplicates: () => duplicatesIn(replica.ring?.usages() ?? new Map(), present),
    tokens: replica.ownership?.claims.length ?? 0,
    records: set?.records ?? 0,
    merges: replica.merges,
    epoch: replica.ring?.epoch ?? 0,
  };
}

function usedAddresses({ ring, ownership, authority }: Replica, by: "all" | "unconfined"): readonly Ipv4[] {
  return [...(ring?.usages() ?? [])].flatMap(([host, { blocks }]) => {
    if (authority.termsOf(host).networks === undefined) return blocks.flatMap(usedIn);
    if (by === "unconfined") return [];
    const claims = ownership?.claims.filter(({ owners }) => owners.includes(host)) ?? [];
    return blocks.flatMap(usedIn).filter((address) => isWithinAny(claims, address));
  });
}

function ownerOf(replica: Replica, address: Ipv4): PeerKey | undefined {
  for (const [key, ranges] of replica.ownership?.owned ?? []) if (isWithinAny(ranges, address)) return key;
  return undefined;
}

function ownersOf({ replica, present, idOf }: StatusParts): IpamStatus["owners"] {
  const range = replica.ring?.genesis.range;
  if (!range) return [];
  const used = usedByOwner(replica, range);
  const total = sizeOf([range]);
  return [...(replica.ownership?.owned ?? [])].map(([key, ranges]) => ({
    key,
    id: idOf(key),
    addresses: sizeOf(ranges),
    used: used.get(key) ?? 0,
    percent: (100 * sizeOf(ranges)) / total,
    reachable: present.has(key),
  }));
}

/** Returns the parts of the whole range with their owners, ascending and without gaps. */
function ringParts({ ring }: Replica): readonly RingPart[] {
  if (ring === undefined) return [];
  const { owned, disputes } = ring.ownership;
  return [
    ...[...owned].flatMap(([owner, ranges]) => ranges.map((range) => ({ ...range, owner, isDisputed: false }))),
    ...disputes.map(({ start, end, owners }) => ({ start, end, owner: owners[0] as PeerKey, isDisputed: true })),
  ].toSorted((a, b) => a.start - b.start);
}
