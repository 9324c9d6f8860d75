/**
 * This host's copies of the details of other hosts' containers. They are stored, so that the listings are complete as
 * soon as a router starts, even if the other hosts are offline.
 */
import { isDeepStrictEqual } from "node:util";
import type { PeerKey } from "../../base/host-id.ts";
import { type Input, Revision } from "../../base/input.ts";
import type { DurableWrite } from "../../base/machine.ts";
import { jsonBytesOf, type SharedDetails } from "../containers/shared-labels.ts";
import type { FeatureContext } from "../feature.ts";
import { readPage, writePage } from "./label-page.ts";

/**
 * The containers whose details this host needs: for each trusted host, the revision of each container by id. A revision
 * is undefined while the container's host does not offer the details.
 */
export type Wanted = ReadonlyMap<PeerKey, ReadonlyMap<string, number | undefined>>;

/** The size at which this host accepts no further container of one host. docs/reference/limits.md lists it too. */
export const bytesPerHostMax = 8 * 1_024 * 1_024;

const keyPrefix = "discovery/labels/";

export class LabelCopies {
  readonly #revision = new Revision();
  /** Advances when a copy has been added or replaced. */
  readonly revision: Input<number> = this.#revision;
  readonly #store: FeatureContext["store"];
  readonly #copies = new Map<PeerKey, Map<string, SharedDetails>>();
  /** The changes that the store lacks, by key. Undefined stands for a deletion. */
  readonly #unsaved = new Map<string, SharedDetails | undefined>();

  constructor(store: FeatureContext["store"]) {
    this.#store = store;
    for (const key of store.keys(keyPrefix)) {
      const host = key.slice(keyPrefix.length).split("/")[0] as PeerKey;
      const [details] = readPage(store.get(key));
      if (details === undefined) this.#unsaved.set(key, undefined);
      else this.#of(host).set(details.id, details);
    }
  }

  get(host: PeerKey, id: string): SharedDetails | undefined {
    return this.#copies.get(host)?.get(id);
  }

  /** Whether the host's copies have reached their limit. O(copies of the host). */
  isFull(host: PeerKey): boolean {
    return this.#bytesOf(host) >= bytesPerHostMax;
  }

  /** Takes the wanted containers from a page that `host` has sent. A host can speak only for its own containers. */
  accept(host: PeerKey, page: Uint8Array, wanted: Wanted): void {
    const ids = wanted.get(host);
    if (ids === undefined) return;
    const copies = this.#of(host);
    let bytes = this.#bytesOf(host);
    let hasChanged = false;
    for (const details of readPage(page)) {
      const before = copies.get(details.id);
      const growth = jsonBytesOf(details) - (before ? jsonBytesOf(before) : 0);
      if (!ids.has(details.id) || isDeepStrictEqual(before, details)) continue;
      if (growth > 0 && bytes >= bytesPerHostMax) continue;
      bytes += growth;
      copies.set(details.id, details);
      this.#unsaved.set(keyOf(host, details.id), details);
      hasChanged = true;
    }
    if (hasChanged) this.#revision.advance();
  }

  /** Deletes the copies that are not wanted, and stores all changes. @throws the errors of the store */
  keepOnly(wanted: Wanted): void {
    for (const [host, copies] of this.#copies) {
      for (const id of copies.keys()) {
        if (wanted.get(host)?.has(id)) continue;
        copies.delete(id);
        this.#unsaved.set(keyOf(host, id), undefined);
      }
      if (copies.size === 0) this.#copies.delete(host);
    }
    if (this.#unsaved.size === 0) return;
    // On a full disk a new copy may stay in memory, because its host can send it again. A deletion must not wait.
    const writeOf = ([key, details]: readonly [string, SharedDetails | undefined]): DurableWrite =>
      details === undefined ? { key, value: undefined } : { key, value: writePage([details]), mayWait: true };
    this.#store.write(Array.from(this.#unsaved, writeOf));
    this.#unsaved.clear();
  }

  #of(host: PeerKey): Map<string, SharedDetails> {
    return this.#copies.getOrInsertComputed(host, () => new Map());
  }

  #bytesOf(host: PeerKey): number {
    return [...(this.#copies.get(host)?.values() ?? [])].reduce((sum, details) => sum + jsonBytesOf(details), 0);
  }
}

function keyOf(host: PeerKey, id: string): string {
  return `${keyPrefix}${host}/${id}`;
}
