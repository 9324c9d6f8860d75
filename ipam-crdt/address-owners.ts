/**
 * Looks up which host owns an address. A container's names and labels are trusted only if they come from the host that
 * owns the container's address.
 */

import type { PeerKey } from "../base/host-id.ts";
import { parseAsIpv4 } from "../base/ipv6.ts";
import type { Genesis } from "./genesis.ts";
import { contains, firstEndingAfter, type Range } from "./range.ts";

/** Sorted, disjoint ranges with their owners. A range with more than one owner is disputed. */
type Claims = readonly (Range & { readonly owners: readonly PeerKey[] })[];

export class AddressOwners {
  readonly #genesis: Pick<Genesis, "range" | "ipv6Prefix">;
  readonly #claims: Claims;

  constructor(genesis: Pick<Genesis, "range" | "ipv6Prefix">, claims: Claims) {
    this.#genesis = genesis;
    this.#claims = claims;
  }

  /**
   * Whether `host` owns `address`, which is IPv4 or IPv6. Each claimant of a disputed address counts as an owner.
   * Returns undefined if the address is outside the mesh's range. Cost: O(log claims).
   */
  isOwner(host: PeerKey, address: string): boolean | undefined {
    const ipv4 = parseAsIpv4(this.#genesis.ipv6Prefix, address);
    if (ipv4 === undefined || !contains(this.#genesis.range, ipv4)) return undefined;
    const claim = this.#claims[firstEndingAfter(this.#claims, ipv4)];
    return claim !== undefined && claim.start <= ipv4 && claim.owners.includes(host);
  }
}
