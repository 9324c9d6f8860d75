/**
 * The window of the TCP fallback (decision 0091). Kernels and proxies would buffer seconds of the datapath's datagrams, and gossip
 * would wait behind them. So the window holds what the line carries in a round trip, and a short queue. Further datagrams are dropped.
 *
 * Receipts wait in the queue of the other direction. They carry the receiver's clock, so the window can allow for that queue.
 * Otherwise a download would stop an upload.
 */
import type { Millis } from "../../base/time.ts";

const windowBytes = { min: 16 << 10, initial: 64 << 10, max: 8 << 20 } as const;
/** Less than the smallest window, so a full window always awaits a receipt. */
const receiptEveryBytes = 4 << 10;
/** In one round trip. TCP's slow start inside the tunnel must not meet the window before the line is full. */
const growthMax = 2.4;
/** The shortest delays are forgotten after two periods, because routes change and clocks drift. */
const periodMsMin: Millis = 5_000;
const periodRoundTripsMin = 10;
/** A window of this share of what the line holds leaves no queue. */
const drainShare = 0.8;
/** After this time with less in flight than the smallest window, the line may be another one. */
const idleMs: Millis = 5_000;
/** A queue that ends sooner is a burst, a retransmission, or the pause of 200 ms in which BBR measures the round trip. */
const standingMsMin: Millis = 400;

/** Room beside a full window, by the length of a batch: for heartbeats, and less for pings, DNS and TCP's acknowledgements. */
function reserveFor(bytes: number): number {
  if (bytes <= 96) return 24 << 10;
  return bytes <= 512 ? 16 << 10 : 0;
}

/** Cubic inside the tunnel needs a queue of about half a round trip to keep the line full after a loss. */
const queueTargetFor = (roundTripMs: Millis): Millis => clamp(0.75 * roundTripMs, 50, 500);

const clamp = (value: number, min: number, max: number) => Math.min(max, Math.max(min, value));

/** Bytes since the connection began: all, and those that used the reserve. */
interface Totals {
  readonly bytes: number;
  readonly reserved: number;
}

/** The delays of a batch and its receipt. Each includes the clocks' difference, which cancels out in their sum. */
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
  /** While the queue is above its target: the largest window that a receipt has justified. */
  #excess: { readonly since: Millis; window: number } | undefined;
  #shrunkAt: Millis = Number.NEGATIVE_INFINITY;
  /** The line has not been full yet. */
  #isStarting = true;

  /**
   * Counts a batch as sent. Undefined: there is no room, and the caller drops it.
   * @param hasBacklog the kernel takes no more bytes at the moment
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

  /** The oldest awaited batch arrived, at `theirClock` of the receiver. False if no receipt is due. */
  receipt(now: Millis, theirClock: Millis): boolean {
    const batch = this.#awaited.shift();
    if (batch === undefined) return false;
    this.#arrived = batch.sent;
    const took = { out: theirClock - batch.at, back: now - theirClock };
    this.#period.delays = shortest(this.#period.delays, took);
    // An earlier batch shows the queue of the earlier window.
    if (batch.at >= this.#shrunkAt) this.#adapt(now, took, batch.inFlight);
    return true;
  }

  /** The line delivered `bytes` within this round trip. */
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
    // Empties a queue that stood for a whole period. Otherwise it would count as the line's own delay, and grow with each period.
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
