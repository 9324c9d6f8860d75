/**
 * Decides when one control connection is pinged, and when its silence means that it is dead
 * (mesh/README.md#pings-and-roll-calls).
 *
 * An idle connection carries only keepalives. A *check* is a ping with a time limit; any frame answers it. It is sent
 * when this host depends on the peer, or after a long silence. The limits grow with the measured round trip.
 */
import { RoundTrip } from "../../base/round-trip.ts";
import { type Millis, never } from "../../base/time.ts";
import { stalledMs } from "../starvation.ts";

/**
 * The keepalive intervals, which are below the idle timeouts of proxies and NATs.
 * The end that was dialled waits longer, so that usually only one end pings.
 */
const keepaliveMs = { outbound: 25_000, inbound: 35_000 };
/** Each end measures the round trip and the peer's clock at least this often. */
const measureEveryMs: Millis = 120_000;
/** The silence after which an idle connection is checked. It lets TCP retransmit a lost keepalive many times. */
const idleCheckAfterMs: Millis = 45_000;
/** A peer that was heard within this time is not checked for liveness. */
const freshMs: Millis = 2_000;
/** A liveness check is delayed by this time, because a frame that is already on its way makes the check needless. */
const checkDelayMs: Millis = 250;
/** A message that has a response is expected to be answered within this time. */
const replyMs: Millis = 100;
/** Less gossip than this is not acknowledged. Even at 10 kbit/s, it delays a ping by only half of `deadAfterMs`. */
const acknowledgedFromBytes = 4_096;
const overdueAfterMs: Millis = 1_000;
const deadAfterMs: Millis = 6_000;
/** The shortest silence that can end a connection. It is long because a busy router may stall for seconds. */
const silenceMsMin: Millis = 8_000;
/** The cap on the round-trip margin of time limits. It keeps the time to notice a dead idle host below 90 s. */
const marginMsMax: Millis = 35_000;
/** Keepalive times are rounded to multiples of this, so that a router with many neighbours wakes once for several. */
const keepaliveSpacingMs: Millis = 500;

export class Heartbeat {
  /** The number of the last ping. */
  number = 0;
  roundTrip = new RoundTrip();
  heardAt: Millis = 0;
  readonly #keepaliveMs: Millis;
  /** The outstanding ping whose pong will give the next round-trip sample. */
  #timed: { readonly number: number; readonly at: Millis } | undefined;
  #wasPonged = false;
  /**
   * Whether the next sample replaces the round-trip estimate instead of being averaged in. That is so while the
   * estimate comes from the handshake, which includes computation, or from a single late pong.
   */
  #isProvisional = true;
  #measureAgainAt: Millis = never;
  #pingedAt: Millis = -never;
  #sentAt: Millis = 0;
  /** The bytes of gossip that have arrived since this end last sent a frame. */
  #unacknowledgedBytes = 0;
  #acknowledgeAt: Millis = never;
  #checkAt: Millis = never;
  #overdueAt: Millis = never;
  /** When the connection counts as dead. It is `never` unless a liveness check is unanswered. */
  #deadAt: Millis = never;

  constructor(outbound: boolean) {
    this.#keepaliveMs = outbound ? keepaliveMs.outbound : keepaliveMs.inbound;
  }

  /** The margin to add to a time limit. It leaves time for an answer after TCP has retransmitted a segment. */
  get marginMs(): Millis {
    return Math.min(marginMsMax, this.roundTrip.timeoutMs + 2 * this.roundTrip.expectedMs);
  }

  /** Whether the peer is late with its answer to a liveness check. */
  get isOverdue(): boolean {
    return this.#deadAt !== never && this.#overdueAt === never;
  }

  heard(now: Millis): void {
    this.heardAt = now;
    this.#checkAt = now + idleCheckAfterMs;
    this.#overdueAt = never;
    this.#deadAt = never;
  }

