/**
 * Decides when one control connection is pinged, and when its silence means that it is dead (decision 0089).
 *
 * An idle connection carries only keepalives. A *check* is a ping with a time limit; any frame answers it. It is sent when this
 * host depends on the peer, or after a long silence. The limits grow with the measured round trip.
 */
import { RoundTrip } from "../../base/round-trip.ts";
import { type Millis, never } from "../../base/time.ts";

/** Below the idle limits of proxies and NATs. The end that was dialled waits longer, so that usually only one end pings. */
const keepaliveMs = { outbound: 25_000, inbound: 35_000 };
/** Each end measures the round trip and the peer's clock at least this often. */
const measureEveryMs: Millis = 120_000;
/** Leaves TCP time to repeat a lost keepalive many times. */
const idleCheckAfterMs: Millis = 45_000;
/** The least silence before a check. */
const freshMs: Millis = 2_000;
/** A check waits this long for an answer that would come anyway. */
const checkDelayMs: Millis = 250;
/** The time in which a message is answered, if it has an answer. */
const replyMs: Millis = 100;
const overdueAfterMs: Millis = 1_000;
const deadAfterMs: Millis = 6_000;
/** No shorter silence ends a connection, because a busy router may stall for seconds. */
const silenceMsMin: Millis = 8_000;
/** Keeps the time to notice a dead idle host below 90 s. */
const marginMsMax: Millis = 35_000;
/** Keepalives fall on multiples of this, so that a router with many neighbours wakes once for several. */
const beatSpacingMs: Millis = 500;

export class Heartbeat {
  /** The number of the last ping. */
  number = 0;
  roundTrip = new RoundTrip();
  heardAt: Millis = 0;
  readonly #keepaliveMs: Millis;
  /** The ping whose answer is the next sample. */
  #timed: { readonly number: number; readonly at: Millis } | undefined;
  #wasPonged = false;
  /** The next sample replaces the estimate: it rests on the handshake, which includes computation, or on one late answer. */
  #isProvisional = true;
  #measureAgainAt: Millis = never;
  #pingedAt: Millis = -never;
  #sentAt: Millis = 0;
  #acknowledgeAt: Millis = never;
  #checkAt: Millis = never;
  #overdueAt: Millis = never;
  /** Never, unless a check is unanswered. */
  #deadAt: Millis = never;

  constructor(outbound: boolean) {
    this.#keepaliveMs = outbound ? keepaliveMs.outbound : keepaliveMs.inbound;
  }

  /** To add to a time limit: enough for an answer after TCP has repeated a segment. */
  get marginMs(): Millis {
    return Math.min(marginMsMax, this.roundTrip.timeoutMs + 2 * this.roundTrip.expectedMs);
  }

  /** The answer to a check is late. */
  get isOverdue(): boolean {
    return this.#deadAt !== never && this.#overdueAt === never;
  }

  heard(now: Millis): void {
    this.heardAt = now;
    this.#checkAt = now + idleCheckAfterMs;
    this.#overdueAt = this.#deadAt = never;
  }

  /** The sender expects a sign of life, and its own ping may wait behind much more gossip. */
  gossipReceived(now: Millis): void {
    if (now - this.#sentAt >= freshMs) this.#acknowledgeAt = Math.min(this.#acknowledgeAt, now + replyMs);
  }

  /** A message that follows one of the peer at once is an answer, and needs none itself. */
  messageSent(now: Millis): void {
    this.answered(now);
    if (now - this.heardAt > replyMs) this.checkSoon(now);
  }

  /** We sent a frame that shows the peer that we run. */
  answered(now: Millis): void {
    this.#sentAt = now;
    this.#acknowledgeAt = never;
  }

  /** Plans a check. A frame from the peer cancels it. */
  checkSoon(now: Millis): void {
    if (this.#deadAt !== never) return;
    this.#checkAt = Math.min(this.#checkAt, Math.max(now + checkDelayMs, this.heardAt + freshMs));
  }

  /** Starts the time limit of a check, unless one runs. The caller sends the ping. */
  beginCheck(now: Millis): void {
    if (this.#deadAt !== never) return;
    this.#checkAt = never;
    this.#overdueAt = now + overdueAfterMs + this.roundTrip.timeoutMs;
    this.#deadAt = Math.max(now + deadAfterMs + this.marginMs, this.heardAt + silenceMsMin);
  }

  wakeAt(): Millis {
    return Math.min(this.#pingAt(), this.#checkAt, this.#overdueAt, this.#deadAt);
  }

  /** `overdue` comes once for a check. */
  wake(now: Millis): "ping" | "overdue" | "dead" | undefined {
    if (now >= this.#deadAt) return "dead";
    if (now >= this.#overdueAt) {
      this.#overdueAt = never;
      return "overdue";
    }
    if (now < this.#checkAt) return now >= this.#pingAt() ? "ping" : undefined;
    this.beginCheck(now);
    return "ping";
  }

  /** Our own wake-up was late by this much. */
  extend(byMs: Millis): void {
    this.#overdueAt += byMs;
    this.#deadAt += byMs;
    // The answer may have arrived at any time during the pause, so it shows neither the round trip nor the peer's clock.
    if (this.#timed !== undefined && this.#isProvisional) this.#measureAgainAt = this.#timed.at;
    this.#timed = undefined;
  }

  /** Returns the number of the ping that is sent now. */
  ping(now: Millis): number {
    this.number = (this.number + 1) >>> 0;
    this.#timed ??= { number: this.number, at: now };
    this.#pingedAt = now;
    this.#measureAgainAt = never;
    this.answered(now);
    return this.number;
  }

  /**
   * True if the answer gave a sample. A late answer may come from a slow link, or from an outage during which TCP held the ping.
   * The time limits must not stay long after an outage, so the round trip is measured again at once.
   */
  ponged(now: Millis, number: number): boolean {
    if (number !== this.#timed?.number) return false;
    const sampleMs = Math.max(0, now - this.#timed.at);
    if (this.#isProvisional) this.roundTrip = new RoundTrip();
    const isRepeat = this.#isProvisional && this.#wasPonged;
    const isLate = !isRepeat && sampleMs > overdueAfterMs + this.roundTrip.timeoutMs;
    if (isLate) this.#measureAgainAt = now;
    // The first sample is the whole estimate, where a later one counts for an eighth.
    this.#isProvisional = isLate && !this.#wasPonged;
    this.#wasPonged = true;
    this.roundTrip.sample(sampleMs);
    this.#timed = undefined;
    return true;
  }

  #pingAt(): Millis {
    const keepaliveAt = Math.max(this.heardAt, this.#pingedAt) + this.#keepaliveMs;
    const at = Math.min(keepaliveAt, this.#pingedAt + measureEveryMs);
    return Math.min(this.#acknowledgeAt, this.#measureAgainAt, Math.floor(at / beatSpacingMs) * beatSpacingMs);
  }
}
