/**
 * Which relay is taken, and how much one passes on: both driven in virtual time, the first against relays of which the
 * test knows how long the way behind them takes.
 */
import { describe, expect, it } from "vitest";
import { loadHooks } from "../../testing/hooks.ts";

interface Addon {
  setRelays(hops: readonly number[], isNew: boolean, seed: number): void;
  relayIs(hop: number, isUsable: boolean, load: number): void;
  relaysDue(now: number): number[];
  relayAnswered(hop: number, sent: number, now: number): void;
  chooseRelay(): [hop: number];
  limitRelayed(kbits: number, datagrams: readonly number[]): number[];
}

const tickMs = 100;
const addon = loadHooks() as Addon;

interface Relay {
  /** The whole round trip; undefined: no answer. */
  rttMs: number | undefined;
  isUsable?: boolean;
  load?: number;
  /** One of so many requests is lost. */
  lostOneOf?: number;
}

/** One peer with relays, by short id. */
class Ways {
  now = 100_000;
  readonly relays: Record<number, Relay>;
  /** Each relay that was taken, and when. */
  readonly taken: { readonly hop: number; readonly at: number }[] = [];
  readonly #answers: { readonly hop: number; readonly at: number; readonly rttMs: number }[] = [];
  readonly #seed: number;
  #asked = 0;

  /** The default seed draws the shortest wait for the first change. */
  constructor(relays: Record<number, Relay>, seed = 634_785_765) {
    this.relays = relays;
    this.#seed = seed;
    this.#tell(true);
  }

  get inUse(): number | undefined {
    return this.taken.at(-1)?.hop;
  }

  run(ms: number): this {
    this.#tell(false);
    for (const until = this.now + ms; this.now < until; this.now += tickMs) {
      for (const { hop, at, rttMs } of this.#answers.splice(0)) {
        if (at <= this.now) addon.relayAnswered(hop, at - rttMs, at);
        else this.#answers.push({ hop, at, rttMs });
      }
      for (const hop of addon.relaysDue(this.now)) {
        const { rttMs, lostOneOf = 0 } = this.relays[hop] as Relay;
        const isLost = lostOneOf > 0 && this.#asked++ % lostOneOf === 0;
        if (rttMs !== undefined && !isLost) this.#answers.push({ hop, at: this.now + rttMs, rttMs });
      }
      const [hop] = addon.chooseRelay();
      if (hop !== this.inUse) this.taken.push({ hop, at: this.now });
    }
    return this;
  }

  #tell(isNew: boolean): void {
    addon.setRelays(Object.keys(this.relays).map(Number), isNew, this.#seed);
    for (const [hop, { isUsable = true, load = 0 }] of Object.entries(this.relays))
      addon.relayIs(Number(hop), isUsable, load);
  }
}

describe("of several relays", () => {
  it("takes the one with the shortest way from end to end, not the first by name", () => {
    const ways = new Ways({ 2: { rttMs: 80 }, 3: { rttMs: 10 }, 4: { rttMs: 40 } }).run(5_000);
    expect(ways.taken.map(({ hop }) => hop)).toEqual([2, 3]);
  });

  it("counts in how loaded a relay is", () => {
    const ways = new Ways({ 2: { rttMs: 10, load: 230 }, 3: { rttMs: 20 } }).run(5_000);
    expect(ways.inUse).toBe(3);
  });

  it("stays with one that is hardly worse, and through a single late answer", () => {
    const ways = new Ways({ 2: { rttMs: 22 }, 3: { rttMs: 20 } }).run(10_000);
    (ways.relays[2] as Relay).rttMs = 90;
    ways.run(400);
    (ways.relays[2] as Relay).rttMs = 22;
    expect(ways.run(10_000).taken.map(({ hop }) => hop)).toEqual([2]);
  });

  it("takes a better one that appears", () => {
    const ways = new Ways({ 2: { rttMs: 80 } }).run(20_000);
    ways.relays[3] = { rttMs: 10 };
    expect(ways.run(14_000).inUse).toBe(3);
  });

  it("takes a better one when others of its kind have been there long enough for its load to show", () => {
    const waits = Array.from({ length: 40 }, (_, seed) => {
      const ways = new Ways({ 2: { rttMs: 80 } }, (seed + 1) * 50_000_000).run(20_000);
      ways.relays[3] = { rttMs: 10 };
      const appeared = ways.now;
      return (ways.run(14_000).taken.at(-1)?.at ?? 0) - appeared;
    });
    expect(waits.filter((ms) => ms < 5_000).length).toBeLessThan(20);
    expect(Math.max(...waits) - Math.min(...waits)).toBeGreaterThan(6_000);
  });

  it("prefers a clean way to a shorter one that loses, not to one that lost a single packet", () => {
    const ways = new Ways({ 2: { rttMs: 10 }, 3: { rttMs: 30 } }).run(20_000);
    (ways.relays[2] as Relay).rttMs = undefined;
    ways.run(400);
    (ways.relays[2] as Relay).rttMs = 10;
    expect(ways.run(60_000).taken.map(({ hop }) => hop)).toEqual([2]);
    (ways.relays[2] as Relay).lostOneOf = 10;
    expect(ways.run(60_000).inUse).toBe(3);
    expect(ways.run(600_000).inUse).toBe(3);
  });

  it("believes no answer to what it did not ask by that way", () => {
    const ways = new Ways({ 2: { rttMs: 80 }, 3: { rttMs: undefined } }).run(3_000);
    for (let i = 0; i < 200; i++) {
      addon.relayAnswered(3, ways.now - 1, ways.now);
      ways.run(100);
    }
    expect(ways.taken.map(({ hop }) => hop)).toEqual([2]);
  });

  it.each([
    { what: "the way behind it is cut", fate: { rttMs: undefined }, withinMs: 2_000 },
    { what: "it is gone itself", fate: { rttMs: undefined, isUsable: false }, withinMs: tickMs },
  ])("leaves the relay in use when $what, for the best that is known to work", ({ fate, withinMs }) => {
    const ways = new Ways({ 2: { rttMs: 10 }, 3: { rttMs: 80 }, 4: { rttMs: 40 } }).run(10_000);
    ways.relays[2] = fate;
    const cut = ways.now;
    ways.run(4_000);
    expect(ways.taken.map(({ hop }) => hop)).toEqual([2, 4]);
    expect((ways.taken.at(-1)?.at ?? 0) - cut).toBeLessThanOrEqual(withinMs);
  });

  it("changes ever more seldom between two that are each the worse one while used", () => {
    const ways = new Ways({ 2: { rttMs: 50 }, 3: { rttMs: 10 } });
    for (let second = 0; second < 1_200; second++) {
      for (const hop of [2, 3]) (ways.relays[hop] as Relay).rttMs = hop === ways.inUse ? 50 : 10;
      ways.run(1_000);
    }
    expect(ways.taken.length).toBeGreaterThan(3);
    expect(ways.taken.length).toBeLessThan(14);
  });

  it("comes back ever more seldom to one that fails again and again under load", () => {
    const ways = new Ways({ 2: { rttMs: 10 }, 3: { rttMs: 80 } });
    for (let second = 0; second < 1_200; second++) {
      (ways.relays[2] as Relay).rttMs = ways.inUse === 2 && second % 10 === 9 ? undefined : 10;
      ways.run(1_000);
      if ((ways.relays[2] as Relay).rttMs === undefined) ways.run(2_000);
    }
    expect(ways.taken.length).toBeLessThan(24);
  });

  it("keeps to the order of the routes for a peer that answers no such request", () => {
    const ways = new Ways({ 2: { rttMs: undefined }, 3: { rttMs: undefined } }).run(60_000);
    for (const hop of [4, 5]) {
      ways.relays[hop] = { rttMs: undefined };
      ways.run(10_000);
    }
    expect(ways.taken.map(({ hop }) => hop)).toEqual([2]);
  });
});

