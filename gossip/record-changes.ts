/** The net changes of one call to a record set. A record that is added and removed in the same call is not listed. */

import type { PeerKey } from "../base/host-id.ts";
import type { DurableWrite } from "../base/machine.ts";
import type { Envelope } from "./signed-record.ts";

export interface RefusedRecord {
  readonly reason: string;
  /** The author that the record claims, whose signature may be unchecked. Undefined if the payload was malformed. */
  readonly author: PeerKey | undefined;
}

export class RecordChangeLog<R extends Pick<Envelope, "id" | "bytes">> {
  readonly refused: RefusedRecord[] = [];
  /** The number of refused records whose signature was wrong. */
  forged = 0;
  readonly #kind: string;
  readonly #added = new Map<string, R>();
  readonly #removed = new Map<string, R>();
  #progress = false;

  /** `kind` names the kind of the records. Their keys in the store begin with this name. */
  constructor(kind: string) {
    this.#kind = kind;
  }

  add(record: R): void {
    this.#progress = true;
    if (!this.#removed.delete(record.id)) this.#added.set(record.id, record);
  }

  remove(record: R): void {
    if (!this.#added.delete(record.id)) this.#removed.set(record.id, record);
  }

  /** Whether records were added since the last call. */
  takeProgress(): boolean {
    const progress = this.#progress;
    this.#progress = false;
    return progress;
  }

  finished(): {
    readonly added: readonly R[];
    readonly removed: readonly R[];
    readonly refused: readonly RefusedRecord[];
    readonly writes: readonly DurableWrite[];
  } {
    const added = [...this.#added.values()];
    const removed = [...this.#removed.values()];
    const writes = [
      ...removed.map(({ id }) => ({ key: `${this.#kind}/${id}`, value: undefined })),
      ...added.map(({ id, bytes }) => ({ key: `${this.#kind}/${id}`, value: bytes })),
    ];
    return { added, removed, refused: this.refused, writes };
  }
}
