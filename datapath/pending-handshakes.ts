/**
 * Session inits that came before they could be answered: two hosts that meet know each other's addresses a moment before
 * the topology shows them. Answering them later saves the peer from repeating its init half a second later. Keeps the
 * latest one of each of the last few hosts.
 */

import type { PeerKey } from "../base/host-id.ts";
import { setLatest } from "../base/maps.ts";
import type { Millis } from "../base/time.ts";
import { decode } from "./wire.ts";

export interface PendingHandshake {
  readonly payload: Uint8Array;
  readonly at: Millis;
}

const pendingMax = 64;

export class PendingHandshakes {
  readonly #inits = new Map<PeerKey, PendingHandshake>();

  /** False when the payload is not an init. */
  keep(now: Millis, initiator: PeerKey, payload: Uint8Array): boolean {
    const message = decode(payload);
    if (!message.ok || message.value.kind !== "init") return false;
    setLatest(this.#inits, initiator, { payload, at: now }, pendingMax);
    return true;
  }

  take(initiator: PeerKey): PendingHandshake | undefined {
    const init = this.#inits.get(initiator);
    this.#inits.delete(initiator);
    return init;
  }
}
