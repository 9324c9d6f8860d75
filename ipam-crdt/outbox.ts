/**
 * Collects the outputs of one step. All writes to disk come first, as one `persist`, so that no answer or message can
 * overtake the state that it depends on. Records for other hosts are broadcast in batches.
 */

import type { PeerKey } from "../base/host-id.ts";
import { pushAll } from "../base/lists.ts";
import { type DurableWrite, type EventOutput, event } from "../base/machine.ts";
import type { Millis } from "../base/time.ts";
import { encodeRecords } from "../gossip/signed-record.ts";
import type { AddressOwners } from "./address-owners.ts";
import type { IpamOutput, IpamReply } from "./ipam-types.ts";
import type { RingRecord } from "./record.ts";
import type { Ring } from "./ring.ts";
import { encodeIpamMessage, encodeRingDelta, type KnownMessage } from "./wire.ts";

/** The number of records in one broadcast, which keeps it far below the size limit of a gossip payload. */
const recordsPerDelta = 256;

export class IpamOutbox {
  /** How long any host may take to answer a message, as of this step. It is added to timeouts. */
  roundTripMs: Millis = 0;
  #writes = new Map<string, DurableWrite>();
  #records = new Map<string, RingRecord>();
  #rest: IpamOutput[] = [];
  /** The owners of addresses at the end of the last step, to detect a change. */
  #addressOwners: AddressOwners | undefined;

  persist(key: string, value: Uint8Array | undefined, isCache = false): void {
    this.#writes.set(key, { key, value, ...(isCache && { isCache }) });
  }

  /** Queues records of this host for broadcast. Of several records with one key, only the last is sent. */
  publish(records: readonly RingRecord[]): void {
    for (const record of records) this.#records.set(record.key, record);
  }

  message(to: PeerKey, meshId: Uint8Array | undefined, message: KnownMessage): void {
    this.#rest.push({ kind: "unicast", to, payload: encodeIpamMessage(meshId, message) });
  }

  reply(request: number, reply: IpamReply): void {
    this.#rest.push({ kind: "reply", request, reply });
  }

  output(output: IpamOutput): void {
    this.#rest.push(output);
  }

  event(level: EventOutput["level"], name: string, facts: EventOutput["facts"] = {}): void {
    this.#rest.push(event(level, name, facts));
  }

  /** Returns and clears the outputs of the step, in the order in which they must be carried out. */
  flush(ring: Ring | undefined): readonly IpamOutput[] {
    const writes = [...this.#writes.values()];
    const outputs: IpamOutput[] = writes.length > 0 ? [{ kind: "persist", writes }] : [];
    if (ring && this.#records.size > 0) {
      const { meshId, bytes: genesis } = ring.genesis;
      const records = [...this.#records.values()];
      for (let at = 0; at < records.length; at += recordsPerDelta) {
        const payload = encodeRecords(records.slice(at, at + recordsPerDelta));
        outputs.push({ kind: "publish", payload: encodeRingDelta({ meshId, genesis, records: payload }) });
      }
    }
    if (ring?.addressOwners !== this.#addressOwners) outputs.push({ kind: "owners-changed" });
    this.#addressOwners = ring?.addressOwners;
    if (writes.length > 0) outputs.push({ kind: "ipam-changed" });
    pushAll(outputs, this.#rest);
    this.#writes = new Map();
    this.#records = new Map();
    this.#rest = [];
    return outputs;
  }
}
