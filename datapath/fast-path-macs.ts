/**
 * Records which containers' MACs are behind which peer, as the datapath process has learned them. The MACs behind peers
 * with an agreed fast path become forwarding entries in the kernel. Pure.
 *
 * Limits: `fastMacsPerPeerMax` for each peer and `fastMacsMax` in total. At either limit a peer's newest MAC replaces
 * its oldest one. So when the table is full, a peer that has no MAC in it yet gets no entry. Frames to a MAC without an
 * entry go through the sleeve, weave's UDP tunnel. Cost: O(1) for each MAC.
 */

/** The maximum number of MACs behind one peer. The datapath process has the same limit (mac_table.h). */
export const fastMacsPerPeerMax = 8_192;
/** The maximum number of MACs in total: half the size of the nftables map `macs` (kernel/fast-path-rules.ts). */
export const fastMacsMax = 32_768;

export interface MacChange {
  /** The short id of the peer that the MAC was behind before: 0 for this host, undefined if the MAC was unknown. */
  readonly before: number | undefined;
  /** Whether this MAC made the peer exceed a limit. It is true only once, until the peer's MACs are forgotten. */
  readonly metLimit: boolean;
}

export class FastPathMacs {
  /** The short id of each MAC's peer; 0 for this host's own MACs. */
  readonly #owners = new Map<string, number>();
  /** The MACs of each peer, without this host's own. Includes peers that the overlay does not list yet. */
  readonly #behind = new Map<number, Set<string>>();
  readonly #limited = new Set<number>();
  readonly #max: number;

  constructor(max: number = fastMacsMax) {
    this.#max = max;
  }

  /** Records that a MAC is behind the peer with `shortId` (0 for this host). Returns undefined if nothing changed. */
  seen(mac: string, shortId: number): MacChange | undefined {
    const before = this.#owners.get(mac);
    if (before === shortId) return undefined;
    if (shortId === 0 && before === undefined && this.#owners.size >= this.#max) return undefined;
    if (before !== undefined) this.#behind.get(before)?.delete(mac);
    this.#owners.set(mac, shortId);
    if (shortId === 0) return { before, metLimit: false };
    const macs = this.#behind.get(shortId) ?? new Set();
    this.#behind.set(shortId, macs.add(mac));
    if (macs.size <= fastMacsPerPeerMax && this.#owners.size <= this.#max) return { before, metLimit: false };
    const [oldest = mac] = macs;
    macs.delete(oldest);
    this.#owners.delete(oldest);
    const metLimit = !this.#limited.has(shortId);
    this.#limited.add(shortId);
    return { before, metLimit };
  }

  behind(shortId: number): ReadonlySet<string> {
    return this.#behind.get(shortId) ?? new Set();
  }

  forget(shortId: number): void {
    for (const mac of this.behind(shortId)) this.#owners.delete(mac);
    this.#behind.delete(shortId);
    this.#limited.delete(shortId);
  }

  /**
   * Forgets one of this host's own MACs, or all of them. They are recorded only to correct the kernel's entries from an
   * earlier router, which may still list such a MAC as remote.
   */
  forgetOurs(mac?: string): void {
    if (mac !== undefined) this.#owners.delete(mac);
    else for (const [known, shortId] of this.#owners) if (shortId === 0) this.#owners.delete(known);
  }

  forgetStrangers(isKnown: (shortId: number) => boolean): void {
    for (const shortId of this.#behind.keys()) if (!isKnown(shortId)) this.forget(shortId);
  }

  owners(): ReadonlyMap<string, number> {
    return this.#owners;
  }
}
