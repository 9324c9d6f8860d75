/**
 * The budget of each neighbour (gossip/README.md#budgets). While a neighbour exceeds it, the router reads nothing from
 * that neighbour's connections. The budget belongs to the peer's key, so reconnecting does not refill it.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { RecentMap } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { Budgets, rates, signatureCost } from "../../gossip/budgets.ts";
import { peersMax } from "../topology.ts";
import type { Control } from "../wire.ts";

/** The cost of a read that completes no frame. A peer chooses the size of its TLS records, and each takes a step. */
export const partialReadCost = 128;
/** How long the status names a host after it was last delayed. */
const namedForMs: Millis = 60_000;
/** A pause lasts this much longer than necessary, so that a flood does not cause a wake-up for each frame. */
const pauseMarginMs: Millis = 20;
/** A peer's addresses are written to disk. */
const addressesCost = 262_144;

export class NeighbourBudgets {
  readonly #budgets = new Budgets<PeerKey>();
  readonly #delayed = new RecentMap<PeerKey, PeerKey>(peersMax, namedForMs);

  charge(now: Millis, peer: PeerKey, cost: number): void {
    if (cost > 0) this.#budgets.charge(now, peer, cost, rates.neighbour);
  }

  /** Returns when to read from the peer again, or undefined if it is within its budget. */
  pauseOf(now: Millis, peer: PeerKey): Millis | undefined {
    if (!this.#budgets.isExceeded(now, peer)) return undefined;
    this.noteDelayed(now, peer);
    return this.#budgets.exceededUntil(peer) + pauseMarginMs;
  }

  /** Notes that a host has exceeded this or any other budget. */
  noteDelayed(now: Millis, peer: PeerKey): void {
    this.#delayed.set(now, peer, peer);
  }

  delayedHosts(now: Millis): readonly PeerKey[] {
    return this.#delayed.values(now);
  }
}

/** Returns the cost of a control message of `bytes` bytes. */
export function costOfControl({ kind }: Control, bytes: number): number {
  // Gossip charges for its payload once it knows who must pay.
  if (kind === "gossip") return 512 + bytes / 16;
  // These accompany the containers' packets in the TCP fallback, whose throughput is not limited.
  if (kind === "datagrams" || kind === "receipt") return 4 * bytes;
  return (kind === "addresses" ? addressesCost : signatureCost) + 4 * bytes;
}
