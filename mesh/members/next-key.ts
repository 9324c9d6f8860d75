/**
 * A recovery key to which this host is about to change, because the user replaces the key.
 *
 * The host collects the new key's records in memory, and changes to the key only after they have made it a member.
 * So connections stay up, and a wrong key changes nothing.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { type MemberRecords, settleMs } from "./member-records.ts";

const giveUpMs: Millis = 25_000;

export class NextKey {
  readonly mesh: MemberRecords;
  /** The ids of the `accept-key` requests that wait for the outcome. */
  readonly requests: number[] = [];
  /** When this host changes to the new key, or gives up if the key's records have not made it a member. */
  decidesAt: Millis;
  readonly #self: PeerKey;

  /** `mesh` is an empty set of records for the new recovery key. */
  constructor(now: Millis, mesh: MemberRecords, self: PeerKey) {
    this.mesh = mesh;
    this.#self = self;
    this.decidesAt = now + giveUpMs;
  }

  get admitsSelf(): boolean {
    return this.mesh.membership.isMember(this.#self);
  }

  merge(now: Millis, payload: Uint8Array): void {
    const admitted = this.admitsSelf;
    this.mesh.merge(now, payload);
    if (!admitted && this.admitsSelf) this.decidesAt = now + settleMs;
  }
}
