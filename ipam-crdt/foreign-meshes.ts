/**
 * Connected peers of another mesh. Two meshes refuse each other at the handshake, but a router without a ring may be connected
 * to both when it takes over the ring of one. Both meshes then continue, each with its own ring. The status lists these peers,
 * so that a person can decide, and no space is handed to them. A peer that goes, or sends our ring, is forgotten.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Genesis } from "./genesis.ts";
import type { ForeignPeer } from "./ipam-types.ts";

const foreignPeersMax = 256;

export class ForeignMeshes {
  readonly #met = new Map<PeerKey, Genesis>();

  /** True when that is news. */
  meet(key: PeerKey, genesis: Genesis): boolean {
    const isKnown = this.#met.has(key);
    if (!isKnown && this.#met.size >= foreignPeersMax) return false;
    this.#met.set(key, genesis);
    return !isKnown;
  }

  forget(key: PeerKey): void {
    this.#met.delete(key);
  }

  /** A peer that is gone may come back as a member of our mesh. */
  keepPresent(present: ReadonlySet<PeerKey>): void {
    for (const key of this.#met.keys()) if (!present.has(key)) this.#met.delete(key);
  }

  seen(): readonly ForeignPeer[] {
    return [...this.#met].map(([key, { meshId }]) => ({ key, meshId }));
  }

  /** The others. */
  without(present: ReadonlySet<PeerKey>): ReadonlySet<PeerKey> {
    if (this.#met.size === 0) return present;
    return new Set([...present].filter((key) => !this.#met.has(key)));
  }
}
