/** Which host owns an address: names and labels of containers count only if they come from there. */

import type { PeerKey } from "../base/host-id.ts";
import { parseAsIpv4 } from "../base/ipv6.ts";
import type { Genesis } from "./genesis.ts";
import { contains, firstEndingAfter, type Range } from "./range.ts";

/** Sorted and apart. More than one owner: they dispute the addresses. */
type Claims = readonly (Range & { readonly owners: readonly PeerKey[] })[];

export class AddressOwners {
  readonly #genesis: Pick<Genesis, "range" | "ipv6Prefix">;
  readonly #claims: Claims;

  constructor(genesis: Pick<Genesis, "range" | "ipv6Prefix">, claims: Claims) {
    this.#genesis = genesis;
    this.#claims = claims;
  }

  /**
   * True also for each host that claims a disputed address; undefined: the address, IPv4 or IPv6, is not one of the mesh.
   * O(log claims).
   */
  isOwner(host: PeerKey, address: string): boolean | undefined {
    const ipv4 = parseAsIpv4(this.#genesis.ipv6Prefix, address);
    if (ipv4 === undefined || !contains(this.#genesis.range, ipv4)) return undefined;
    const claim = this.#claims[firstEndingAfter(this.#claims, ipv4)];
    return claim !== undefined && claim.start <= ipv4 && claim.owners.includes(host);
  }
}
