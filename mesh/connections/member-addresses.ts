/**
 * The addresses at which members were last connected. An address counts only while its host is a member, so an ejected
 * host loses the privileges of its addresses. Each host has a few entries of its own, so it cannot displace those of
 * another host.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { setLatest } from "../../base/maps.ts";

const hostsMax = 4_096;
/** The number of addresses kept for each host. It covers two uplinks, each with both IP families. */
export const addressesPerHostMax = 4;

export class MemberAddresses {
  readonly #isMember: (peer: PeerKey) => boolean;
  /** The addresses of each host. In the map and in each list, the most recent entry is last. */
  readonly #addresses = new Map<PeerKey, readonly string[]>();

  constructor(isMember: (peer: PeerKey) => boolean) {
    this.#isMember = isMember;
  }

  add(peer: PeerKey, address: string): void {
    const earlier = (this.#addresses.get(peer) ?? []).filter((known) => known !== address);
    setLatest(this.#addresses, peer, [...earlier, address].slice(-addressesPerHostMax), hostsMax);
  }

  has(address: string): boolean {
    for (const [peer, addresses] of this.#addresses)
      if (addresses.includes(address) && this.#isMember(peer)) return true;
    return false;
  }
}
