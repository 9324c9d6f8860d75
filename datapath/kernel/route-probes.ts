/**
 * Tests whether a direct path (a `Way`) to a peer works in both directions. Probes are full-size packets between the
 * two hosts' own addresses in the range, so they pass only where containers' packets do. This file has no clock and no
 * socket: the caller sends the probes that are `due`, and reports the answers.
 *
 * A path is used after `answersMin` answers in a row. It is abandoned when three probes are unanswered and a second has
 * passed since the first of them. A path that is slow, or has lost a probe lately, gets more time.
 *
 * Flaps are damped as in RFC 2439: each failure of the path adds 1 to a penalty that halves in a minute. Each unit of
 * penalty above 1 doubles the number of answers that the path needs before it is used again.
 * native/liveness/fast_path.cc has the same formula for VXLAN, which must fail over while no router runs: change both
 * together.
 *
 * A host sends about 250 probes a second in total: with more than a hundred peers, each is probed less often. Paths
 * with an unanswered probe, and paths that have begun to answer, are urgent: they are probed quickly and before all
 * others. Probes nearly stop a minute after the last traffic or new path.
 */
import { RoundTrip } from "../../base/round-trip.ts";
import { type Millis, never } from "../../base/time.ts";

const quickMs: Millis = 400;
const inUseForMs: Millis = 60_000;
const idleMs: Millis = 30 * 60_000;
const perPeerMs: Millis = 4;
/** The maximum number of probes in one batch, so that the few batches of each second do not overrun the socket. */
const probesAtOnce = 100;
/**
 * The maximum number of urgent probes in a batch. The remainder is left for the other paths, so that paths that fail
 * repeatedly cannot delay the detection of a new failure.
 */
const urgentAtOnce = 75;
const overdueMs: Millis = 300;
const silenceMs: Millis = 1_000;
const unansweredMin = 3;
/**
 * The number of unanswered probes after which a lossy path counts as dead.
 * At 15 % loss in each direction, this many probes in a row are lost about once a day.
 */
const unansweredMinWithLoss = 10;
const lossyForMs: Millis = 30_000;
const repeatMs: Millis = 150;
const answersMin = 3;
const doublingsMax = 6;
const penaltyHalfLife: Millis = 60_000;
/** The maximum number of unanswered probes remembered for each path. It is enough for a round trip of 12 s. */
const awaitedMax = 32;

export interface RouteProbe {
  /** The peer's address in the range. */
  readonly address: string;
  readonly nonce: string;
}

interface Way {
  address: string;
  isAlive: boolean;
  askedAt: Millis;
  /** When the first of the currently unanswered probes was sent. `unanswered` is their number. */
  unansweredSince: Millis | undefined;
  unanswered: number;
  /** The number of consecutive answers while the path is not in use. */
  answers: number;
  penalty: number;
  penaltyAt: Millis;
  /** When an answer last revealed that an earlier probe was lost while the path was in use. */
  lostAt: Millis;
  readonly roundTrip: RoundTrip;
  /** When each unanswered probe was sent, by nonce, oldest first. */
  readonly awaited: Map<string, Millis>;
}

export class RouteProbes {
  readonly #ways = new Map<string, Way>();
  readonly #nonce: () => string;
  #reconciledAt: Millis | undefined;
  #usedAt: Millis = -never;

  constructor(nonce: () => string) {
    this.#nonce = nonce;
  }

  /** Sets the paths to probe, as a map from a path's name to the address that is probed. Other paths are forgotten. */
  reconcile(now: Millis, ways: ReadonlyMap<string, string>): void {
    for (const [name, way] of this.#ways) if (ways.get(name) !== way.address) this.#ways.delete(name);
    for (const [name, address] of ways) {
      if (this.#ways.has(name)) continue;
      this.noteUse(now);
      this.#ways.set(name, {
        address,
        isAlive: false,
        askedAt: -never,
        unansweredSince: undefined,
        unanswered: 0,
        answers: 0,
        penalty: 0,
        penaltyAt: now,
        lostAt: -never,
        roundTrip: new RoundTrip(),
        awaited: new Map(),
      });
    }
  }

