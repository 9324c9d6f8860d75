/**
 * A channel as gossip keeps it: the owner's readable state, if it has one, its counters, and the questions that are
 * under way. The owner merges; gossip only reads the digest, and hashes it again when the owner returns another array.
 *
 * At most `asksMax` neighbours are asked at a time, so that a newcomer with a hundred neighbours is not sent the whole
 * state a hundred times: once the first answers are merged the others agree.
 */

import { toHex } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { ChannelState, GossipChannelStatus } from "./gossip-types.ts";

export const asksMax = 3;
/** A neighbour that has not answered a digest by then no longer counts as asked. */
export const askTimeoutMs: Millis = 2_000;

/** A channel whose state merges. */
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
  /** A neighbour has answered one of our digests, so the initial transfer is over. */
  hasLearned = false;
  /** Its owner lacks something that neighbours have. */
  isLacking = false;
  /** The hash before the first exchange since the last check for news. */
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

  /** Whether `peer` may be asked now; it then counts until it has answered, or the time-out. */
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

/** 16 hex digits, so that neighbours that agree exchange only a few bytes. */
export function digestHash(crypto: Crypto, digest: Uint8Array): string {
  return toHex(crypto.sha256(digest).subarray(0, 8));
}
