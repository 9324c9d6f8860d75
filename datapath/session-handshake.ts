/**
 * The session handshake with one peer. One host sends an *init*, and the other answers with a reply. This class handles
 * our own init with its retransmissions, and our replies to the peer's inits. At most one init of ours is under way. A
 * lost message is sent again after a back-off with jitter, and a repeated init gets the same reply again. If both hosts
 * send an init at the same time, the host with the smaller key wins: it sends its init again, and the other host drops
 * its own and replies. An init without a common cipher suite is refused.
 *
 * A member can replay an init that it once relayed. So inits and replies have a rising sequence number, and an init is
 * refused unless its number is above all that the peer has used. The number follows the wall clock, so that it also
 * rises across restarts. The refusal names the highest number, so a host whose clock was set back can continue above it
 * (docs/design/datapath.md#replayed-session-handshakes).
 *
 * The caller sends the messages and installs the sessions that the methods return.
 */
import { bytesEqual, compareBytes } from "../base/bytes.ts";
import { type Random, randomFraction } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import type { Crypto, DirectionalKeys } from "../crypto/crypto.ts";
import {
  answerSession,
  finishSession,
  initiateSession,
  type SessionInit,
  type SessionParties,
  type SessionReply,
  type StartedSession,
} from "../crypto/session-keys.ts";
import { noCommonSuite } from "./session-refusal.ts";
import { decodeSettings, type SessionSettings } from "./session-settings.ts";
import { agreedSuite, type DataSuite } from "./suite.ts";
import { encode, type SessionMessage } from "./wire.ts";

/** The waits between retransmissions of an init. The last wait repeats, and jitter lengthens each by up to a half. */
export const initBackoffMs: readonly Millis[] = [500, 1_000, 2_000, 4_000, 8_000, 15_000];
/** The handshake fails after this number of attempts. */
export const initAttemptsMax = 8;
/** Minimum time between two answers to new inits of a peer, because each answer costs two key agreements. */
export const initIntervalMs = 200;
/** The number of recent replies kept for retransmission. Older inits are not repeated, and a reply takes over 1 kB. */
const repliesMax = 2;
/** After this number of unanswered attempts our init no longer has priority over the peer's. */
const firstForAttempts = 3;
const oldInit = "old-init";
const nothing = new Uint8Array(0);

export interface AgreedSession {
  readonly localIndex: number;
  readonly remoteIndex: number;
  readonly suite: DataSuite;
  readonly keys: DirectionalKeys;
  readonly initiator: boolean;
  readonly theirSettings: SessionSettings;
  /** This host's session settings, encoded exactly as they were sent. */
  readonly ourSettings: Uint8Array;
}

/** The result of a handshake operation. `dropped` means that a message had no effect; its `why` is a stable text. */
export type HandshakeStep =
  | { readonly kind: "send"; readonly payload: Uint8Array }
  | { readonly kind: "agreed"; readonly session: AgreedSession; readonly reply: Uint8Array | undefined }
  /**
   * There is no common suite. If `payload` is set, we refuse the peer's init with it; otherwise the peer refused ours.
   */
  | { readonly kind: "refused"; readonly payload: Uint8Array | undefined; readonly theirs: readonly string[] }
  /** The peer refused our init as a replay. Our next init will have a higher sequence number. */
  | { readonly kind: "start-again" }
  | { readonly kind: "unanswered" }
  | { readonly kind: "dropped"; readonly why: string };

interface Outgoing {
  readonly started: StartedSession;
  readonly payload: Uint8Array;
  attempts: number;
  nextAt: Millis;
}

interface Answered {
  /** The ephemeral key of the init. */
  readonly ephemeral: Uint8Array;
  readonly reply: Uint8Array;
}

export interface HandshakeDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  /** Converts monotonic time to Unix time in milliseconds. The wall clock may be wrong. */
  readonly unixMs: (now: Millis) => number;
}

type Refusal = Extract<SessionMessage, { readonly kind: "refusal" }>;

