/**
 * The send window of the TCP fallback, which carries the datapath's datagrams inside a control connection
 * (docs/design/paths.md#what-may-carry-the-overlay). Without a window, kernels and proxies would buffer seconds of
 * datagrams, and gossip would wait behind them. So the window holds the bandwidth-delay product of the path plus a
 * short queue. Further datagrams are dropped.
 *
 * The receiver acknowledges batches with receipts, which wait in the queue of the opposite direction. A receipt carries
 * the receiver's clock, so the window can allow for that queue. Otherwise a download would stall an upload.
 */
import type { Millis } from "../../base/time.ts";

const windowBytes = { min: 16 << 10, initial: 64 << 10, max: 8 << 20 } as const;
/**
 * A receipt is requested after this many bytes. That is less than the minimum window, so whenever the window is full, a
 * receipt is due that will reopen it.
 */
const receiptEveryBytes = 4 << 10;
/**
 * The largest factor by which the window grows in one round trip.
 * The slow start of a TCP flow inside the tunnel must not hit the window before the path is saturated.
 */
const growthMax = 2.4;
/**
 * The minimum length of a period in which the lowest delays are measured. They serve as the delays of the path without
 * a queue, and expire after two periods, because routes change and clocks drift.
 */
const periodMsMin: Millis = 5_000;
const periodRoundTripsMin = 10;
/** To drain a standing queue, the window shrinks to this fraction of the bandwidth-delay product. */
const drainShare = 0.8;
/** After this long with less than the minimum window in flight, the window restarts: the path may have changed. */
const idleMs: Millis = 5_000;
/**
 * How long a queue must persist before the window shrinks. A shorter queue comes from a burst, a retransmission,
 * or the 200 ms pause in which BBR measures the round trip.
 */
const standingMsMin: Millis = 400;

/**
 * Returns how many bytes beyond a full window are available to a batch of this length. The smallest batches
 * (heartbeats) get the most room, and small ones (pings, DNS, TCP acknowledgements) get less.
 */
function reserveFor(bytes: number): number {
  if (bytes <= 96) return 24 << 10;
  return bytes <= 512 ? 16 << 10 : 0;
}

/**
 * Returns the queueing delay that the window aims for. A TCP flow inside the tunnel that uses Cubic needs a queue of
 * about half a round trip to keep the line full after a loss.
 */
const queueTargetFor = (roundTripMs: Millis): Millis => clamp(0.75 * roundTripMs, 50, 500);

const clamp = (value: number, min: number, max: number) => Math.min(max, Math.max(min, value));

/** Byte counts since the connection began: all bytes, and the bytes that were admitted beyond a full window. */
interface Totals {
  readonly bytes: number;
  readonly reserved: number;
}

/**
 * The one-way delays of a batch (`out`) and of its receipt (`back`). Each includes the offset between the two hosts'
 * clocks, which cancels out in their sum.
 */
type Delays = Readonly<Record<"out" | "back", Millis>>;

const unknown: Delays = { out: Number.POSITIVE_INFINITY, back: Number.POSITIVE_INFINITY };
const shortest = (a: Delays, b: Delays): Delays => ({ out: Math.min(a.out, b.out), back: Math.min(a.back, b.back) });
const roundTripOf = ({ out, back }: Delays): Millis => Math.max(1, out + back);

export class DatagramsInFlight {
  #window: number = windowBytes.initial;
  #sent: Totals = { bytes: 0, reserved: 0 };
  #arrived: Totals = this.#sent;
  /** The batches whose receipts are due, oldest first. */
  readonly #awaited: { readonly at: Millis; readonly sent: Totals; readonly inFlight: number }[] = [];
  #busyAt: Millis = Number.NEGATIVE_INFINITY;
  #period = { since: 0, delays: unknown, before: unknown };
  /** Set while the queueing delay is above its target: since when, and the largest window that a receipt justified. */
  #excess: { readonly since: Millis; window: number } | undefined;
  #shrunkAt: Millis = Number.NEGATIVE_INFINITY;
  /** True during slow start, that is until the path has been saturated for the first time. */
  #isStarting = true;

