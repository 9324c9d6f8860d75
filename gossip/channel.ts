/**
 * Gossip's data about one channel: its state (if it has one), its counters, and the digests that await an answer. The
 * module that owns the channel merges payloads. Gossip only reads the digest, and hashes it whenever the array changes.
 *
 * At most `asksMax` neighbours are asked for differences at a time, so that a new peer with a hundred neighbours is not
 * sent the whole state a hundred times. Once the first answers are merged, the other neighbours have nothing to send.
 */

import { toHex } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { ChannelState, GossipChannelStatus } from "./gossip-types.ts";

export const asksMax = 3;
/** A neighbour that has not answered a digest within this time no longer counts towards `asksMax`. */
export const askTimeoutMs: Millis = 2_000;

/** A channel with a replicated state, which anti-entropy reconciles. */
export interface StateChannel extends Channel {
  readonly state: ChannelState;
}

export class Channel {
  readonly name: string;
  readonly state: ChannelState | undefined;
  published = 0;
  broadcastsDelivered = 0;
  exchangesDelivered = 0;
  repeats = 0;
  /** When the last broadcast was delivered. */
  broadcastAt: Millis = Number.NEGATIVE_INFINITY;
  /** Whether any neighbour has answered one of this peer's digests, so that the initial transfer is over. */
  hasLearned = false;
  /** Whether the module that owns the channel has reported missing data that is not requested yet. */
  isLacking = false;
  /**
   * The state's hash before an exchange delivered data. Anti-entropy later compares it with the current hash, to see
   * whether the state changed. Undefined if no exchange has delivered data since the last comparison.
   */
  hashBeforeNews: string | undefined;
  readonly #crypto: Crypto;
  readonly #asked = new Map<PeerKey, Millis>();
  #hashed: { readonly digest: Uint8Array; readonly hash: string } | undefined;

  constructor(crypto: Crypto, name: string, state: ChannelState | undefined) {
    this.#crypto = crypto;
    this.name = name;
    this.state = state;
  }

  /** The hash of the state's current digest, or of an empty digest if the channel has no state. */
  hash(): string {
    const digest = this.state?.digest() ?? nothing;
    if (this.#hashed?.digest !== digest) this.#hashed = { digest, hash: digestHash(this.#crypto, digest) };
    return this.#hashed.hash;
  }

  /** Whether a digest may be sent to `peer` now. If so, `peer` counts towards `asksMax` until an answer or timeout. */
  mayAsk(now: Millis, peer: PeerKey): boolean {
    for (const [asked, until] of this.#asked) if (until <= now) this.#asked.delete(asked);
    if (this.#asked.size >= asksMax && !this.#asked.has(peer)) return false;
    this.#asked.set(peer, now + askTimeoutMs);
    return true;
  }

  answered(peer: PeerKey): void {
    this.#asked.delete(peer);
  }

  status(): GossipChannelStatus {
    const { published, broadcastsDelivered, exchangesDelivered, repeats } = this;
    const digestBytes = this.state?.digest().length ?? 0;
    return { channel: this.name, published, broadcastsDelivered, exchangesDelivered, repeats, digestBytes };
  }
}

const nothing = new Uint8Array(0);

/** Returns a digest's hash as 16 hex digits. It is short, so that neighbours that agree exchange only a few bytes. */
export function digestHash(crypto: Crypto, digest: Uint8Array): string {
  return toHex(crypto.sha256(digest).subarray(0, 8));
}
