/** Limits how many messages of each host are handled per second. */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";

const windowMs: Millis = 1_000;

export class MessageRates {
  /** The number of each host's messages since `#windowAt`. */
  readonly #heard = new Map<PeerKey, number>();
  #windowAt: Millis = Number.NEGATIVE_INFINITY;

  /** Counts a message of `host`, and returns whether the host is within its limit. */
  admits(now: Millis, host: PeerKey, perSecondMax: number): boolean {
    if (now >= this.#windowAt + windowMs) {
      this.#windowAt = now;
      this.#heard.clear();
    }
    const count = (this.#heard.get(host) ?? 0) + 1;
    this.#heard.set(host, count);
    return count <= perSecondMax;
  }
}
