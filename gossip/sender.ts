/**
 * Sends to each neighbour, with pacing and back-pressure. A single delta (a broadcast of changes) is sent at once.
 * While more deltas keep coming they are sent in paced batches (base/pacing.ts), so that a host that relays a hundred
 * deltas per second writes only a few times per second.
 *
 * There is no further queue here: the connection has a queue, and reports its size in bytes (the backlog). Above
 * `backlogBytesMax` the neighbour counts as slow: deltas for it are dropped, and their channels are marked dirty. When
 * the backlog has fallen to half of the limit, one exchange sends the neighbour all differences. Above
 * `backlogUnicastBytesMax` unicasts are dropped as well. So the memory for a neighbour is bounded by the size of the
 * states, not by the rate of changes, and a slow neighbour does not delay others. Cost: O(1) per message.
 */

import type { PeerKey } from "../base/host-id.ts";
import { event } from "../base/machine.ts";
import { Pacing } from "../base/pacing.ts";
import { type Millis, never } from "../base/time.ts";
import type { GossipLimits, GossipNeighbourStatus } from "./gossip-types.ts";
import type { GossipOutbox } from "./outbox.ts";
import { encodeExchange, type GossipExchange } from "./wire.ts";

/** The time between two writes of deltas. */
export const relayPacing = { leastMs: 10, mostMs: 200, mostPerPeerMs: 0.5 };
/** A batch of deltas is sent before it is due if it exceeds this size. */
const heldBytesMax = 262_144;

/** The token bucket for one neighbour's digests and summaries: its burst size, and its refill rate per second. */
export const queryBurst = 40;
export const queriesPerSecond = 20;

export class GossipNeighbour {
  readonly peer: PeerKey;
  backlogBytes = 0;
  slow = false;
  malformed = 0;
  heldBack = 0;
  /** The hash of all channels on which both peers last agreed, and when. Undefined after any sign of a difference. */
  agreement: { readonly hash: string; readonly at: Millis } | undefined;
  /** The channels of which the neighbour may lack data, so that they need an exchange. */
  readonly dirty = new Set<string>();
  /** The channels whose digests differed at the last comparison, and since when. */
  readonly differsSince = new Map<string, Millis>();
  #queries = queryBurst;
  #refilledAt: Millis = 0;

  constructor(peer: PeerKey, now: Millis) {
    this.peer = peer;
    this.#refilledAt = now;
  }

  /** Takes a token from the neighbour's bucket. Returns false if it is empty: the request must not be answered. */
  mayQuery(now: Millis): boolean {
    const refill = ((now - this.#refilledAt) / 1_000) * queriesPerSecond;
    this.#queries = Math.min(queryBurst, this.#queries + refill);
    this.#refilledAt = now;
    if (this.#queries < 1) return false;
    this.#queries--;
    return true;
  }

  status(): GossipNeighbourStatus {
    const { peer, backlogBytes, slow, malformed, heldBack } = this;
    return { peer, backlogBytes, slow, malformed, heldBack, differing: [...this.differsSince.keys()] };
  }
}

interface Delta {
  readonly to: PeerKey;
  readonly channel: string;
  /** The channel has a state, so an exchange can replace a delta that is dropped. */
  readonly hasState: boolean;
  readonly frame: Uint8Array;
}

export class GossipSender {
  readonly neighbours = new Map<PeerKey, GossipNeighbour>();
  readonly #pacing = new Pacing(relayPacing);
  /** The deltas that wait for the next batch. */
  #held: Delta[] = [];
  #heldBytes = 0;
  /** When the last batch was sent. Further deltas that arrive with this same timestamp are sent without delay. */
  #momentAt: Millis = never;
  readonly #outbox: GossipOutbox;
  readonly #limits: GossipLimits;

  constructor(outbox: GossipOutbox, limits: GossipLimits) {
    this.#outbox = outbox;
    this.#limits = limits;
  }

  /** When the waiting deltas are due. */
  wakeAt(): Millis {
    return this.#held.length > 0 ? this.#pacing.notBefore : never;
  }

  /** Sends the waiting deltas if they are due. `peers` is the number of peers that may send deltas, for the pacing. */
  wake(now: Millis, peers: number): void {
    if (this.#held.length > 0 && now >= this.#pacing.notBefore) this.#release(now, peers);
  }

  /** Sends a delta to a neighbour, at once or in the next batch. */
  sendDelta(now: Millis, peers: number, delta: Delta): void {
    this.#held.push(delta);
    this.#heldBytes += delta.frame.length;
    const isMoment = now === this.#momentAt || now >= this.#pacing.notBefore;
    if (isMoment || this.#heldBytes > heldBytesMax) this.#release(now, peers);
  }

  #release(now: Millis, peers: number): void {
    if (now !== this.#momentAt) this.#pacing.took(now, peers);
    this.#momentAt = now;
    const held = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    for (const delta of held) this.#sendNow(delta);
  }

  /** Sends a delta. If the neighbour is slow, drops the delta and marks its channel dirty instead. */
  #sendNow({ to, channel, hasState, frame }: Delta): void {
    const neighbour = this.neighbours.get(to);
    if (!neighbour) return;
    if (!neighbour.slow) {
      this.#outbox.push({ kind: "send", to, bytes: frame, isRepairable: hasState });
      return;
    }
    neighbour.heldBack++;
    if (hasState) neighbour.dirty.add(channel);
  }

  sendUnicast(neighbour: GossipNeighbour, frame: Uint8Array): void {
    const { peer, backlogBytes } = neighbour;
    if (backlogBytes <= this.#limits.backlogUnicastBytesMax) this.#send(neighbour, frame);
    else this.#outbox.report("unicastsDropped", "warn", "gossip-unicast-dropped", { peer, backlogBytes });
  }

  /** Sends a message of an anti-entropy exchange, whatever the backlog. The caller must check `neighbour.slow`. */
  sendExchange(neighbour: GossipNeighbour, exchange: GossipExchange): void {
    this.#send(neighbour, encodeExchange(exchange));
  }

  /** Records how many bytes are queued on the neighbour's connection. Returns true if it has stopped being slow. */
  backlog(neighbour: GossipNeighbour, bytes: number): boolean {
    const { peer } = neighbour;
    neighbour.backlogBytes = bytes;
    if (!neighbour.slow && bytes > this.#limits.backlogBytesMax) {
      neighbour.slow = true;
      this.#outbox.push(event("info", "gossip-neighbour-slow", { peer, backlogBytes: bytes }));
    } else if (neighbour.slow && bytes <= this.#limits.backlogBytesMax / 2) {
      neighbour.slow = false;
      this.#outbox.push(event("info", "gossip-neighbour-drained", { peer, heldBack: neighbour.heldBack }));
      return true;
    }
    return false;
  }

  #send(neighbour: GossipNeighbour, frame: Uint8Array): void {
    this.#outbox.push({ kind: "send", to: neighbour.peer, bytes: frame });
  }
}
