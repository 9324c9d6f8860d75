/**
 * Keeps short ids, which name hosts in datagrams, unique among the hosts that may connect (README.md#short-ids).
 * A short id has 32 bits, so an attacker can search for a key that has the id of another host.
 */
import { keyBytes, type PeerKey, shortIdOf } from "../../base/host-id.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { hostIdOf } from "../../crypto/identity.ts";
import type { Terms } from "./terms.ts";

/** The part of `Membership` that decides between hosts with the same short id. */
interface Hosts {
  isAdmin(peer: PeerKey): boolean;
  isMember(peer: PeerKey): boolean;
  hasLeft(peer: PeerKey): boolean;
  standingOf(peer: PeerKey): { readonly terms: Terms; readonly proof: readonly { readonly version: number }[] };
}

export class ShortIds {
  readonly #crypto: Crypto;
  readonly #hosts: Hosts;
  /** The keys about which a membership record exists, by their short ids. */
  readonly #keys = new Map<number, readonly PeerKey[]>();
  /** The keys that share their short id with another key. It is nearly always empty, which spares lookups a hash. */
  readonly #contested = new Set<PeerKey>();

  constructor(crypto: Crypto, hosts: Hosts) {
    this.#crypto = crypto;
    this.#hosts = hosts;
  }

  /** Adds a key to the index, or removes it after its last record is gone. */
  update(peer: PeerKey, hasRecords: boolean): void {
    const shortId = this.#shortIdOf(peer);
    const before = this.#keys.get(shortId) ?? [];
    const after = before.filter((key) => key !== peer).concat(hasRecords ? [peer] : []);
    for (const key of before) this.#contested.delete(key);
    if (after.length > 1) for (const key of after) this.#contested.add(key);
    if (after.length > 0) this.#keys.set(shortId, after);
    else this.#keys.delete(shortId);
  }

  /** Whether an admin must refuse a new key, because a member or an ephemeral host that may return has its short id. */
  isTaken(peer: PeerKey): boolean {
    const holdsId = (key: PeerKey) => this.#hosts.isMember(key) || this.#hosts.hasLeft(key);
    return !holdsId(peer) && this.#rivalsOf(peer).some(holdsId);
  }

  /** Whether a member loses its short id to another member. Admins on two sides of a partition can admit such a pair. */
  isDisplaced(peer: PeerKey): boolean {
    if (!this.#contested.has(peer)) return false;
    return this.#rivalsOf(peer).some((rival) => this.#hosts.isMember(rival) && this.#precedes(rival, peer));
  }

  /** An admin wins, then an unconfined host, then the older admission. The key comes last, because a host chooses it. */
  #precedes(first: PeerKey, second: PeerKey): boolean {
    const admittedAt = (peer: PeerKey) => this.#hosts.standingOf(peer).proof.at(-1)?.version ?? 0;
    const order = this.#rankOf(first) - this.#rankOf(second) || admittedAt(first) - admittedAt(second);
    return order === 0 ? first < second : order < 0;
  }

  #rankOf(peer: PeerKey): number {
    if (this.#hosts.isAdmin(peer)) return 0;
    return this.#hosts.standingOf(peer).terms.networks === undefined ? 1 : 2;
  }

  #rivalsOf(peer: PeerKey): readonly PeerKey[] {
    return (this.#keys.get(this.#shortIdOf(peer)) ?? []).filter((key) => key !== peer);
  }

  #shortIdOf(peer: PeerKey): number {
    return shortIdOf(hostIdOf(this.#crypto, keyBytes(peer)));
  }
}
