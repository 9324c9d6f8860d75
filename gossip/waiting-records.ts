/**
 * Holds records in memory whose authors may not write now: the permission may arrive later, or return. A record that
 * does not fit is dropped, and anti-entropy delivers it again. Their signatures may be unchecked.
 */
import type { Envelope } from "./signed-record.ts";

const recordsMax = 2_048;
const bytesMax = 8_388_608;

export class WaitingRecords<R extends Pick<Envelope, "id" | "bytes">> {
  readonly #records = new Map<string, R>();
  #bytes = 0;

  get size(): number {
    return this.#records.size;
  }

  /** Returns the waiting records in the order of their arrival. */
  values(): Iterable<R> {
    return this.#records.values();
  }

  get(id: string): R | undefined {
    return this.#records.get(id);
  }

  add(record: R): void {
    this.delete(record);
    this.#records.set(record.id, record);
    this.#bytes += record.bytes.length;
    for (const oldest of this.#records.values()) {
      if (this.#records.size <= recordsMax && this.#bytes <= bytesMax) return;
      this.delete(oldest);
    }
  }

  delete({ id, bytes }: R): void {
    if (this.#records.delete(id)) this.#bytes -= bytes.length;
  }
}