  /**
   * Keeps probes frequent for a minute. Call it when containers send packets or a command asks for the paths' state.
   */
  noteUse(now: Millis): void {
    this.#usedAt = now;
  }

  /** Marks silent paths as dead, and returns the probes to send now. Call it a few times a second. */
  due(now: Millis): readonly RouteProbe[] {
    // If this call is late, answers may still be waiting in the socket, so the delay does not count as silence.
    const late = Math.max(0, now - (this.#reconciledAt ?? now) - quickMs);
    this.#reconciledAt = now;
    const interval = now - this.#usedAt < inUseForMs ? Math.max(quickMs, perPeerMs * this.#ways.size) : idleMs;
    const urgent: Way[] = [];
    const others: Way[] = [];
    for (const way of this.#ways.values()) {
      if (late > 0 && way.unansweredSince !== undefined) way.unansweredSince += late;
      if (hasFailed(way, now)) fellSilent(now, way);
      const isUrgent = way.isAlive
        ? silenceOf(way, now) >= Math.max(overdueMs, way.roundTrip.timeoutMs)
        : way.answers > 0;
      const urgentMs = way.isAlive && isLossy(way, now) ? repeatMs : quickMs;
      if (now - way.askedAt < (isUrgent ? urgentMs : interval)) continue;
      if (isUrgent) urgent.push(way);
      else others.push(way);
    }
    others.sort((a, b) => a.askedAt - b.askedAt);
    return [...urgent.slice(0, urgentAtOnce), ...others].slice(0, probesAtOnce).map((way) => this.#ask(now, way));
  }

  #ask(now: Millis, way: Way): RouteProbe {
    const nonce = this.#nonce();
    if (way.awaited.size >= awaitedMax) way.awaited.delete(way.awaited.keys().next().value as string);
    way.awaited.set(nonce, now);
    way.unansweredSince ??= now;
    way.unanswered++;
    way.askedAt = now;
    return { address: way.address, nonce };
  }

  answered(now: Millis, { address, nonce }: RouteProbe): void {
    for (const way of this.#ways.values()) {
      if (way.address !== address) continue;
      const sentAt = way.awaited.get(nonce);
      if (sentAt === undefined) return;
      way.roundTrip.sample(now - sentAt);
      for (const earlier of way.awaited.keys()) {
        way.awaited.delete(earlier);
        if (earlier === nonce) break;
        if (way.isAlive) way.lostAt = now;
      }
      way.unansweredSince = undefined;
      way.unanswered = 0;
      if (way.isAlive) return;
      way.answers++;
      way.isAlive = way.answers >= answersNeeded(way, now);
      return;
    }
  }

  isAlive(name: string): boolean {
    return this.#ways.get(name)?.isAlive ?? false;
  }

  /** Returns how many more answers in a row the path needs before it is used. Undefined while it does not answer. */
  awaits(now: Millis, name: string): number | undefined {
    const way = this.#ways.get(name);
    return way === undefined || way.answers === 0 ? undefined : answersNeeded(way, now) - way.answers;
  }
}

function silenceOf({ unansweredSince }: Way, now: Millis): Millis {
  return unansweredSince === undefined ? 0 : now - unansweredSince;
}

function isLossy({ lostAt }: Way, now: Millis): boolean {
  return now - lostAt < lossyForMs;
}

function hasFailed(way: Way, now: Millis): boolean {
  const needed = isLossy(way, now) ? unansweredMinWithLoss : unansweredMin;
  return way.unanswered >= needed && silenceOf(way, now) >= Math.max(silenceMs, 2 * way.roundTrip.timeoutMs);
}

function fellSilent(now: Millis, way: Way): void {
  way.answers = 0;
  way.unansweredSince = undefined;
  way.unanswered = 0;
  if (!way.isAlive) return;
  way.isAlive = false;
  way.penalty = decayed(way, now) + 1;
  way.penaltyAt = now;
}

function decayed({ penalty, penaltyAt }: Way, now: Millis): number {
  return penalty * 2 ** (-(now - penaltyAt) / penaltyHalfLife);
}

function answersNeeded(way: Way, now: Millis): number {
  const doublings = Math.round(decayed(way, now) - 1);
  return answersMin * 2 ** Math.min(Math.max(doublings, 0), doublingsMax);
}
