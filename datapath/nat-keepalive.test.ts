/** How seldom idle paths are asked, against toy NATs that forget after some silence. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { seededRandom } from "../base/random.ts";
import { keepaliveSteps, NatKeepalive } from "./nat-keepalive.ts";
import type { PeerCounters } from "./process-messages.ts";

const port = 6783;

/** A host behind a NAT; the peers that it measures with, and the process that carries that out. */
class Host {
  readonly keepalive: NatKeepalive;
  readonly measured: { peer: number; silenceMs: number }[] = [];
  now = 0;
  natMs: number;
  observedAddress = port;
  /** They answer at once. */
  areHasty = false;
  peers: readonly Partial<PeerCounters>[] = [
    { peer: 1, isBehindNat: true },
    { peer: 2, isBehindNat: true },
  ];
  intervalMs = 0;
  #result: { at: number; peer: number; silenceMs: number } | undefined;

  constructor(natMs: number, seed = 1) {
    this.natMs = natMs;
    this.keepalive = new NatKeepalive(seededRandom(seed));
    this.#take(this.keepalive.begin(0));
  }

  /** Second by second; returns how many intervals there were in which the NAT forgot an idle pair. */
  run(seconds: number): void {
    for (const end = this.now + 1_000 * seconds; this.now < end;) {
      this.now += 1_000;
      if (this.#result && this.now >= this.#result.at) {
        const { peer, silenceMs } = this.#result;
        this.#result = undefined;
        const outcome = this.areHasty ? "unknown" : silenceMs < this.natMs ? "kept" : "lost";
        this.keepalive.measured(this.now, { kind: "nat-timeout", peer, silenceMs, outcome });
      }
      const observedAddress = { host: "192.0.2.1", port: this.observedAddress };
      const counters = this.peers.map((peer) => ({ path: "alive", observedAddress, ...peer }) as PeerCounters);
      this.#take(this.keepalive.counted(this.now, counters, () => true));
    }
  }

  #take(messages: ReturnType<NatKeepalive["counted"]>): void {
    for (const message of messages) {
      if (message.kind === "keep-alive") this.intervalMs = message.intervalMs;
      if (message.kind !== "measure-nat-timeout") continue;
      expect(this.#result, "one measurement at a time").toBeUndefined();
      this.measured.push({ peer: message.peer, silenceMs: message.silenceMs });
      this.#result = { ...message, at: this.now + message.silenceMs };
    }
  }
}

describe("the interval of idle paths", () => {
  it("is the longest step that the NAT outlasts, and never one that it does not", async () => {
    const anyNat = fc.integer({ min: 1_000, max: 200_000 });
    await fc.assert(
      fc.property(anyNat, fc.integer(), (natMs, seed) => {
        const host = new Host(natMs, seed);
        const best = keepaliveSteps.findLast((step, at) => at === 0 || step + 1_000 < natMs);
        for (let i = 0; i < 120; i++) {
          host.run(1);
          expect(host.intervalMs).toBeLessThanOrEqual(best as number);
        }
        expect(host.intervalMs).toBe(best);
        // Failed intervals are tried again, but seldom.
        const before = host.measured.length;
        host.run(3_600);
        expect(host.intervalMs).toBe(best);
        expect(host.measured.length - before).toBeLessThanOrEqual(12);
      }),
    );
  });

  it("follows a NAT that forgets sooner than before, and one that remembers longer", () => {
    const host = new Host(120_000);
    host.run(120);
    expect(host.intervalMs).toBe(30_000);
    host.natMs = 12_000;
    host.run(900);
    expect(host.intervalMs).toBe(10_000);
    host.natMs = 120_000;
    host.run(900);
    expect(host.intervalMs).toBe(30_000);
  });

  it("is the safe one again as soon as a peer sees us elsewhere", () => {
    const host = new Host(120_000);
    host.run(120);
    host.natMs = 1_000;
    host.observedAddress = port + 1;
    host.run(1);
    expect(host.intervalMs).toBe(keepaliveSteps[0]);
    host.run(600);
    expect(host.intervalMs).toBe(keepaliveSteps[0]);
  });

  it("is measured beyond the NAT, with any host there", () => {
    const host = new Host(120_000);
    host.peers = [
      { peer: 1 },
      { peer: 2, isBehindNat: true },
      { peer: 3 },
      { peer: 4, isBehindNat: true, path: "dead" },
    ];
    host.run(3_600);
    expect(new Set(host.measured.map(({ peer }) => peer))).toEqual(new Set([2]));
    host.peers = [{ peer: 1 }, { peer: 3 }];
    host.run(3_600);
    expect(new Set(host.measured.map(({ peer }) => peer))).toEqual(new Set([1, 2, 3]));
  });

  it("stays safe among peers that do not answer late", () => {
    const host = new Host(120_000);
    host.areHasty = true;
    host.run(600);
    expect(host.intervalMs).toBe(keepaliveSteps[0]);
    expect(host.measured.length).toBeGreaterThan(10);
  });
});
