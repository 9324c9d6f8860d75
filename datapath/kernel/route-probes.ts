/**
 * Whether the direct way to a peer works, in both directions: full-size packets between the two hosts' own addresses in the
 * range, which pass only where packets of containers do. Without clock and socket: the shell sends the probes that are `due` and
 * reports the answers.
 *
 * A way is taken after `answersMin` answers in a row, and left when three probes stayed unanswered, a second after the first of
 * them. A way that is slow, or lost a probe lately, gets more time.
 *
 * Flaps are damped as in RFC 2439: each death adds one to a penalty that halves in a minute, and each unit above one
 * doubles the required answers. native/fast_path.cc has the same formula for VXLAN, which must fail over while no router runs:
 * change both together.
 *
 * A host sends some 250 probes a second, to however many peers: beyond a hundred each is asked less often. Those that leave a
 * probe unanswered, and those that begin to answer, are asked quickly whatever their number, and before all others.
 * A minute after the last use or new way, probes nearly stop.
 */
import { RoundTrip } from "../../base/round-trip.ts";
import { type Millis, never } from "../../base/time.ts";

const quickMs: Millis = 400;
const inUseForMs: Millis = 60_000;
const idleMs: Millis = 30 * 60_000;
const perPeerMs: Millis = 4;
/** The limit for one batch, of which there are a few a second. More would overrun the socket. */
const probesAtOnce = 100;
/** Among them, so that ways that fail again and again do not hide those that fail now. */
const urgentAtOnce = 75;
const overdueMs: Millis = 300;
const silenceMs: Millis = 1_000;
const unansweredMin = 3;
/** At 15 % loss each way, so many probes in a row are lost about once in a day. */
const unansweredMinWithLoss = 10;
const lossyForMs: Millis = 30_000;
const repeatMs: Millis = 150;
const answersMin = 3;
const doublingsMax = 6;
const penaltyHalfLife: Millis = 60_000;
/** Enough for a round trip of 12 s. */
const awaitedMax = 32;

export interface Probe {
  /** The peer's address in the range. */
  readonly address: string;
  readonly nonce: string;
}

interface Way {
  address: string;
  isAlive: boolean;
  askedAt: Millis;
  /** The first probe that nothing answered yet, and how many there are. */
  unansweredSince: Millis | undefined;
  unanswered: number;
  /** Answers in a row while it is not used. */
  answers: number;
  penalty: number;
  penaltyAt: Millis;
  /** When an answer last showed that an earlier probe was lost while the way was in use. */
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

  /** Sets the ways to probe, by any name, with the address at the end of each. Other ways are forgotten. */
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

  /** Containers sent packets, or a command asks for the state of the ways. */
  noteUse(now: Millis): void {
    this.#usedAt = now;
  }

  /** Leaves ways that are silent, and names the probes that are to be sent now. To be called a few times a second. */
  due(now: Millis): readonly Probe[] {
    // After a late check answers may still be waiting in the socket, so allow for the delay.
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
      if (now - way.askedAt >= (isUrgent ? urgentMs : interval)) (isUrgent ? urgent : others).push(way);
    }
    others.sort((a, b) => a.askedAt - b.askedAt);
    return [...urgent.slice(0, urgentAtOnce), ...others].slice(0, probesAtOnce).map((way) => this.#ask(now, way));
  }

  #ask(now: Millis, way: Way): Probe {
    const nonce = this.#nonce();
    if (way.awaited.size >= awaitedMax) way.awaited.delete(way.awaited.keys().next().value as string);
    way.awaited.set(nonce, now);
    way.unansweredSince ??= now;
    way.unanswered++;
    way.askedAt = now;
    return { address: way.address, nonce };
  }

  answered(now: Millis, { address, nonce }: Probe): void {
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

  /** How many more answers in a row are awaited; undefined while none comes. */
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
