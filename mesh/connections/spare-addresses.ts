/**
 * Spare addresses are addresses that this host's user did not give: those that other members share, the source
 * addresses of their beacons (broadcasts on the LAN), and this host's own former addresses
 * (features/host-addresses/README.md#shared-addresses). They are dialled like targets, but only when a host's other
 * addresses fail, and most of their failures are not reported.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { SpareAddress } from "../mesh-types.ts";
import { type DialDestination, destination } from "./destination.ts";

/** The most spare addresses tried at once. It leaves most dials and resolver threads to the user's own targets. */
const attemptsMax = 2;
const checkEveryMs = 2_000;

/** All addresses are checked at the same times, so that the router wakes up once for them. */
const nextCheckAt = (now: Millis) => (Math.floor(now / checkEveryMs) + 1) * checkEveryMs;

export class SpareAddresses {
  #rows = new Map<string, SpareAddress & { readonly at: DialDestination }>();

  get destinations(): readonly DialDestination[] {
    return Array.from(this.#rows.values(), ({ at }) => at);
  }

  get(target: string): DialDestination | undefined {
    return this.#rows.get(target)?.at;
  }

  replace(now: Millis, addresses: readonly SpareAddress[], isConnected: (peer: PeerKey) => boolean): void {
    const rowOf = ({ target, peer }: SpareAddress) => {
      const known = this.#rows.get(target);
      if (known && known.peer === peer) return known;
      const at = destination(now, target, peer, now + checkEveryMs);
      if (peer !== undefined && isConnected(peer)) at.state = "connected";
      return { target, peer, at };
    };
    this.#rows = new Map(addresses.map((address) => [address.target, rowOf(address)]));
  }

  /**
   * Returns the destinations to work on now, and postpones the others. Those that waited longest come first.
   * While this host has a neighbour, its own former addresses wait for `lostAllNeighbours`.
   */
  due(now: Millis, hasNeighbour: boolean, isNeeded: (address: SpareAddress) => boolean): readonly DialDestination[] {
    const rows = [...this.#rows.values()].sort((a, b) => a.at.lastEndAt - b.at.lastEndAt);
    let attempts = rows.filter(({ at }) => at.state === "dialing" || at.state === "resolving").length;
    return rows.flatMap(({ at, ...address }) => {
      if (at.state !== "waiting" || at.dueAt > now) return [at];
      if (isNeeded(address) && attempts++ < attemptsMax) return [at];
      at.dueAt = hasNeighbour && address.peer === undefined ? never : nextCheckAt(now);
      return [];
    });
  }

  lostAllNeighbours(now: Millis): void {
    for (const { at } of this.#rows.values()) if (at.dueAt === never) at.dueAt = nextCheckAt(now);
  }
}
