/**
 * Keeps the addresses that one container has received in DNS responses, for as long as its programs may use them
 * (features/allowlists/README.md#addresses-from-dns-responses). The module is pure.
 *
 * Programs cache addresses beyond their TTL: the JVM for 30 seconds, and nginx until it restarts. So the addresses of a
 * name's latest response never expire. When a newer response replaces them, they stay valid for their TTL plus
 * `graceMs`, counted from that newer response.
 */
import { familyOf, type Ip, ipFamilies } from "../../base/ip.ts";
import { pushAll } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";

export interface Resolution {
  /** The name that the container queried, in lower case and without a dot at the end. */
  readonly name: string;
  readonly address: Ip;
}

/** The addresses in one response. */
export interface Resolved {
  readonly name: string;
  readonly addresses: readonly Ip[];
  readonly ttlSeconds: number;
}

/**
 * The maximum number of (name, address) pairs that are kept for one container. A name that resolves to 8 new addresses
 * every 5 seconds reaches the limit in 20 minutes.
 */
export const resolutionsMax = 2_048;
/**
 * How many pairs are evicted together at the limit. Removing addresses from the nftables rules takes longer than adding
 * them, so evicting in batches keeps most DNS responses from waiting for a removal.
 */
const evictedAtOnce = 64;
/** How long the addresses of a superseded response stay valid after their TTL. */
export const graceMs: Millis = 3_600_000;
const ttlSecondsMax = 86_400;
/** An address that the container has received within this time is very likely still in one of its DNS caches. */
const cachedMs: Millis = 60_000;

interface Latest {
  readonly resolutions: readonly Resolution[];
  readonly ttlSeconds: number;
  readonly respondedAt: Millis;
}

interface Former extends Pick<Latest, "ttlSeconds" | "respondedAt"> {
  readonly resolution: Resolution;
  readonly expiresAt: Millis;
}

const keyOf = ({ name, address }: Resolution) => `${name} ${address}`;

/** Whether a response had exactly these addresses, in this order. */
function hasAddresses({ resolutions }: Latest, addresses: readonly Ip[]): boolean {
  return resolutions.length === addresses.length && resolutions.every(({ address }, at) => address === addresses[at]);
}

export class Resolutions {
  /** The last time at which the size limit evicted an address that a program had probably still cached. */
  overflowedAt: Millis | undefined;
  /** Increases whenever a (name, address) pair is added or removed. Comparing it is cheaper than comparing `all()`. */
  revision = 0;
  /** The latest response for each name and IP family, ordered from the oldest response to the newest. */
  readonly #latest = new Map<string, Latest>();
  /** The (name, address) pairs of superseded responses, in the order in which they were superseded. */
  readonly #former = new Map<string, Former>();
  #latestCount = 0;
  #all: readonly Resolution[] | undefined = [];
  #names: ReadonlyMap<string, readonly string[]> | undefined;

  /** Returns all (name, address) pairs. The result consists of the same objects until a pair is added or removed. */
  all(): readonly Resolution[] {
    this.#all ??= this.#oldestFirst();
    return this.#all;
  }

  /** The names whose responses had this address, the latest first. */
  namesOf(address: string): readonly string[] {
    this.#names ??= new Map(
      Array.from(
        Map.groupBy(this.#oldestFirst().toReversed(), (resolution) => resolution.address),
        ([shared, resolutions]) => [shared, resolutions.map(({ name }) => name)],
      ),
    );
    return this.#names.get(address) ?? [];
  }

  /** Records a DNS response. Returns whether its addresses differ from those of the previous response for the name. */
  record(now: Millis, { name, addresses, ttlSeconds }: Resolved): boolean {
    let hasChanged = false;
    for (const family of ipFamilies) {
      const ofFamily = addresses.filter((address) => familyOf(address) === family);
      if (ofFamily.length > 0)
        hasChanged = this.#replace(now, `${name} ${family}`, { name, addresses: ofFamily, ttlSeconds }) || hasChanged;
    }
    const count = () => this.#latestCount + this.#former.size;
    if (count() > resolutionsMax) while (count() > resolutionsMax - evictedAtOnce) this.#evictOldest(now);
    this.#names = undefined;
    return hasChanged;
  }