export class SessionHandshake {
  /** The round trip to the peer; 0 if it is unknown. An init is not repeated before its answer is due. */
  roundTripMs: Millis = 0;
  readonly #deps: HandshakeDeps;
  readonly #parties: SessionParties;
  #outgoing: Outgoing | undefined;
  /**
   * Our init, after we gave it up to answer the peer's. A reply to it is still accepted, because on a slow link the
   * peer may have answered it already and dropped its own init.
   */
  #yielded: Outgoing | undefined;
  /** The peer's inits that we answered most recently, with our replies, newest first. */
  #answered: readonly Answered[] = [];
  #nextInitAt = -never;
  /**
   * When the next replayed init may get a refusal. Replays have their own rate limit, so they cannot block new inits.
   */
  #refusesOldAgainAt = -never;
  #ourSequence = 0;
  #theirSequence = 0;

  constructor(deps: HandshakeDeps, parties: SessionParties) {
    this.#deps = deps;
    this.#parties = parties;
  }

  get inProgress(): boolean {
    return this.#outgoing !== undefined;
  }

  deadline(): Millis {
    return this.#outgoing?.nextAt ?? never;
  }

  /**
   * Starts a handshake and returns its init, unless a handshake is under way. `suites` lists the suites that we
   * support, best first, and must not be empty. `settings` are our encoded session settings.
   */
  start(
    now: Millis,
    index: number,
    suites: readonly DataSuite[],
    meshId: Uint8Array,
    settings: Uint8Array = nothing,
  ): HandshakeStep | undefined {
    if (this.#outgoing) return undefined;
    this.#yielded = undefined;
    const started = initiateSession(this.#deps, { index, suites, meshId, settings, sequence: this.#nextSequence(now) });
    const payload = encode({ kind: "init", init: started.init });
    this.#outgoing = { started, payload, attempts: 0, nextAt: now };
    return this.#sendOutgoing(now, this.#outgoing);
  }

  /** Retransmits our init, or gives up after `initAttemptsMax` attempts. Call it when `deadline()` has passed. */
  wake(now: Millis): HandshakeStep | undefined {
    const outgoing = this.#outgoing;
    if (!outgoing || outgoing.nextAt > now) return undefined;
    if (outgoing.attempts < initAttemptsMax) return this.#sendOutgoing(now, outgoing);
    this.#outgoing = undefined;
    return { kind: "unanswered" };
  }

  initReceived(
    now: Millis,
    init: SessionInit,
    index: number,
    suites: readonly DataSuite[],
    meshId: Uint8Array,
    settings: Uint8Array = nothing,
  ): HandshakeStep {
    // Search all answered inits, not only the newest. The peer may not have received our answer yet, while a cloned
    // machine with the same identity has sent a newer init.
    const answered = this.#answered.find(({ ephemeral }) => bytesEqual(ephemeral, init.ephemeral));
    if (answered) return { kind: "send", payload: answered.reply };
    if (init.sequence <= this.#theirSequence) return this.#refuseOld(now, init);
    if (now < this.#nextInitAt) return dropped("too many inits");
    this.#nextInitAt = now + initIntervalMs;
    if (!isSameMesh(init.meshId, meshId)) return dropped("other mesh");
    const suite = agreedSuite(suites, init.suites);
    if (suite === undefined) return this.#refuse(init, suites);
    // The two inits crossed and ours has priority. Send ours again, because the peer may not have received it.
    if (this.#outgoing && this.#goesFirst(this.#outgoing)) return { kind: "send", payload: this.#outgoing.payload };
    return this.#answer(now, init, index, suite, settings);
  }

  /** Handles the reply to our init. `suites` are those supported now, which a new datapath process may have changed. */
  replyReceived(initIndex: number, reply: SessionReply, suites: readonly DataSuite[]): HandshakeStep {
    const outgoing = this.#outgoing ?? this.#yielded;
    if (!outgoing || outgoing.started.init.index !== initIndex) return dropped("reply to an unknown init");
    const keys = finishSession(this.#deps.crypto, this.#parties, outgoing.started, reply);
    if (!keys) return dropped("reply with a different suite or a weak key");
    this.#yielded = undefined;
    this.#outgoing = undefined;
    const suite = suites.find((ours) => ours === reply.suite);
    if (suite === undefined) return dropped("reply with a suite that we no longer accept");
    const theirSettings = decodeSettings(reply.settings);
    if (!theirSettings) return dropped("malformed settings");
    this.#theirSequence = Math.max(this.#theirSequence, reply.sequence);
    const settings = { theirSettings, ourSettings: outgoing.started.init.settings };
    const session = { localIndex: initIndex, remoteIndex: reply.index, suite, keys, initiator: true, ...settings };
    return { kind: "agreed", session, reply: undefined };
  }

  refusalReceived({ initIndex, reason, suites, sequence }: Refusal): HandshakeStep {
    const outgoing = this.#outgoing;
    if (!outgoing || outgoing.started.init.index !== initIndex) return dropped("refusal of an unknown init");
    this.#outgoing = undefined;
    if (reason !== oldInit) return { kind: "refused", payload: undefined, theirs: suites };
    this.#ourSequence = Math.max(this.#ourSequence, sequence);
    return { kind: "start-again" };
  }

  #refuse(init: SessionInit, suites: readonly DataSuite[]): HandshakeStep {
    const payload = encode({ kind: "refusal", initIndex: init.index, reason: noCommonSuite, suites, sequence: 0 });
    return { kind: "refused", payload, theirs: init.suites };
  }

  #refuseOld(now: Millis, init: SessionInit): HandshakeStep {
    if (now < this.#refusesOldAgainAt) return dropped("an old init");
    this.#refusesOldAgainAt = now + initIntervalMs;
    const sequence = this.#theirSequence;
    const payload = encode({ kind: "refusal", initIndex: init.index, reason: oldInit, suites: [], sequence });
    return { kind: "send", payload };
  }

  #answer(now: Millis, init: SessionInit, index: number, suite: DataSuite, ourSettings: Uint8Array): HandshakeStep {
    const theirSettings = decodeSettings(init.settings);
    if (!theirSettings) return dropped("malformed settings");
    const terms = { index, suite, settings: ourSettings, sequence: this.#nextSequence(now) };
    const answered = answerSession(this.#deps, this.#parties, init, terms);
    if (!answered) return dropped("init with an invalid key");
    this.#theirSequence = init.sequence;
    this.#yielded = this.#hasSmallerKey ? this.#outgoing : undefined;
    this.#outgoing = undefined;
    const reply = encode({ kind: "reply", initIndex: init.index, reply: answered.reply });
    this.#answered = [{ ephemeral: init.ephemeral, reply }, ...this.#answered].slice(0, repliesMax);
    const { keys } = answered;
    const settings = { theirSettings, ourSettings };
    const session = { localIndex: index, remoteIndex: init.index, suite, keys, initiator: false, ...settings };
    return { kind: "agreed", session, reply };
  }

  #nextSequence(now: Millis): number {
    this.#ourSequence = Math.max(this.#ourSequence + 1, Math.floor(this.#deps.unixMs(now)));
    return this.#ourSequence;
  }

  #sendOutgoing(now: Millis, outgoing: Outgoing): HandshakeStep {
    const wait = initBackoffMs[Math.min(outgoing.attempts, initBackoffMs.length - 1)] as Millis;
    outgoing.attempts++;
    outgoing.nextAt = now + Math.max(wait, 2 * this.roundTripMs) * (1 + randomFraction(this.#deps.random) / 2);
    return { kind: "send", payload: outgoing.payload };
  }

  /** Whether our init has priority over the peer's when both cross. */
  #goesFirst({ attempts }: Outgoing): boolean {
    return attempts <= firstForAttempts && this.#hasSmallerKey;
  }

  get #hasSmallerKey(): boolean {
    return compareBytes(this.#parties.identity.publicKey, this.#parties.remotePublicKey) < 0;
  }
}

/** Whether two mesh ids match. An empty id matches any, because that host is about to adopt the other host's mesh. */
function isSameMesh(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === 0 || b.length === 0 || bytesEqual(a, b);
}

function dropped(why: string): HandshakeStep {
  return { kind: "dropped", why };
}
