/**
 * Collects the outputs of one step. All that must be durable leaves first, as one `persist`, so no answer or message can
 * overtake the state that it depends on. Records for other hosts leave together.
 */

import type { PeerKey } from "../base/host-id.ts";
import { type DurableWrite, type EventOutput, event } from "../base/machine.ts";
import type { Millis } from "../base/time.ts";
import { encodeRecords } from "../gossip/signed-record.ts";
import type { AddressOwners } from "./address-owners.ts";
import type { IpamOutput, IpamReply } from "./ipam-types.ts";
import type { RingRecord } from "./record.ts";
import type { Ring } from "./ring.ts";
import { encodeMessage, encodeRingDelta, type KnownMessage } from "./wire.ts";

/** A delta of so many is far below what gossip carries in one piece. */
const recordsPerDelta = 256;

export class Outbox {
  /** The time until a message to any host is answered, as of this step. Time limits add it. */
  roundTripMs: Millis = 0;
  #writes = new Map<string, Uint8Array | undefined>();
  #records = new Map<string, RingRecord>();
  #rest: IpamOutput[] = [];
  /** As of the last step. */
  #addressOwners: AddressOwners | undefined;

  persist(key: string, value: Uint8Array | undefined): void {
    this.#writes.set(key, value);
  }

  /** Sends records of ours to all hosts, the newest of each key. */
  publish(records: readonly RingRecord[]): void {
    for (const record of records) this.#records.set(record.key, record);
  }

  message(to: PeerKey, meshId: Uint8Array | undefined, message: KnownMessage): void {
    this.#rest.push({ kind: "unicast", to, payload: encodeMessage(meshId, message) });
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

  /** The outputs of the step, in the order in which they may leave. */
  flush(ring: Ring | undefined): readonly IpamOutput[] {
    const writes: DurableWrite[] = [...this.#writes].map(([key, value]) => ({ key, value }));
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
    outputs.push(...this.#rest);
    this.#writes = new Map();
    this.#records = new Map();
    this.#rest = [];
    return outputs;
  }
}
