/**
 * Exceptions where the product promises nothing. A clone and its original own the same space until they meet and are fenced. If
 * they never meet, the original owns the addresses that the clone gave away until it receives the records. A host whose snapshot
 * was restored gets its lost records from a neighbour; without such a neighbour (none answered, or one that knows was out of
 * reach) its old space is not safe. An admin takes the addresses of an ejected host without asking other hosts, so it also takes those that
 * the host gave away without its knowledge. The ranges concerned are excused, and nothing else.
 */
import type { Ipv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { contains, type Range } from "../../ipam-crdt/range.ts";
import type { Host } from "./host.ts";

export class Excuses {
  readonly #ranges: Range[] = [];
  readonly #identities = new Set<PeerKey>();
  readonly #watched = new Set<Host>();

  excuse(host: Host, ranges: readonly Range[]): void {
    this.#identities.add(host.identity.key);
    this.#ranges.push(...ranges);
  }

  /** Excuses a host as soon as it reports that no other host could confirm its store. */
  watch(host: Host): void {
    this.#watched.add(host);
  }

  isWatched(host: Host): boolean {
    return this.#watched.has(host);
  }

  covers(address: Ipv4): boolean {
    return this.#ranges.some((range) => contains(range, address));
  }

  /** Whether this identity may have written records that its own state did not know. */
  concerns(identity: PeerKey): boolean {
    return this.#identities.has(identity);
  }

  get some(): boolean {
    return this.#identities.size > 0;
  }
}
