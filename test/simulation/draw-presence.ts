/**
 * Estimates when hosts are up from the faults drawn so far, to avoid drawing a fault that strikes a host that is down,
 * or that ends a host before another fault can strike. Delays beyond a fault's own duration (a router that returns
 * late) are ignored.
 */
import type { Millis } from "../../base/time.ts";
import type { BasicFault } from "./faults.ts";
import { syncedShare } from "./strike.ts";

interface Interval {
  readonly from: Millis;
  readonly to: Millis;
}

export class Presence {
  /** By host: when it is not up, and when some fault needs it to be. */
  readonly #down: Interval[][];
  readonly #needed: Interval[][];

  /** Faults stop at `healAt`. */
  constructor(launchesAt: readonly Millis[], healAt: Millis) {
    this.#down = launchesAt.map((at) => [
      { from: Number.NEGATIVE_INFINITY, to: at },
      { from: healAt, to: Number.POSITIVE_INFINITY },
    ]);
    this.#needed = launchesAt.map(() => []);
  }

  /** Whether the fault has an effect at `at`, and leaves the targets of other faults alone. */
  hasRoom(fault: BasicFault, at: Millis): boolean {
    const clash = (wanted: readonly Placed[], taken: readonly (readonly Interval[])[]) =>
      wanted.some(({ host, from, to }) => taken[host]?.some((other) => from <= other.to && other.from <= to));
    return !clash(needs(fault, at), this.#down) && !clash(downtimes(fault, at), this.#needed);
  }

  add(fault: BasicFault, at: Millis): void {
    for (const { host, from, to } of needs(fault, at)) this.#needed[host]?.push({ from, to });
    for (const { host, from, to } of downtimes(fault, at)) this.#down[host]?.push({ from, to });
  }
}

interface Placed extends Interval {
  readonly host: number;
}

/** The hosts that must be up for the fault to strike, and when. */
function needs(fault: BasicFault, at: Millis): readonly Placed[] {
  switch (fault.kind) {
    case "kill":
    case "kill-datapath":
    case "clock-skew":
    case "clock-step":
    case "suspend":
    case "slow-peer":
    case "clone":
    case "remove":
      return [{ host: fault.host, from: at, to: at }];
    case "torn-write":
    case "lost-sync":
      return [{ host: fault.host, from: at, to: at + syncedShare * fault.slowMs }];
    case "snapshot":
      return [
        { host: fault.host, from: at, to: at },
        { host: fault.host, from: at + fault.afterMs, to: at + fault.afterMs },
      ];
    case "delay":
    case "jitter":
    case "loss":
    case "reorder":
    case "duplicate":
    case "bandwidth":
    case "cut":
    case "one-way":
    case "partition":
    case "clog":
      return [];
  }
}

/** The hosts that the fault stops, from just after it begins. */
function downtimes(fault: BasicFault, at: Millis): readonly Placed[] {
  const down = (host: number, after: Millis, forMs: Millis): Placed => ({
    host,
    from: at + after + instant,
    to: at + after + forMs,
  });
  switch (fault.kind) {
    case "kill":
    case "suspend":
      return [down(fault.host, 0, fault.forMs)];
    case "torn-write":
    case "lost-sync":
      return [down(fault.host, syncedShare * fault.slowMs, fault.forMs)];
    case "snapshot":
      return [down(fault.host, fault.afterMs, fault.forMs)];
    case "remove":
      return [down(fault.host, 0, fault.afterMs)];
    case "delay":
    case "jitter":
    case "loss":
    case "reorder":
    case "duplicate":
    case "bandwidth":
    case "cut":
    case "one-way":
    case "partition":
    case "clog":
    case "kill-datapath":
    case "clock-skew":
    case "clock-step":
    case "slow-peer":
    case "clone":
      return [];
  }
}

/** Less than any two moments that are drawn lie apart. */
const instant: Millis = 1e-6;
