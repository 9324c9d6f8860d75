/**
 * MACs that two hosts claim in turn (RFC 7432 section 15.1), for status and log. The packet thread limits their moves
 * (native/mac_table.h) and reports them once a minute; three minutes without a report end an entry. At most
 * `flappingMax` entries; the oldest is dropped.
 */

import type { PeerKey } from "../base/host-id.ts";
import { setLatest } from "../base/maps.ts";
import type { Millis } from "../base/time.ts";

export const flappingMax = 32;
const quietAfterMs = 180_000;

export interface FlappingMac {
  readonly mac: string;
  /** Undefined: this host, or one that has left the mesh. */
  readonly between: readonly [PeerKey | undefined, PeerKey | undefined];
}

export class FlappingMacs {
  readonly #told = new Map<string, { readonly mac: FlappingMac; readonly at: Millis }>();

  /** True when it is news. */
  heard(now: Millis, mac: FlappingMac): boolean {
    this.#forget(now);
    const isNews = !this.#told.has(mac.mac);
    setLatest(this.#told, mac.mac, { mac, at: now }, flappingMax);
    return isNews;
  }

  at(now: Millis): readonly FlappingMac[] {
    this.#forget(now);
    return [...this.#told.values()].map(({ mac }) => mac);
  }

  #forget(now: Millis): void {
    for (const [mac, { at }] of this.#told) if (now - at > quietAfterMs) this.#told.delete(mac);
  }
}
