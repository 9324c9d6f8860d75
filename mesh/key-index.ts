/**
 * The stored records: by key, and by the ids that packed links use for peers. A link to a peer without a record counts
 * only when that record arrives and lists the link's owner, too. No link is used before that, so this file stores
 * nothing for peers that may not exist. O(log peers) for a record; while a link is unresolved, each new record also
 * costs a check of its links.
 */

import type { PeerKey } from "../base/host-id.ts";
import { type LinkId, linkIdOf } from "./packed-links.ts";
import { lists, type PeerRecord, resolveLink } from "./peer-record.ts";

export class KeyIndex {
  readonly #records = new Map<PeerKey, PeerRecord>();
  readonly #keys = new Map<LinkId, PeerKey>();
  /** Links to unknown peers, of all records. */
  #unresolved = 0;

  constructor(self: PeerKey) {
    this.#keys.set(linkIdOf(self), self);
  }

  get records(): ReadonlyMap<PeerKey, PeerRecord> {
    return this.#records;
  }

  readonly keyOfId = (id: LinkId): PeerKey | undefined => this.#keys.get(id);

  /** Returns the peers whose links to this one, unknown until now, count from now on. */
  set(record: PeerRecord): readonly PeerKey[] {
    const { key } = record;
    const before = this.#records.get(key);
    if (!before && !this.#keys.has(linkIdOf(key))) this.#keys.set(linkIdOf(key), key);
    this.#unresolved += record.unresolved - (before?.unresolved ?? 0);
    this.#records.set(key, record);
    return this.#unresolved > 0 ? this.#complete(record, before?.linked ?? []) : [];
  }

  delete(key: PeerKey): void {
    const record = this.#records.get(key);
    if (!record) return;
    this.#unresolved -= record.unresolved;
    this.#records.delete(key);
    if (this.#keys.get(linkIdOf(key)) === key) this.#keys.delete(linkIdOf(key));
  }

  /** `before`: the peers that the previous version listed, which need no second check.  */
  #complete(record: PeerRecord, before: readonly PeerKey[]): readonly PeerKey[] {
    const completed: PeerKey[] = [];
    for (const peer of record.linked) {
      if (lists(before, peer)) continue;
      const other = this.#records.get(peer);
      if (!other || other.unresolved === 0) continue;
      const whole = resolveLink(other, record);
      if (whole === other) continue;
      this.#unresolved--;
      this.#records.set(peer, whole);
      completed.push(peer);
    }
    return completed;
  }
}
