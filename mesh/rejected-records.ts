/**
 * Counts the topology records that were rejected, by sender and reason, for the status. A rejected record changes
 * nothing and ends no connection, so there is no other sign of a host that sends invalid records. At most `rowsMax`
 * rows are kept, and the oldest is evicted.
 */

import type { PeerKey } from "../base/host-id.ts";
import { setLatest } from "../base/maps.ts";

const rowsMax = 64;

export interface RejectedRecord {
  /** The neighbour that sent the record. Undefined for a broadcast, whose source is not authenticated. */
  readonly peer: PeerKey | undefined;
  readonly reason: string;
  readonly count: number;
}

export class RejectedRecords {
  /** The rows, keyed by sender and reason. The most recent row is last. */
  readonly #rows = new Map<string, RejectedRecord>();

  note(peer: PeerKey | undefined, reason: string): void {
    const key = `${peer} ${reason}`;
    const count = (this.#rows.get(key)?.count ?? 0) + 1;
    setLatest(this.#rows, key, { peer, reason, count }, rowsMax);
  }

  all(): readonly RejectedRecord[] {
    return [...this.#rows.values()];
  }
}
