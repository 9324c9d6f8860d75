/**
 * Limits how fast one author can make this host verify and store records, with a leaky bucket for each author. A record
 * over the limit is only delayed: anti-entropy delivers that record, or a newer version, again.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { Envelope } from "./signed-record.ts";

/**
 * The bucket's size. A host that starts 1,000 labelled containers shares its whole growing list of containers after
 * each start, and that fills half of the bucket.
 */
const burstBytes = 134_217_728;
const bytesPerSecond = 131_072;
/** A small record counts as this size, because it still costs a signature check and a page on the disk. */
const recordBytesMin = 4_096;

export class RecordRates {
  /** The level of each author's bucket, in bytes. Empty buckets have no entry. */
  readonly #levels = new Map<PeerKey, number>();

  isExceeded(author: PeerKey): boolean {
    return (this.#levels.get(author) ?? 0) >= burstBytes;
  }

  /**
   * Adds a record to its author's bucket. Call this only for new records with a valid signature, because any member can
   * forge or replay the records of another member.
   */
  count({ author, bytes }: Envelope): void {
    this.#levels.set(author, (this.#levels.get(author) ?? 0) + Math.max(bytes.length, recordBytesMin));
  }

  /** Drains all buckets for the elapsed time. `elapsedMs` is negative after the clock was set back, and counts as 0. */
  drain(elapsedMs: Millis): void {
    const drained = (Math.max(0, elapsedMs) * bytesPerSecond) / 1_000;
    for (const [author, level] of this.#levels)
      if (level > drained) this.#levels.set(author, level - drained);
      else this.#levels.delete(author);
  }
}
