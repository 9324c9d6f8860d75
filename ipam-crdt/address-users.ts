/**
 * Which hosts may send from each address and get its packets (decision 0065): the owner, each claimant of a disputed address, and
 * the hosts that borrow a floating address. A pure function of the ring; O(claims + floating addresses).
 */
import type { Cidr, Ipv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { areSameItems } from "../base/lists.ts";
import type { Genesis } from "./genesis.ts";
import type { HostTerms } from "./ipam-types.ts";
import type { Claim } from "./ownership.ts";
import { contains, firstEndingAfter, isWithinAny, joined, type Range, rangeOf, within, without } from "./range.ts";
import type { Usage } from "./record.ts";

export interface UsedBlock extends Range {
  /** The owners first. */
  readonly hosts: readonly PeerKey[];
}

export interface AddressUsers {
  readonly range: Cidr;
  readonly ipv6Prefix: Uint8Array;
  /** Sorted and apart. Addresses without an owner are missing. */
  readonly blocks: readonly UsedBlock[];
  /** The addresses that their owners reserved as floating ones, each with the hosts that borrow it. */
  readonly floating: ReadonlyMap<Ipv4, readonly PeerKey[]>;
}

/** The limit for all hosts together. It bounds the datapath's table. */
const floatingTotalMax = 65_536;

export function addressUsersOf(
  { cidr, ipv6Prefix }: Pick<Genesis, "cidr" | "ipv6Prefix">,
  claims: readonly Claim[],
  usages: ReadonlyMap<PeerKey, Usage>,
): AddressUsers {
  const floating = new Map<Ipv4, PeerKey[]>();
  const authors = [...usages]
    .filter(([, usage]) => usage.floating.length + usage.borrowed.length > 0)
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  // Equal shares, so that no author displaces another one's addresses.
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
 * Removes confined hosts from the addresses outside their networks. They may own such addresses from before they were confined, and
 * their records can borrow any floating address. `separate`: all networks of the mesh but the default one.
 */
export function withinTerms(
  blocks: readonly UsedBlock[],
  termsOf: (host: PeerKey) => HostTerms,
  separate: readonly { readonly subnet: Cidr }[],
): readonly UsedBlock[] {
  const others = joined(separate.map(({ subnet }) => rangeOf(subnet)));
  const usableBy = (host: PeerKey) => usableRanges(termsOf(host), others);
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

/** Sorted and apart; undefined: all. The grant of the default network has all addresses but `others`. */
function usableRanges({ networks }: HostTerms, others: readonly Range[]): readonly Range[] | undefined {
  if (networks === undefined) return undefined;
  return joined(networks.flatMap(({ subnet }) => without(rangeOf(subnet), subnet.prefixLength === 0 ? others : [])));
}

/** Cuts the floating addresses out of their claims, and joins neighbours with the same hosts. */
function blocksOf(claims: readonly Claim[], floating: AddressUsers["floating"]): readonly UsedBlock[] {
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
