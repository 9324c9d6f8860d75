/**
 * One end of a reliable byte stream over datagrams that may be lost, repeated or reordered. Without I/O.
 *
 * It follows TCP: selective acknowledgements (RFC 2018), round trips from an echoed clock (RFC 7323), a retransmission
 * timer (RFC 6298), and a congestion window that a loss halves (RFC 5681). An idle stream sends nothing. The stream
 * never gives up: the control connection above it enforces the time limits and bounds `backlogBytes`. Each end buffers
 * at most `windowSegments` segments.
 */
import { joinBytes } from "../../base/bytes.ts";
import { minOf } from "../../base/lists.ts";
import { RoundTrip } from "../../base/round-trip.ts";
import { type Millis, never } from "../../base/time.ts";
import { type StreamSegment, segmentDataBytesMax } from "./segment.ts";

/** The maximum window in segments. It equals the number of bits in the bitmap of a selective acknowledgement. */
export const windowSegments = 64;
const congestionWindow = { first: 10, least: 2 };
/** A segment counts as lost once the peer has acknowledged one that was sent this many transmissions after it. */
const reorderingMax = 3;
/**
 * Retransmission timeouts. `backedOff` caps the exponential back-off. It is low, so that a segment is retried before a
 * few seconds of silence end the control connection.
 */
const timeoutMs = { first: 500, least: 200, backedOff: 1_000 };
/** The longest plausible round-trip sample. An echoed timestamp that seems older did not come from our clock. */
const roundTripMsMax: Millis = 60_000;

interface Unacknowledged {
  readonly data: Uint8Array;
  sentAt: Millis;
  /**
   * The position of this segment's latest transmission among all transmissions of the stream.
   * Undefined if the segment must be sent, for the first time or again.
   */
  transmission: number | undefined;
}

export class DatagramStream {
  readonly #unsent: Uint8Array[] = [];
  #unsentBytes = 0;
  /** The segments that the peer has not acknowledged, by segment number in ascending order. */
  readonly #unacknowledged = new Map<number, Unacknowledged>();
  #nextNumber = 0;
  #transmissions = 0;
  readonly #roundTrip = new RoundTrip();
  #isMeasured = false;
  #timeoutsInRow = 0;
  /** The congestion window, in segments. */
  #window = congestionWindow.first;
  #slowStartUntil = windowSegments;
  /** The transmission count when the window last shrank. Losses of earlier transmissions do not shrink it again. */
  #shrunkAt = 0;

  #expected = 0;
  /** Segments that arrived before the expected one. */
  readonly #early = new Map<number, Uint8Array>();
  #echo = 0;
  #owesAcknowledgement = false;

  /** The number of bytes that were written but not yet put into segments. */
  get backlogBytes(): number {
    return this.#unsentBytes;
  }

  /** Whether the peer has acknowledged every byte that was written. */
  get isDelivered(): boolean {
    return this.#unsentBytes === 0 && this.#unacknowledged.size === 0;
  }

  write(bytes: Uint8Array): void {
    this.#unsent.push(bytes);
    this.#unsentBytes += bytes.length;
  }

