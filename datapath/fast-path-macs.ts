/**
 * Which containers' MACs are behind which peer, as the datapath process learned them. Those of peers with an agreed
 * fast path become entries of the kernel. Pure.
 *
 * Limits: `fastMacsPerPeerMax` for each peer and `fastMacsMax` in total. At either limit a peer's newest MAC replaces
 * its oldest one. When the table is full, a peer without a MAC in it gets no entry. Frames to a MAC without an entry go
 * through the sleeve. Cost: O(1) for each MAC.
 */

/** The datapath process has the same limit (mac_table.h). */
export const fastMacsPerPeerMax = 8_192;
/** Half of the capacity of the kernel's map (datapath/kernel/fast-path-rules.ts). */
export const fastMacsMax = 32_768;

export interface MacChange {
  /** The short id of the peer that it was behind; 0: this host's; undefined: it was unknown. */
  readonly before: number | undefined;
  /** The peer reached a limit, for the first time since its MACs were forgotten. */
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

  /** Records where a MAC is. Undefined: no change. */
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

  /** Forgets one of this host's MACs, or all. They are needed only to correct entries of an earlier router. */
  forgetOurs(mac?: string): void {
    if (mac !== undefined) this.#owners.delete(mac);
    else for (const [each, shortId] of this.#owners) if (shortId === 0) this.#owners.delete(each);
  }

  forgetStrangers(isKnown: (shortId: number) => boolean): void {
    for (const shortId of this.#behind.keys()) if (!isKnown(shortId)) this.forget(shortId);
  }

  owners(): ReadonlyMap<string, number> {
    return this.#owners;
  }
}