  /**
   * Schedules a ping as a sign of life if much gossip has arrived and this end has sent nothing lately. This end must
   * not wait for the sender's liveness check, because that ping may be queued behind much more gossip.
   */
  gossipReceived(now: Millis, bytes: number): void {
    this.#unacknowledgedBytes += bytes;
    if (this.#unacknowledgedBytes >= acknowledgedFromBytes && now - this.#sentAt >= freshMs)
      this.#acknowledgeAt = Math.min(this.#acknowledgeAt, now + replyMs);
  }

  /**
   * Records that this end sent a message, and schedules a liveness check. There is no check if the message follows the
   * peer's last frame so closely that it is a reply.
   */
  messageSent(now: Millis): void {
    this.answered(now);
    if (now - this.heardAt > replyMs) this.checkSoon(now);
  }

  /** Records that this end sent a frame, which shows the peer that this router is alive. */
  answered(now: Millis): void {
    this.#sentAt = now;
    this.#unacknowledgedBytes = 0;
    this.#acknowledgeAt = never;
  }

  /** Schedules a liveness check. Any frame from the peer cancels the check. */
  checkSoon(now: Millis): void {
    if (this.#deadAt !== never) return;
    this.#checkAt = Math.min(this.#checkAt, Math.max(now + checkDelayMs, this.heardAt + freshMs));
  }

  /** Starts the time limit of a liveness check, unless a check is already running. The caller sends the ping. */
  beginCheck(now: Millis): void {
    if (this.#deadAt !== never) return;
    this.#checkAt = never;
    this.#overdueAt = now + overdueAfterMs + this.roundTrip.timeoutMs;
    this.#deadAt = Math.max(now + deadAfterMs + this.marginMs, this.heardAt + silenceMsMin);
  }

  wakeAt(): Millis {
    return Math.min(this.#pingAt(), this.#checkAt, this.#overdueAt, this.#deadAt);
  }

  /** Returns what is due now, if anything. `overdue` is returned only once for each liveness check. */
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

  /** Postpones the deadlines by the time that this router has lost, so that the peer is not blamed for the delay. */
  extend(byMs: Millis): void {
    this.#overdueAt += byMs;
    this.#deadAt += byMs;
    if (byMs <= stalledMs) return;
    // The pong may have arrived at any time while this router was stalled, so it measures neither the round trip nor
    // the peer's clock.
    if (this.#timed !== undefined && this.#isProvisional) this.#measureAgainAt = this.#timed.at;
    this.#timed = undefined;
  }

  /** Records that a ping is sent now, and returns its sequence number. */
  ping(now: Millis): number {
    this.number = (this.number + 1) >>> 0;
    this.#timed ??= { number: this.number, at: now };
    this.#pingedAt = now;
    this.#measureAgainAt = never;
    this.answered(now);
    return this.number;
  }

  /**
   * Handles a pong, and returns true if it gave a round-trip sample. A late pong may come from a slow link, or from an
   * outage during which TCP held the ping. The time limits must not stay long after an outage, so a late pong makes
   * this end measure the round trip again at once.
   */
  ponged(now: Millis, number: number): boolean {
    if (number !== this.#timed?.number) return false;
    const sampleMs = Math.max(0, now - this.#timed.at);
    if (this.#isProvisional) this.roundTrip = new RoundTrip();
    const isRepeat = this.#isProvisional && this.#wasPonged;
    const isLate = !isRepeat && sampleMs > overdueAfterMs + this.roundTrip.timeoutMs;
    if (isLate) this.#measureAgainAt = now;
    // A late first sample stays provisional, because it alone sets the estimate. Later samples weigh only an eighth.
    this.#isProvisional = isLate && !this.#wasPonged;
    this.#wasPonged = true;
    this.roundTrip.sample(sampleMs);
    this.#timed = undefined;
    return true;
  }

  #pingAt(): Millis {
    const keepaliveAt = Math.max(this.heardAt, this.#pingedAt) + this.#keepaliveMs;
    const at = Math.min(keepaliveAt, this.#pingedAt + measureEveryMs);
    return Math.min(
      this.#acknowledgeAt,
      this.#measureAgainAt,
      Math.floor(at / keepaliveSpacingMs) * keepaliveSpacingMs,
    );
  }
}
