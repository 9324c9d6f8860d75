/**
 * A table of limited size that its owners share with max-min fairness: when it is full, the owner that uses the most
 * loses an entry. So an owner can use all free room, but cannot take any from an owner that has less. Pure.
 */

export interface QuotaClaim {
  readonly owner: string;
  /** The size of the entry, in the same unit as the table's capacity. */
  readonly size: number;
  /**
   * Whether the entry is evicted before the owner's other (major) entries. Among minor entries, as among major ones,
   * the entry that was set longest ago goes first.
   */
  readonly isMinor: boolean;
}

interface Share {
  size: number;
  /** The keys of the owner's minor and major entries, each in the order in which they were last set. */
  readonly minor: Set<string>;
  readonly major: Set<string>;
}

export class FairTable<Value> {
  readonly #capacity: number;
  readonly #entries = new Map<string, QuotaClaim & { readonly value: Value }>();
  readonly #shares = new Map<string, Share>();
  #size = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** The sum of the entries' sizes. */
  get size(): number {
    return this.#size;
  }

  get(key: string): Value | undefined {
    return this.#entries.get(key)?.value;
  }

  /** Returns all entries, in the order in which they were last set. */
  entries(): readonly (readonly [key: string, value: Value])[] {
    return Array.from(this.#entries, ([key, { value }]) => [key, value]);
  }

  /**
   * Sets an entry, and returns the values evicted to make room, which may include the new value. O(owners) per
   * eviction.
   */
  set(key: string, value: Value, claim: QuotaClaim): readonly Value[] {
    this.delete(key);
    const share = this.#shares.getOrInsertComputed(claim.owner, () => ({
      size: 0,
      minor: new Set<string>(),
      major: new Set<string>(),
    }));
    (claim.isMinor ? share.minor : share.major).add(key);
    share.size += claim.size;
    this.#size += claim.size;
    this.#entries.set(key, { ...claim, value });
    const removed: Value[] = [];
    while (this.#size > this.#capacity) removed.push(this.#evict(share));
    return removed;
  }

  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    const share = this.#shares.get(entry.owner) as Share;
    (entry.isMinor ? share.minor : share.major).delete(key);
    share.size -= entry.size;
    if (share.minor.size + share.major.size === 0) this.#shares.delete(entry.owner);
    this.#size -= entry.size;
    this.#entries.delete(key);
  }

  /**
   * Evicts one entry of the owner that uses the most room. In a tie it chooses `growing`, the owner that has just added
   * an entry.
   */
  #evict(growing: Share): Value {
    let largest = growing;
    for (const share of this.#shares.values()) if (share.size > largest.size) largest = share;
    const key = (largest.minor.size > 0 ? largest.minor : largest.major).values().next().value as string;
    const value = this.get(key) as Value;
    this.delete(key);
    return value;
  }
}
