/**
 * Indexes the stored topology records by peer key, and by the key prefixes that packed links use for peers. A link to a
 * peer without a record is unresolved: it counts only once that peer's record arrives and lists the link's owner too.
 * Since an unresolved link is never used, the index stores nothing for peers that may not exist. Cost: O(log peers) for
 * a record; while any link is unresolved, each new record also costs a check of its links.
 */

import type { PeerKey } from "../base/host-id.ts";
import { type LinkId, linkIdOf } from "./packed-links.ts";
import { lists, type PeerRecord, resolveLink } from "./peer-record.ts";

export class KeyIndex {
  readonly #records = new Map<PeerKey, PeerRecord>();
  readonly #keys = new Map<LinkId, PeerKey>();
  /** The number of links, over all records, that lead to peers whose keys are unknown. */
  #unresolved = 0;

  constructor(self: PeerKey) {
    this.#keys.set(linkIdOf(self), self);
  }

  get records(): ReadonlyMap<PeerKey, PeerRecord> {
    return this.#records;
  }

  readonly keyOfId = (id: LinkId): PeerKey | undefined => this.#keys.get(id);

  /** Stores a record. Returns the peers whose links to the record's owner were unresolved and are resolved now. */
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

  /**
   * Resolves other records' links to the owner of `record`, and returns the owners of those records.
   * `before` holds the peers that the previous version of the record listed, which need no second check.
   */
  #complete(record: PeerRecord, before: readonly PeerKey[]): readonly PeerKey[] {
    const completed: PeerKey[] = [];
    for (const peer of record.linked) {
      if (lists(before, peer)) continue;
      const linkedRecord = this.#records.get(peer);
      if (!linkedRecord || linkedRecord.unresolved === 0) continue;
      const whole = resolveLink(linkedRecord, record);
      if (whole === linkedRecord) continue;
      this.#unresolved--;
      this.#records.set(peer, whole);
      completed.push(peer);
    }
    return completed;
  }
}
