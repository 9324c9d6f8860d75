/**
 * Chooses the direct paths that a host behind a NAT keeps without traffic. Hole punching needs a third host, so the paths must exist
 * before that host fails (decision 0123).
 *
 * The hosts form a circle in the order of their keys. Each takes the next one, the previous one and the opposite one, among those
 * without an ordinary connection to it. So both ends mostly choose the same paths, and these connect all hosts. When punching fails,
 * the search goes on in the same direction, and the failed peer is tried again at growing intervals.
 *
 * Pure; O(peers log peers) for a change of the overlay, O(1) otherwise.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { ControlPeer } from "./control-peer.ts";
import { hasOrdinaryLink } from "./reunion.ts";

/** Enough for a handshake and three hole punches. */
const attemptMs: Millis = 15_000;
const retryMsMin: Millis = 60_000;
const retryMsMax: Millis = 6 * 3_600_000;
/** In each direction. It limits the attempts of a host whose NAT permits no path. */
const searchedMax = 8;

interface Attempts {
  /** The start of the current attempt, or of the next one. */
  readonly at: Millis;
  readonly failures: number;
}

export class KeptPaths {
  #directions: readonly (readonly ControlPeer[])[] = [];
  /** Only for peers without a path. A peer that leaves the overlay and returns starts anew. */
  readonly #attempts = new WeakMap<ControlPeer, Attempts>();

  setPeers(self: PeerKey, peers: Iterable<ControlPeer>): void {
    const sorted = [...peers]
      .filter(({ peer }) => !hasOrdinaryLink(peer))
      .sort((a, b) => (a.peer.key < b.peer.key ? -1 : 1));
    const circle = [...sorted.filter(({ peer }) => peer.key > self), ...sorted.filter(({ peer }) => peer.key < self)];
    const opposite = circle.length >> 1;
    const directions = [circle, circle.toReversed(), [...circle.slice(opposite), ...circle.slice(0, opposite)]];
    this.#directions = directions.map((direction) => direction.slice(0, searchedMax));
  }

  /** The peers to which a path is kept or attempted now. Call it each second. */
  choose(now: Millis): ReadonlySet<ControlPeer> {
    const chosen = new Set<ControlPeer>();
    for (const direction of this.#directions) {
      for (const peer of direction) {
        if (chosen.has(peer)) continue;
        const { at, failures } = this.#update(now, peer);
        if (at <= now) chosen.add(peer);
        // A peer that has failed replaces its substitute only when it answers.
        if (failures === 0) break;
      }
    }
    return chosen;
  }

  #update(now: Millis, peer: ControlPeer): Attempts {
    if (peer.isReachedByUdp) this.#attempts.delete(peer);
    let { at, failures } = this.#attempts.get(peer) ?? { at: now, failures: 0 };
    if (now >= at + attemptMs) at = now + Math.min(retryMsMax, retryMsMin * 4 ** failures++);
    if (!peer.isReachedByUdp) this.#attempts.set(peer, { at, failures });
    return { at, failures };
  }
}
