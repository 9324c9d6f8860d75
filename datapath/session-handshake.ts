/**
 * The handshake of sessions with one peer: our own init with its retransmissions, and our answers to the peer's inits.
 * At most one init of ours is under way. A lost message is sent again after a back-off with jitter, and a repeated init
 * gets the same answer again. If two inits cross, the one of the side with the smaller key wins: that side sends it
 * again, and the other side drops its own and answers. An init without a common suite is refused.
 *
 * A member can send an init again that it once relayed. So inits and replies have a rising sequence, and an init is refused unless
 * its sequence is above all that the peer has used. The sequence follows the wall clock, to rise over restarts. The refusal
 * names the highest one, so a host whose clock was put back continues above it (decision 0107).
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

/** Waits between retransmissions of an init; the last one repeats. Each is lengthened by up to a half. */
export const initBackoffMs: readonly Millis[] = [500, 1_000, 2_000, 4_000, 8_000, 15_000];
/** The handshake fails after this number of attempts. */
export const initAttemptsMax = 8;
/** Minimum time between two answers to new inits of a peer, because each answer costs two key agreements. */
export const initIntervalMs = 200;
/** The latest replies are kept, to be sent again. Older inits are not repeated any more, and a reply takes more than a kilobyte. */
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
  /** Encoded, as we sent them. */
  readonly ourSettings: Uint8Array;
}

/** `dropped`: the message had no effect; `why` is a stable word for events. */
export type HandshakeStep =
  | { readonly kind: "send"; readonly payload: Uint8Array }
  | { readonly kind: "agreed"; readonly session: AgreedSession; readonly reply: Uint8Array | undefined }
  /** There is no common suite. With `payload` this is our answer to the peer's init; without, the peer's answer to ours. */
  | { readonly kind: "refused"; readonly payload: Uint8Array | undefined; readonly theirs: readonly string[] }
  /** The peer took our init for a replay. The next one has a higher sequence. */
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
  /** The wall clock, which may be wrong. */
  readonly unixMs: (now: Millis) => number;
}

type Refusal = Extract<SessionMessage, { readonly kind: "refusal" }>;

export class SessionHandshake {
  /** The round trip to the peer; 0 if it is unknown. An init is not repeated before its answer is due. */
  roundTripMs: Millis = 0;
  readonly #deps: HandshakeDeps;
  readonly #parties: SessionParties;
  #outgoing: Outgoing | undefined;
  /** Our init after it lost its priority. On a slow link the peer has answered it already, and dropped its own. */
  #yielded: Outgoing | undefined;
  /** Newest first. */
  #answered: readonly Answered[] = [];
  #nextInitAt = -never;
  /** Old inits have a limit of their own, so that they do not use up that of new ones. */
  #refusesOldAgainAt = -never;
  #ourSequence = 0;
  #theirSequence = 0;

  constructor(deps: HandshakeDeps, parties: SessionParties) {
    this.#deps = deps;
    this.#parties = parties;
  }

  get underWay(): boolean {
    return this.#outgoing !== undefined;
  }

  deadline(): Millis {
    return this.#outgoing?.nextAt ?? never;
  }

  /**
   * Sends an init, unless one is under way. `suites`: those that we support, best first, at least one. `settings`:
   * ours, encoded.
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

  /** Call this when `deadline()` has passed. */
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
    // Search all answered inits, not only the newest: the peer may not have received the answer yet, and a twin of it
    // may have sent an init since.
    const answered = this.#answered.find(({ ephemeral }) => bytesEqual(ephemeral, init.ephemeral));
    if (answered) return { kind: "send", payload: answered.reply };
    if (init.sequence <= this.#theirSequence) return this.#refuseOld(now, init);
    if (now < this.#nextInitAt) return dropped("too many inits");
    this.#nextInitAt = now + initIntervalMs;
    if (!isSameMesh(init.meshId, meshId)) return dropped("other mesh");
    const suite = agreedSuite(suites, init.suites);
    if (suite === undefined) return this.#refuse(init, suites);
    // Send ours again, because the peer may not have received it.
    if (this.#outgoing && this.#goesFirst(this.#outgoing)) return { kind: "send", payload: this.#outgoing.payload };
    return this.#answer(now, init, index, suite, settings);
  }

  /** `suites`: those that we support now. A new datapath process may support others than when our init was sent. */
  replyReceived(initIndex: number, reply: SessionReply, suites: readonly DataSuite[]): HandshakeStep {
    const outgoing = this.#outgoing ?? this.#yielded;
    if (!outgoing || outgoing.started.init.index !== initIndex) return dropped("reply to no init of ours");
    const keys = finishSession(this.#deps.crypto, this.#parties, outgoing.started, reply);
    if (!keys) return dropped("reply with another suite or a weak key");
    this.#yielded = undefined;
    this.#outgoing = undefined;
    const suite = suites.find((ours) => ours === reply.suite);
    if (suite === undefined) return dropped("reply with a suite that we no longer take");
    const theirSettings = decodeSettings(reply.settings);
    if (!theirSettings) return dropped("malformed settings");
    this.#theirSequence = Math.max(this.#theirSequence, reply.sequence);
    const settings = { theirSettings, ourSettings: outgoing.started.init.settings };
    const session = { localIndex: initIndex, remoteIndex: reply.index, suite, keys, initiator: true, ...settings };
    return { kind: "agreed", session, reply: undefined };
  }

  refusalReceived({ initIndex, reason, suites, sequence }: Refusal): HandshakeStep {
    const outgoing = this.#outgoing;
    if (!outgoing || outgoing.started.init.index !== initIndex) return dropped("refusal of no init of ours");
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

/** An empty id fits all: one of the two hosts is about to adopt the other's mesh. */
function isSameMesh(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === 0 || b.length === 0 || bytesEqual(a, b);
}

function dropped(why: string): HandshakeStep {
  return { kind: "dropped", why };
}
