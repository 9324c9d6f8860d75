/**
 * Tests whether a direct path (a `ProbedPath`) to a peer works in both directions. Probes are full-size packets between the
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

interface ProbedPath {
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
  readonly #paths = new Map<string, ProbedPath>();
  readonly #nonce: () => string;
  #reconciledAt: Millis | undefined;
  #usedAt: Millis = -never;

  constructor(nonce: () => string) {
    this.#nonce = nonce;
  }

  /** Sets the paths to probe, as a map from a path's name to the address that is probed. Other paths are forgotten. */
  reconcile(now: Millis, paths: ReadonlyMap<string, string>): void {
    for (const [name, path] of this.#paths) if (paths.get(name) !== path.address) this.#paths.delete(name);
    for (const [name, address] of paths) {
      if (this.#paths.has(name)) continue;
      this.noteUse(now);
      this.#paths.set(name, {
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
    const interval = now - this.#usedAt < inUseForMs ? Math.max(quickMs, perPeerMs * this.#paths.size) : idleMs;
    const urgent: ProbedPath[] = [];
    const others: ProbedPath[] = [];
    for (const path of this.#paths.values()) {
      if (late > 0 && path.unansweredSince !== undefined) path.unansweredSince += late;
      if (hasFailed(path, now)) fellSilent(now, path);
      const isUrgent = path.isAlive
        ? silenceOf(path, now) >= Math.max(overdueMs, path.roundTrip.timeoutMs)
        : path.answers > 0;
      const urgentMs = path.isAlive && isLossy(path, now) ? repeatMs : quickMs;
      if (now - path.askedAt < (isUrgent ? urgentMs : interval)) continue;
      if (isUrgent) urgent.push(path);
      else others.push(path);
    }
    others.sort((a, b) => a.askedAt - b.askedAt);
    return [...urgent.slice(0, urgentAtOnce), ...others].slice(0, probesAtOnce).map((path) => this.#ask(now, path));
  }

  #ask(now: Millis, path: ProbedPath): RouteProbe {
    const nonce = this.#nonce();
    if (path.awaited.size >= awaitedMax) path.awaited.delete(path.awaited.keys().next().value as string);
    path.awaited.set(nonce, now);
    path.unansweredSince ??= now;
    path.unanswered++;
    path.askedAt = now;
    return { address: path.address, nonce };
  }

  answered(now: Millis, { address, nonce }: RouteProbe): void {
    for (const path of this.#paths.values()) {
      if (path.address !== address) continue;
      const sentAt = path.awaited.get(nonce);
      if (sentAt === undefined) return;
      path.roundTrip.sample(now - sentAt);
      for (const earlier of path.awaited.keys()) {
        path.awaited.delete(earlier);
        if (earlier === nonce) break;
        if (path.isAlive) path.lostAt = now;
      }
      path.unansweredSince = undefined;
      path.unanswered = 0;
      if (path.isAlive) return;
      path.answers++;
      path.isAlive = path.answers >= answersNeeded(path, now);
      return;
    }
  }

  isAlive(name: string): boolean {
    return this.#paths.get(name)?.isAlive ?? false;
  }

  /** Returns how many more answers in a row the path needs before it is used. Undefined while it does not answer. */
  awaits(now: Millis, name: string): number | undefined {
    const path = this.#paths.get(name);
    return path === undefined || path.answers === 0 ? undefined : answersNeeded(path, now) - path.answers;
  }
}

function silenceOf({ unansweredSince }: ProbedPath, now: Millis): Millis {
  return unansweredSince === undefined ? 0 : now - unansweredSince;
}

function isLossy({ lostAt }: ProbedPath, now: Millis): boolean {
  return now - lostAt < lossyForMs;
}

function hasFailed(path: ProbedPath, now: Millis): boolean {
  const needed = isLossy(path, now) ? unansweredMinWithLoss : unansweredMin;
  return path.unanswered >= needed && silenceOf(path, now) >= Math.max(silenceMs, 2 * path.roundTrip.timeoutMs);
}

function fellSilent(now: Millis, path: ProbedPath): void {
  path.answers = 0;
  path.unansweredSince = undefined;
  path.unanswered = 0;
  if (!path.isAlive) return;
  path.isAlive = false;
  path.penalty = decayed(path, now) + 1;
  path.penaltyAt = now;
}

function decayed({ penalty, penaltyAt }: ProbedPath, now: Millis): number {
  return penalty * 2 ** (-(now - penaltyAt) / penaltyHalfLife);
}

function answersNeeded(path: ProbedPath, now: Millis): number {
  const doublings = Math.round(decayed(path, now) - 1);
  return answersMin * 2 ** Math.min(Math.max(doublings, 0), doublingsMax);
}