  /**
   * Counts a batch as sent. Returns undefined if the window has no room; the caller must then drop the batch.
   * @param hasBacklog whether the kernel's send buffer is full at the moment
   */
  admit(now: Millis, bytes: number, hasBacklog = false): { readonly wantsReceipt: boolean } | undefined {
    const inFlight = this.#sent.bytes - this.#arrived.bytes;
    if (inFlight >= windowBytes.min) this.#busyAt = now;
    else if (now - this.#busyAt > idleMs) this.#restart(now);
    const isFull = hasBacklog || inFlight >= this.#window;
    if (isFull && this.#sent.reserved - this.#arrived.reserved >= reserveFor(bytes)) return undefined;
    this.#sent = { bytes: this.#sent.bytes + bytes, reserved: this.#sent.reserved + (isFull ? bytes : 0) };
    const asked = this.#awaited.at(-1)?.sent ?? this.#arrived;
    const wantsReceipt = this.#sent.bytes - asked.bytes >= receiptEveryBytes;
    if (wantsReceipt) this.#awaited.push({ at: now, sent: this.#sent, inFlight: inFlight + bytes });
    return { wantsReceipt };
  }

  /**
   * Handles the receipt for the oldest awaited batch, which arrived at `theirClock` on the receiver's clock.
   * Returns false if no receipt was due.
   */
  receipt(now: Millis, theirClock: Millis): boolean {
    const batch = this.#awaited.shift();
    if (batch === undefined) return false;
    this.#arrived = batch.sent;
    const took = { out: theirClock - batch.at, back: now - theirClock };
    this.#period.delays = shortest(this.#period.delays, took);
    // A batch that was sent before the window last shrank measures the old window's queue, so it is ignored.
    if (batch.at >= this.#shrunkAt) this.#adapt(now, took, batch.inFlight);
    return true;
  }

  /**
   * Adjusts the congestion window to a measurement: the path delivered `bytes` within one round trip. `took` has the
   * delays that were measured in the two directions.
   */
  #adapt(now: Millis, took: Delays, bytes: number): void {
    const { since, delays, before } = this.#period;
    const empty = shortest(delays, before);
    const roundTrip = roundTripOf(empty);
    const target = queueTargetFor(roundTrip);
    const allowed = roundTrip + target + Math.min(target, took.back - empty.back);
    const queue = took.out - empty.out;
    if (queue > target && bytes >= windowBytes.initial) this.#isStarting = false;
    const growth = Math.min(
      growthMax,
      ((this.#isStarting && queue < target / 4 ? 2 : 1) * allowed) / roundTripOf(took),
    );
    if (growth >= 1 || bytes < windowBytes.min) {
      this.#excess = undefined;
      this.#window = clamp(bytes * growth, this.#window, windowBytes.max);
    } else {
      this.#excess ??= { since: now, window: 0 };
      this.#excess.window = Math.max(this.#excess.window, bytes * growth);
      if (now - this.#excess.since >= standingMsMin + roundTrip) this.#shrink(now, this.#excess.window);
    }
    if (now - since < Math.max(periodMsMin, periodRoundTripsMin * roundTrip)) return;
    // Drain a queue that persisted for a whole period. Otherwise its delay would count as the base delay of the path,
    // and the queue would grow with each period.
    if (delays.out - empty.out > target / 8) this.#shrink(now, (drainShare * bytes * roundTrip) / roundTripOf(took));
    this.#period = { since: now, delays: unknown, before: delays };
  }

  #shrink(now: Millis, bytes: number): void {
    this.#window = clamp(bytes, windowBytes.min, this.#window);
    this.#shrunkAt = now;
    this.#isStarting = false;
    this.#excess = undefined;
  }

  #restart(now: Millis): void {
    this.#window = windowBytes.initial;
    this.#isStarting = true;
    this.#busyAt = now;
    this.#period = { since: now, delays: unknown, before: unknown };
    this.#excess = undefined;
  }
}
