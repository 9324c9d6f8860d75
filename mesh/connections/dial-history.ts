/**
 * Which peer answered at each endpoint that we dialled, and which endpoints led back to this router. An address that
 * another peer reported may be ours as seen through a NAT, or may belong to a new machine by now; such an address is
 * not dialled again for the wrong peer.
 *
 * Bounds: the history keeps the latest `answeredMax` answers, and `ownMax` endpoints of our own. Those expire after
 * `ownMs`, because an attacker on the path could have made the endpoint look like ours.
 */

import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";

const ownMax = 64;
const ownMs = 600_000;
const answeredMax = 1_024;

export class DialHistory {
  /** For each endpoint that led back to this router, the time until which it counts as our own. */
  readonly #ownUntil = new Map<string, Millis>();
  /** For each endpoint, the peer that last answered there. The most recent entry is last. */
  readonly #answered = new Map<string, PeerKey>();

  answered(endpoint: Endpoint, peer: PeerKey): void {
    setLatest(this.#answered, formatEndpoint(endpoint), peer, answeredMax);
  }

  ledToUs(now: Millis, endpoint: Endpoint): void {
    if (this.#ownUntil.size < ownMax) this.#ownUntil.set(formatEndpoint(endpoint), now + ownMs);
  }

  get hasLedToUs(): boolean {
    return this.#ownUntil.size > 0;
  }

  isOurs(now: Millis, endpoint: string): boolean {
    const until = this.#ownUntil.get(endpoint);
    if (until !== undefined && until <= now) this.#ownUntil.delete(endpoint);
    return until !== undefined && until > now;
  }

  peerAt(endpoint: string): PeerKey | undefined {
    return this.#answered.get(endpoint);
  }
}
