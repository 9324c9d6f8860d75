/** Distributions: where an observation falls, and which round trips are new ones. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { Histogram } from "../../base/histogram.ts";
import type { PeerCounters } from "../../datapath/process-messages.ts";
import { RoundTrips } from "./times.ts";

test("a distribution tells how many were at most each bound", () => {
  const values = fc.array(fc.integer({ min: 0, max: 20 }));
  fc.assert(
    fc.property(values, (observed) => {
      const histogram = new Histogram([1, 5, 10]);
      for (const value of observed) histogram.observe(value);
      const upTo = [1, 5, 10].map((bound) => [bound, observed.filter((value) => value <= bound).length]);
      const sum = observed.reduce((total, value) => total + value, 0);
      expect(histogram.read()).toEqual({ upTo, count: observed.length, sum });
    }),
  );
});

test("a round trip counts when a probe was answered since the last count, and a silent path adds none", () => {
  const trips = new RoundTrips();
  const tell = (probes: number, probesLost: number, fast?: PeerCounters["fast"]) => {
    const peer = { peer: 3, rttMicros: 2_000, probes, probesLost, ...(fast && { fast }) } as PeerCounters;
    trips.take({ kind: "counters", totals: {}, macs: 0, peers: [peer] });
  };
  const fast = { rttMicros: 80, probes: 9, probesLost: 0 } as NonNullable<PeerCounters["fast"]>;
  // Probes from before the first report are not counted.
  tell(5, 0, fast);
  tell(6, 0, { ...fast, probes: 10 });
  tell(6, 0);
  tell(7, 1);
  tell(8, 2);
  tell(9, 2);
  expect(trips.read().sleeve).toMatchObject({ count: 2, sum: 0.004 });
  expect(trips.read().fast).toMatchObject({ count: 1, sum: 0.00008 });
});
