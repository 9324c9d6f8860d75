/**
 * Chooses the direct paths that a host behind a NAT keeps open even without traffic. Hole punching needs a third host
 * that both ends can reach. If that host fails, no new path can be opened, so some paths must exist beforehand
 * (docs/design/paths.md#reconnecting-without-a-server).
 *
 * The hosts form a circle in the order of their keys. Among the hosts to which it has no TCP control connection, each
 * host chooses the next, the previous and the opposite host. So both ends mostly choose the same paths, and these paths
 * connect all hosts. When hole punching fails, the search continues in the same direction, and the failed peer is tried
 * again at growing intervals. A peer with a low connection limit is left out, because it pays for each path.
 *
 * Pure; O(peers log peers) for a change of the overlay, O(1) otherwise.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { ControlPeer } from "./control-peer.ts";
import { hasOrdinaryLink } from "./reunion.ts";

/** The duration of one attempt to open a path. It is enough for a handshake and three rounds of hole punching. */
const attemptMs: Millis = 15_000;
const retryMsMin: Millis = 60_000;
const retryMsMax: Millis = 6 * 3_600_000;
/** The number of peers tried in each search direction. It limits the attempts of a host whose NAT permits no path. */
const searchedMax = 8;

interface Attempts {
  /** The time at which the current attempt began, or at which the next attempt begins. */
  readonly at: Millis;
  readonly failures: number;
}

export class KeptPaths {
  #directions: readonly (readonly ControlPeer[])[] = [];
  /** The attempts for each peer that has no direct path. A peer that leaves the overlay and returns starts anew. */
  readonly #attempts = new WeakMap<ControlPeer, Attempts>();

  setPeers(self: PeerKey, peers: Iterable<ControlPeer>): void {
    const sorted = [...peers]
      .filter(({ peer }) => !hasOrdinaryLink(peer) && !peer.isSelective)
      .sort((a, b) => (a.peer.key < b.peer.key ? -1 : 1));
    const circle = [...sorted.filter(({ peer }) => peer.key > self), ...sorted.filter(({ peer }) => peer.key < self)];
    const opposite = circle.length >> 1;
    const directions = [circle, circle.toReversed(), [...circle.slice(opposite), ...circle.slice(0, opposite)]];
    this.#directions = directions.map((direction) => direction.slice(0, searchedMax));
  }

  /** The peers to which a path is kept or attempted now. Call it with each report of counters. */
  choose(now: Millis): ReadonlySet<ControlPeer> {
    const chosen = new Set<ControlPeer>();
    for (const direction of this.#directions) {
      for (const peer of direction) {
        if (chosen.has(peer)) continue;
        const { at, failures } = this.#update(now, peer);
        if (at <= now) chosen.add(peer);
        // While a peer that failed before is retried, also keep the next peer in this direction as its substitute.
        if (failures === 0) break;
      }
    }
    return chosen;
  }

  #update(now: Millis, peer: ControlPeer): Attempts {
    if (peer.isReachedByUdp) this.#attempts.delete(peer);
    let { at, failures } = this.#attempts.get(peer) ?? { at: now, failures: 0 };
    if (now >= at + attemptMs) {
      at = now + Math.min(retryMsMax, retryMsMin * 4 ** failures);
      failures++;
    }
    if (!peer.isReachedByUdp) this.#attempts.set(peer, { at, failures });
    return { at, failures };
  }
}
