/** Which host owns an address: names and labels of containers count only if they come from there. */
import { type Ipv4, parseIpv4 } from "../base/address.ts";
import { ipv6Groups } from "../base/ipv6.ts";
import type { PeerKey } from "../base/peer-name.ts";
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
    const ipv4 = this.#ipv4Of(address);
    if (ipv4 === undefined) return undefined;
    const claim = this.#claims[firstEndingAfter(this.#claims, ipv4)];
    return claim !== undefined && claim.start <= ipv4 && claim.owners.includes(host);
  }

  /** An IPv6 address of the mesh ends with the IPv4 address of the same container. */
  #ipv4Of(text: string): Ipv4 | undefined {
    const { range, ipv6Prefix } = this.#genesis;
    const ipv4 = parseIpv4(text);
    if (ipv4 !== undefined) return contains(range, ipv4) ? ipv4 : undefined;
    const groups = ipv6Groups(text) ?? [];
    const isOfMesh = ipv6Prefix.every(
      (byte, at) => (((groups[at >> 1] ?? 0) >> (at % 2 === 0 ? 8 : 0)) & 255) === byte,
    );
    const embedded = (groups[6] as number) * 65_536 + (groups[7] as number);
    return isOfMesh && groups.length === 8 && contains(range, embedded) ? embedded : undefined;
  }
}
