/** Histograms of address allocations and round trips. Gossip measures its own lag. */

import { type Distribution, Histogram } from "../../base/histogram.ts";
import { histogram, type Metric } from "../../base/metric.ts";
import type { Millis } from "../../base/time.ts";
import type { FromProcess, PeerCounters } from "../../datapath/process-messages.ts";
import type { GossipStatus } from "../../gossip/gossip-types.ts";

/** Distributions since the router started, in seconds. */
export interface TimesRead {
  readonly roundTrips: RoundTripsRead;
  /** By channel. */
  readonly gossipLag: Readonly<Record<string, Distribution>>;
  readonly allocations: Distribution;
}

/** Seconds: from one disk sync to a wait for other hosts. */
const allocationBounds = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

export class Times {
  readonly #allocations = new Histogram(allocationBounds);
  readonly #roundTrips = new RoundTrips();

  allocated(ms: Millis): void {
    this.#allocations.observe(ms / 1_000);
  }

  /** Takes the counters of the datapath process. */
  take(message: FromProcess): void {
    this.#roundTrips.take(message);
  }

  read({ channels }: GossipStatus): TimesRead {
    return {
      allocations: this.#allocations.read(),
      roundTrips: this.#roundTrips.read(),
      gossipLag: Object.fromEntries(
        channels.flatMap(({ channel, lag }) => (lag === undefined ? [] : [[channel, lag]])),
      ),
    };
  }
}

/** Histograms have no label for the peer, so that there are few series. */
export const timeMetrics: readonly Metric<{ readonly times: TimesRead }>[] = [
  histogram(
    "path_rtt_seconds",
    "Round-trip times of the direct path (sleeve) and the fast path (fast). At most one sample per peer and second.",
    ["path"],
    ({ times: { roundTrips } }) => [
      [roundTrips.sleeve, { path: "sleeve" }],
      [roundTrips.fast, { path: "fast" }],
    ],
  ),
  histogram(
    "gossip_lag_seconds",
    "Time from noticing that a neighbour's records differ from this host's until they are equal again.",
    ["channel"],
    ({ times: { gossipLag } }) => Object.entries(gossipLag).map(([channel, lag]) => [lag, { channel }]),
  ),
  histogram(
    "ipam_allocation_seconds",
    "Time to allocate an address and store it on disk, including waits for other hosts.",
    [],
    ({ times: { allocations } }) => [[allocations]],
  ),
];

/** Seconds: from hosts on one switch to the far side of the world. */
const bounds = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1];

type Probes = Pick<PeerCounters, "rttMicros" | "probes" | "probesLost">;

/** In seconds, by kind of path. */
export type RoundTripsRead = Readonly<Record<"sleeve" | "fast", Distribution>>;

export class RoundTrips {
  readonly #sleeve = new ProbedPaths();
  readonly #fast = new ProbedPaths();

  take(message: FromProcess): void {
    if (message.kind !== "counters") return;
    this.#sleeve.take(message.peers.map((counters) => [counters.peer, counters]));
    this.#fast.take(message.peers.flatMap(({ peer, fast }) => (fast === undefined ? [] : [[peer, fast]])));
  }

  read(): RoundTripsRead {
    return { sleeve: this.#sleeve.times.read(), fast: this.#fast.times.read() };
  }
}

class ProbedPaths {
  readonly times = new Histogram(bounds);
  /** Probes that were answered, by peer, at the process's last report. */
  #answered: ReadonlyMap<number, number> = new Map();

  take(paths: readonly (readonly [peer: number, probes: Probes])[]): void {
    const answered = new Map<number, number>();
    for (const [peer, { rttMicros, probes = 0, probesLost = 0 }] of paths) {
      const count = probes - probesLost;
      answered.set(peer, count);
      if (rttMicros >= 0 && count > (this.#answered.get(peer) ?? count)) this.times.observe(rttMicros / 1e6);
    }
    this.#answered = answered;
  }
}