  /** Processes a segment, and returns the bytes of the peer's stream that are now in order. The result may be empty. */
  receive(now: Millis, segment: StreamSegment): Uint8Array {
    this.#takeAcknowledgement(now, segment);
    const { number, data, clock } = segment;
    if (data.length === 0) return data;
    this.#owesAcknowledgement = true;
    this.#echo = clock;
    if (number >= this.#expected && number < this.#expected + windowSegments) this.#early.set(number, data);
    const inOrder: Uint8Array[] = [];
    for (let next = this.#early.get(this.#expected); next; next = this.#early.get(this.#expected)) {
      inOrder.push(next);
      this.#early.delete(this.#expected++);
    }
    return joinBytes(inOrder);
  }

  /** The segments to send now. Call it after `write` and `receive`, and at `wakeAt`. */
  poll(now: Millis): readonly StreamSegment[] {
    if (this.wakeAt() <= now) this.#timedOut();
    const segments: StreamSegment[] = [];
    let room = Math.floor(this.#window) - this.#inFlight().length;
    this.#cutSegments(room);
    for (const [number, waiting] of this.#unacknowledged) {
      if (waiting.transmission !== undefined || room-- <= 0) continue;
      waiting.transmission = ++this.#transmissions;
      waiting.sentAt = now;
      segments.push(this.#segment(now, number, waiting.data));
    }
    if (segments.length === 0 && this.#owesAcknowledgement) segments.push(this.#segment(now, 0, new Uint8Array()));
    this.#owesAcknowledgement = false;
    return segments;
  }

  wakeAt(): Millis {
    const baseMs = this.#isMeasured ? timeoutMs.least + this.#roundTrip.timeoutMs : timeoutMs.first;
    const waitMs = Math.min(baseMs * 2 ** this.#timeoutsInRow, Math.max(baseMs, timeoutMs.backedOff));
    return minOf(
      this.#inFlight().map(({ sentAt }) => sentAt + waitMs),
      never,
    );
  }

  #inFlight(): readonly Unacknowledged[] {
    return [...this.#unacknowledged.values()].filter(({ transmission }) => transmission !== undefined);
  }

  /** Cuts up to `count` new segments from the unsent bytes, as far as they fit into the peer's receive window. */
  #cutSegments(count: number): void {
    const [oldest = this.#nextNumber] = this.#unacknowledged.keys();
    const end = Math.min(this.#nextNumber + count, oldest + windowSegments);
    while (this.#nextNumber < end && this.#unsentBytes > 0)
      this.#unacknowledged.set(this.#nextNumber++, { data: this.#takeUnsent(), sentAt: 0, transmission: undefined });
  }

  #takeUnsent(): Uint8Array {
    const data = new Uint8Array(Math.min(segmentDataBytesMax, this.#unsentBytes));
    for (let filled = 0; filled < data.length;) {
      const first = this.#unsent[0] as Uint8Array;
      const taken = first.subarray(0, data.length - filled);
      data.set(taken, filled);
      filled += taken.length;
      if (taken.length === first.length) this.#unsent.shift();
      else this.#unsent[0] = first.subarray(taken.length);
    }
    this.#unsentBytes -= data.length;
    return data;
  }

  #segment(now: Millis, number: number, data: Uint8Array): StreamSegment {
    let received = 0n;
    for (const early of this.#early.keys()) received |= 1n << BigInt(early - this.#expected);
    return { number, acknowledged: this.#expected, received, clock: now >>> 0, echo: this.#echo, data };
  }

  #takeAcknowledgement(now: Millis, { acknowledged, received, echo }: StreamSegment): void {
    const before = this.#unacknowledged.size;
    let newest = 0;
    for (const [number, { transmission = 0 }] of this.#unacknowledged) {
      if (number >= acknowledged && ((received >> BigInt(number - acknowledged)) & 1n) === 0n) continue;
      this.#unacknowledged.delete(number);
      newest = Math.max(newest, transmission);
      const growth = this.#window < this.#slowStartUntil ? 1 : 1 / this.#window;
      this.#window = Math.min(windowSegments, this.#window + growth);
    }
    if (this.#unacknowledged.size === before) return;
    this.#timeoutsInRow = 0;
    const sampleMs = (now - echo) >>> 0;
    if (sampleMs <= roundTripMsMax) {
      this.#roundTrip.sample(sampleMs);
      this.#isMeasured = true;
    }
    for (const sent of this.#inFlight()) if ((sent.transmission as number) + reorderingMax <= newest) this.#lost(sent);
  }

  #timedOut(): void {
    for (const sent of this.#inFlight()) this.#lost(sent);
    this.#window = congestionWindow.least;
    this.#timeoutsInRow++;
  }

  #lost(sent: Unacknowledged): void {
    if ((sent.transmission as number) > this.#shrunkAt) {
      this.#shrunkAt = this.#transmissions;
      this.#slowStartUntil = Math.max(congestionWindow.least, this.#window / 2);
      this.#window = this.#slowStartUntil;
    }
    sent.transmission = undefined;
  }
}
