/**
 * Computes which hosts may send from each address and get its packets (decision 0065): the owner, each claimant of a
 * disputed address, and the hosts that borrow a floating address (one that can move between containers). A pure
 * function of the ring; O(claims + floating addresses).
 */
import type { Cidr, Ipv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { areSameItems } from "../base/lists.ts";
import { type SeparateNetworks, usableRanges } from "./address-rights.ts";
import type { Genesis } from "./genesis.ts";
import type { HostTerms } from "./ipam-types.ts";
import type { RangeClaim } from "./ownership.ts";
import { contains, firstEndingAfter, isWithinAny, type Range, within } from "./range.ts";
import type { Usage } from "./record.ts";

export interface UsedBlock extends Range {
  /** The hosts that may use these addresses: first the owners, then any borrowers of a floating address. */
  readonly hosts: readonly PeerKey[];
}

export interface AddressUsers {
  readonly range: Cidr;
  readonly ipv6Prefix: Uint8Array;
  /** The address ranges with their users, sorted and disjoint. Addresses without an owner are not listed. */
  readonly blocks: readonly UsedBlock[];
  /** The addresses that their owners reserved as floating ones, each with the hosts that borrow it. */
  readonly floating: ReadonlyMap<Ipv4, readonly PeerKey[]>;
}

/** The maximum number of floating addresses of all hosts together. It bounds the size of the datapath's table. */
const floatingTotalMax = 65_536;

export function addressUsersOf(
  { cidr, ipv6Prefix }: Pick<Genesis, "cidr" | "ipv6Prefix">,
  claims: readonly RangeClaim[],
  usages: ReadonlyMap<PeerKey, Usage>,
): AddressUsers {
  const floating = new Map<Ipv4, PeerKey[]>();
  const authors = [...usages]
    .filter(([, usage]) => usage.floating.length + usage.borrowed.length > 0)
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  // Each host that lists floating addresses gets an equal share of the limit, so that none can crowd out the others.
  const share = Math.floor(floatingTotalMax / authors.length);
  for (const [author, usage] of authors)
    for (const address of usage.floating.slice(0, share)) {
      const claim = claims[firstEndingAfter(claims, address)];
      if (claim !== undefined && contains(claim, address) && claim.owners.includes(author)) floating.set(address, []);
    }
  for (const [author, { borrowed }] of authors)
    for (const address of new Set(borrowed.slice(0, share))) floating.get(address)?.push(author);
  return { range: cidr, ipv6Prefix, blocks: blocksOf(claims, floating), floating };
}

/**
 * Removes each confined host from the blocks outside the networks that it is permitted to use. A confined host may own
 * such addresses from before it was confined, and it can declare that it borrows any floating address.
 * `separate` lists all networks of the mesh except the default network.
 */
export function withinTerms(
  blocks: readonly UsedBlock[],
  termsOf: (host: PeerKey) => HostTerms,
  separate: SeparateNetworks,
): readonly UsedBlock[] {
  const hostsInUse = new Set(blocks.flatMap(({ hosts }) => hosts));
  const usable = new Map(Array.from(hostsInUse, (host) => [host, usableRanges(termsOf(host), separate)]));
  const usableBy = (host: PeerKey) => usable.get(host);
  return blocks.flatMap((block) => {
    if (block.hosts.every((host) => usableBy(host) === undefined)) return block;
    const edges = block.hosts.flatMap((host) =>
      within(usableBy(host) ?? [], block).flatMap(({ start, end }) => [start, end]),
    );
    const cuts = [...new Set([block.start, ...edges, block.end])].toSorted((a, b) => a - b);
    return cuts.slice(1).flatMap((end, at) => {
      const start = cuts[at] as Ipv4;
      const hosts = block.hosts.filter((host) => isWithinAny(usableBy(host) ?? [block], start));
      return hosts.length === 0 ? [] : { start, end, hosts };
    });
  });
}

/** Cuts the floating addresses out of their claims, and merges adjacent blocks that have the same hosts. */
function blocksOf(claims: readonly RangeClaim[], floating: AddressUsers["floating"]): readonly UsedBlock[] {
  const blocks: UsedBlock[] = [];
  const append = (start: Ipv4, end: Ipv4, hosts: readonly PeerKey[]) => {
    const last = blocks.at(-1);
    if (last?.end === start && areSameItems(last.hosts, hosts)) blocks[blocks.length - 1] = { ...last, end };
    else if (start < end) blocks.push({ start, end, hosts });
  };
  const waiting = [...floating].toSorted(([a], [b]) => b - a);
  for (const { start, end, owners } of claims) {
    let from = start;
    for (let next = waiting.at(-1); next !== undefined && next[0] < end; next = waiting.at(-1)) {
      const [address, borrowers] = next;
      append(from, address, owners);
      append(address, address + 1, [...new Set([...owners, ...borrowers])]);
      from = address + 1;
      waiting.pop();
    }
    append(from, end, owners);
  }
  return blocks;
}
