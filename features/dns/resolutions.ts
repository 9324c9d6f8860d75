/**
 * The addresses that one container has got for DNS names, for as long as its programs may use them (decision 0174). Pure.
 *
 * Programs cache addresses beyond their TTL: the JVM for 30 seconds, and nginx until it restarts. So the addresses of a name's latest
 * response never expire. Those of earlier responses expire `graceMs` after their TTL, which is counted from the later response.
 */
import { familyOf, type Ip, ipFamilies } from "../../base/ip.ts";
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

/** Pairs of a name and an address. A name that gets 8 new addresses every 5 seconds fills it in 20 minutes. */
export const resolutionsMax = 2_048;
/** Removing addresses from the rules takes longer than adding them, so few responses must wait for it. */
const evictedAtOnce = 64;
export const graceMs: Millis = 3_600_000;
const ttlSecondsMax = 86_400;
/** An address that was in a response within this time is very likely still in a cache. */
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

export class Resolutions {
  /** When the limit last removed an address that a program has probably cached. */
  overflowedAt: Millis | undefined;
  /** Counts the pairs that have come or gone. It is cheaper to compare than `all`. */
  revision = 0;
  /** By name and IP family, the oldest response first. */
  readonly #latest = new Map<string, Latest>();
  /** By `keyOf`, in the order in which they were superseded. */
  readonly #former = new Map<string, Former>();
  #latestCount = 0;
  #all: readonly Resolution[] | undefined = [];
  #names: ReadonlyMap<string, readonly string[]> | undefined;

  /** The same array until a pair comes or goes. A pair stays the same object. */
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

  /** Returns whether the response differs from the name's previous one. */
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

  /** Treats the superseded pairs with these addresses as if they had been in a response and been superseded just now. */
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

  /** Responses that give a new object the same pairs when it records them. */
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
    this.#latest.delete(nameAndFamily);
    this.#latest.set(nameAndFamily, { resolutions, ttlSeconds: Math.min(ttlSeconds, ttlSecondsMax), respondedAt: now });
    return hasOthers || superseded.size > 0;
  }

  /**
   * Superseded addresses go first, so that a name that rotates its addresses does not push out the other names. A fresh one outlasts
   * older names, because its client may not have connected yet.
   */
  #evictOldest(now: Millis): void {
    const [[former], [latest]] = [this.#former.values(), this.#latest.values()];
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
    for (const { resolutions } of this.#latest.values()) all.push(...resolutions);
    return all;
  }
}