describe("what a relay passes on", () => {
  const kbits = 8_000; // a million bytes a second
  const seconds = 10;

  /** Bytes a second that pass of each source, which offers so many, in datagrams of 1,000 bytes. */
  function passed(offered: readonly number[]): number[] {
    const datagrams: { readonly source: number; readonly at: number }[] = [];
    for (const [source, rate] of offered.entries()) {
      const count = (rate * seconds) / 1_000;
      for (let i = 0; i < count; i++) datagrams.push({ source, at: 1_000 + Math.floor((i * seconds * 1_000) / count) });
    }
    datagrams.sort((a, b) => a.at - b.at);
    const admitted = addon.limitRelayed(
      kbits,
      datagrams.flatMap(({ source, at }) => [source, 1_000, at]),
    );
    const sums = offered.map(() => 0);
    for (const [i, { source }] of datagrams.entries()) {
      sums[source] = (sums[source] as number) + ((admitted[i] as number) * 1_000) / seconds;
    }
    return sums;
  }

  it("is all of what is below the limit, and the limit of what is above", () => {
    expect(passed([900_000])).toEqual([900_000]);
    const [sum = 0] = passed([5_000_000]);
    expect(sum).toBeGreaterThan(950_000);
    expect(sum).toBeLessThan(1_050_000);
  });

  it("is shared: who wants little gets it, and who wants much an equal part at least of the rest", () => {
    const [greedy = 0, eager = 0, modest = 0] = passed([20_000_000, 1_000_000, 100_000]);
    expect(modest).toBeGreaterThan(98_000);
    expect(eager).toBeGreaterThan(320_000);
    expect(greedy).toBeGreaterThan(320_000);
    expect(greedy + eager + modest).toBeLessThan(1_100_000);
  });

  it("treats only a few packets as heartbeats, and those use no other peer's share", () => {
    const heartbeatBytes = 60;
    const datagrams: [source: number, bytes: number, at: number][] = [];
    for (let at = 1_000; at < 11_000; at++) {
      datagrams.push([1, 1_000, at]);
      for (let i = 0; i < 20; i++) datagrams.push([2, heartbeatBytes, at]);
      // Others that only ask how the ways are.
      if (at % 100 === 0) for (let source = 3; source < 23; source++) datagrams.push([source, heartbeatBytes, at]);
    }
    const admitted = addon.limitRelayed(kbits, datagrams.flat());
    const bytesOf = (isOne: (source: number) => boolean) =>
      datagrams.reduce((sum, [source, bytes], i) => sum + (isOne(source) ? bytes * (admitted[i] as number) : 0), 0);
    expect(bytesOf((source) => source === 2)).toBeLessThan(6_000_000);
    expect(bytesOf((source) => source === 1)).toBeGreaterThan(4_500_000);
    expect(bytesOf((source) => source > 2)).toBe(20 * 100 * heartbeatBytes);
  });

  it("is nothing where nothing may be", () => {
    expect(addon.limitRelayed(0, [1, 100, 1_000, 1, 100, 2_000])).toEqual([0, 0]);
  });
});