  /**
   * Postpones the expiry and eviction of the superseded pairs that have one of these addresses, as if the pairs had
   * been received and superseded just now.
   */
  retain(now: Millis, addresses: ReadonlySet<string>): void {
    for (const [key, former] of [...this.#former].filter(([, { resolution }]) => addresses.has(resolution.address))) {
      this.#former.delete(key);
      this.#former.set(key, { ...former, respondedAt: now, expiresAt: Math.max(former.expiresAt, now + graceMs) });
    }
  }

  expire(now: Millis): void {
    for (const [key, { expiresAt }] of this.#former) {
      if (expiresAt > now) continue;
      this.#former.delete(key);
      this.#changed();
      this.#names = undefined;
    }
  }

  /** Returns a list of responses that rebuilds the current pairs when a new `Resolutions` object records them. */
  responses(): readonly Resolved[] {
    const former = Array.from(this.#former.values(), ({ resolution, ttlSeconds }) => ({
      resolutions: [resolution],
      ttlSeconds,
    }));
    return [...former, ...this.#latest.values()].map(({ resolutions, ttlSeconds }) => ({
      name: resolutions[0]?.name ?? "",
      addresses: resolutions.map(({ address }) => address),
      ttlSeconds,
    }));
  }

  #replace(now: Millis, nameAndFamily: string, { name, addresses, ttlSeconds }: Resolved): boolean {
    const before = this.#latest.get(nameAndFamily);
    // Most responses repeat the previous one.
    if (before !== undefined && hasAddresses(before, addresses)) {
      this.#setLatest(now, nameAndFamily, before.resolutions, ttlSeconds);
      return false;
    }
    const superseded = new Map(before?.resolutions.map((resolution) => [keyOf(resolution), resolution]));
    let hasOthers = false;
    const resolutions = addresses.map((address) => {
      const key = keyOf({ name, address });
      const known = superseded.get(key) ?? this.#former.get(key)?.resolution;
      if (known === undefined) this.#changed();
      if (!superseded.delete(key)) hasOthers = true;
      this.#former.delete(key);
      return known ?? { name, address };
    });
    if (before !== undefined) {
      const expiresAt = now + 1_000 * before.ttlSeconds + graceMs;
      for (const [key, resolution] of superseded)
        this.#former.set(key, {
          resolution,
          expiresAt,
          ttlSeconds: before.ttlSeconds,
          respondedAt: before.respondedAt,
        });
    }
    this.#latestCount += resolutions.length - (before?.resolutions.length ?? 0);
    this.#setLatest(now, nameAndFamily, resolutions, ttlSeconds);
    return hasOthers || superseded.size > 0;
  }

  #setLatest(now: Millis, nameAndFamily: string, resolutions: readonly Resolution[], ttlSeconds: number): void {
    this.#latest.delete(nameAndFamily);
    this.#latest.set(nameAndFamily, { resolutions, ttlSeconds: Math.min(ttlSeconds, ttlSecondsMax), respondedAt: now });
  }

  /**
   * Evicts the oldest entry. Superseded addresses go first, so that a name with rotating addresses does not push out
   * other names. The exception is a superseded address that was received recently: the client may not have connected to
   * it yet, so older names are evicted before it.
   */
  #evictOldest(now: Millis): void {
    const [former] = this.#former.values();
    const [latest] = this.#latest.values();
    const isFormerDue =
      former !== undefined && former.respondedAt <= Math.max(now - cachedMs, latest?.respondedAt ?? now);
    const source = isFormerDue ? this.#former : this.#latest;
    const [key, oldest] = source.entries().next().value as [string, Former | Latest];
    source.delete(key);
    if ("resolutions" in oldest) this.#latestCount -= oldest.resolutions.length;
    if (now - oldest.respondedAt < cachedMs) this.overflowedAt = now;
    this.#changed();
  }

  #changed(): void {
    this.#all = undefined;
    this.revision++;
  }

  #oldestFirst(): readonly Resolution[] {
    const all: Resolution[] = [];
    for (const { resolution } of this.#former.values()) all.push(resolution);
    for (const { resolutions } of this.#latest.values()) pushAll(all, resolutions);
    return all;
  }
}
