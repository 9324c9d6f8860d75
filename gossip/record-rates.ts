/**
 * Limits how fast one author can make this host verify and store records: a leaky bucket for each author. A record over the
 * limit is not refused. Anti-entropy brings it, or a newer one, again.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { Envelope } from "./signed-record.ts";

/** A host that starts 1,000 labelled containers shares the growing list each time, which takes half of this. */
const burstBytes = 134_217_728;
const bytesPerSecond = 131_072;
/** A small record still costs a signature check and a page of the disk. */
const recordBytesMin = 4_096;

export class RecordRates {
  /** Bytes in each bucket that is not empty. */
  readonly #levels = new Map<PeerKey, number>();

  isExceeded(author: PeerKey): boolean {
    return (this.#levels.get(author) ?? 0) >= burstBytes;
  }

  /** Count only new records with a valid signature: any member can forge or repeat records of another. */
  count({ author, bytes }: Envelope): void {
    this.#levels.set(author, (this.#levels.get(author) ?? 0) + Math.max(bytes.length, recordBytesMin));
  }

  /** `elapsedMs` is negative after the clock was set back. */
  drain(elapsedMs: Millis): void {
    const drained = (Math.max(0, elapsedMs) * bytesPerSecond) / 1_000;
    for (const [author, level] of this.#levels)
      if (level > drained) this.#levels.set(author, level - drained);
      else this.#levels.delete(author);
  }
}
