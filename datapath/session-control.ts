/**
 * Agrees on sessions with all peers: starts handshakes, handles their messages, and gives the keys to the datapath
 * process. session.ts has the sessions of one peer, and session-handshake.ts one peer's handshake. Keys are never given
 * to a process twice: for a lost session a new one is agreed.
 */
import { bytesEqual, toHex } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import { type EventOutput, event } from "../base/machine.ts";
import { type Random, randomFraction } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import { pairShareOf } from "../crypto/pair-keys.ts";
import type { ControlPeer } from "./control-peer.ts";
import type { DatapathDeps, DatapathOptions, DatapathOutput } from "./datapath-types.ts";
import type { FastPathOffer } from "./fast-path-types.ts";
import type { SessionEntry } from "./process-messages.ts";
import type { ProcessTables } from "./process-tables.ts";
import { type SessionChanges, sessionLifetimeMs } from "./session.ts";
import { type AgreedSession, type HandshakeStep, initBackoffMs, initIntervalMs } from "./session-handshake.ts";
import { isSameRefusal, noCommonSuite, type SessionRefusal } from "./session-refusal.ts";
import { encodeSettings } from "./session-settings.ts";
import { decode, encode, type SessionMessage } from "./wire.ts";

/**
 * With a new neighbour the side that was dialled waits this long for the other side's init. The initiator sends the first
 * datagram, and only the side that dialled is known to get through the other's NAT or firewall.
 */
const secondSideWaitMs = 1_000;
/** Wait after an unanswered handshake, with a peer that should always have a session. */
const retryAfterMs = 10_000;
/** The process may ask for a session just before it gets one. Requests within this time are ignored. */
const overtakenMs = 1_500;

/** Changes of our settings wait this long and share one handshake, because the view of the mesh changes often at first. */
const announceAfterMs = 1_000;

/** The fast path's part of the settings: ours for a peer, and the peer's. */
export interface FastPathOffers {
  to(peer: PeerKey): FastPathOffer | undefined;
  received(peer: PeerKey, offer: FastPathOffer | undefined): void;
}

type Close = Extract<SessionMessage, { readonly kind: "close" }>;

export class SessionControl {
  readonly #random: Random;
  readonly #options: DatapathOptions;
  readonly #tables: ProcessTables;
  readonly #emit: (output: DatapathOutput) => void;
  readonly #offers: FastPathOffers;
  /** By the local index of each session, including inherited ones. */
  readonly #owners = new Map<number, ControlPeer>();
  readonly #pairShare: Uint8Array;
  #meshId: Uint8Array;
  /** Announced in place of the MTU of our containers. */
  #largerMtu: number | undefined;

  constructor(
    { crypto, random }: DatapathDeps,
    options: DatapathOptions,
    tables: ProcessTables,
    offers: FastPathOffers,
    emit: (output: DatapathOutput) => void,
  ) {
    this.#offers = offers;
    this.#random = random;
    this.#options = options;
    this.#pairShare = pairShareOf(crypto, options.identity);
    this.#meshId = options.meshId;
    this.#tables = tables;
    this.#emit = emit;
  }

  setMeshId(meshId: Uint8Array): void {
    this.#meshId = meshId;
  }

  /** The next `advance` plans a handshake for it. */
  acceptMtu(mtu = 0): void {
    this.#largerMtu = mtu > (this.#options.overlayMtu ?? mtu) ? mtu : undefined;
  }

  /** The peer whose session has this local index. */
  owner(localIndex: number): ControlPeer | undefined {
    return this.#owners.get(localIndex);
  }

  /** A message of a known peer, on the channel `session`. */
  received(now: Millis, peer: ControlPeer, payload: Uint8Array): void {
    const message = decode(payload);
    if (!message.ok) this.drop(peer.peer.key, message.error);
    else if (!this.#tables.isUp && message.value.kind === "init") peer.early = { payload, at: now };
    else if (!this.#tables.isUp) this.drop(peer.peer.key, "no datapath process");
    else if (message.value.kind === "close") this.#closeReceived(peer, message.value);
    else this.#applyStep(now, peer, this.#handshakeStep(now, peer, message.value));
  }

  #handshakeStep(now: Millis, peer: ControlPeer, message: Exclude<SessionMessage, Close>): HandshakeStep {
    const { suites } = this.#options;
    if (message.kind === "refusal") return peer.handshake.refusalReceived(message);
    if (message.kind === "reply") return peer.handshake.replyReceived(message.initIndex, message.reply, suites);
    const index = this.#freeIndex();
    return peer.handshake.initReceived(now, message.init, index, suites, this.#meshId, this.#settingsFor(peer));
  }

  /** Reports a message that had no effect. */
  drop(peer: string, why: string): void {
    this.#event("debug", "session-message-dropped", { peer, why });
  }

  /** The process has frames for the peer and no session. */
  wanted(now: Millis, peer: ControlPeer): void {
    peer.trafficAt = now;
    const newest = peer.sessions.all.at(-1);
    if (newest?.suite !== undefined && now - newest.since < overtakenMs) return;
    if (now < peer.refusedUntil) return;
    peer.plan(now);
  }

  /** Agrees on a session if there is none, to check whether the peer answers. */
  probed(now: Millis, peer: ControlPeer): void {
    if (peer.sessions.current === undefined && !peer.handshake.underWay) this.wanted(now, peer);
  }

  /** The remote used the session. */
  used(now: Millis, peer: ControlPeer, localIndex: number): void {
    this.#event("debug", "session-confirmed", { peer: peer.peer.id });
    // Otherwise each side would retire the session on which the other sends.
    if (peer.sessions.isOvertaken(localIndex)) peer.plan(now);
    this.#carryOut(peer, peer.sessions.confirm(now, localIndex));
  }

  /** Adds a session that the process has from an earlier router. */
  inherit(now: Millis, peer: ControlPeer, localIndex: number, sending: boolean): void {
    peer.sessions.inherit(now, localIndex, sending);
    this.#owners.set(localIndex, peer);
    this.#want(now, peer);
  }

  /** Drops sessions that the process no longer has, and returns their number. New ones are agreed at once. */
  reconcile(now: Millis, peer: ControlPeer, there: ReadonlyMap<number, { readonly sending: boolean }>): number {
    let lost = 0;
    for (const session of peer.sessions.all) {
      const kept = there.get(session.localIndex);
      if (kept?.sending && !session.sending)
        this.used(now, peer, session.localIndex); // we were away when it was
      else if (!kept) {
        lost++;
        peer.sessions.drop(session);
        this.#forget(peer, session.localIndex);
        peer.plan(now);
      }
    }
    return lost;
  }

  /** Forgets the peer's sessions, here and in the process. */
  clear(peer: ControlPeer): void {
    this.#carryOut(peer, peer.sessions.clear());
  }

  /** Does everything that is due for one peer's sessions. */
  advance(now: Millis, peer: ControlPeer): void {
    this.#carryOut(peer, peer.sessions.expire(now));
    if (peer.idleAt() <= now) this.#closeIdle(peer);
    this.#reconcileSettings(now, peer);
    if (this.#tables.isUp) {
      this.#answerEarly(now, peer);
      if (peer.eager) this.#want(now, peer);
      if (peer.handshakeDue() <= now) this.#initiate(now, peer);
    }
    this.#applyStep(now, peer, peer.handshake.wake(now));
  }

  /**
   * Answers an init that arrived before the process was ready. Otherwise hosts that start together would wait for its
   * retransmission.
   */
  #answerEarly(now: Millis, peer: ControlPeer): void {
    const { early } = peer;
    peer.early = undefined;
    // An older init is useless: its sender has given up.
    if (early && now - early.at < Math.max(...initBackoffMs)) this.received(now, peer, early.payload);
  }

  /** Plans a handshake unless one is planned or under way, or we have a session of our own. */
  #want(now: Millis, peer: ControlPeer): void {
    if (peer.sessions.own || peer.handshake.underWay || peer.handshakeAt !== never) return;
    const { all, awaited } = peer.sessions;
    const isFirst = peer.peer.outbound ?? this.#options.identity.key < peer.peer.key;
    const isSecond = all.length === 0 && !isFirst;
    peer.plan(Math.max(isSecond ? now + secondSideWaitMs : now, awaited ? awaited.since + retryAfterMs : now));
  }

  #initiate(now: Millis, peer: ControlPeer): void {
    peer.handshakeAt = never;
    const settings = this.#settingsFor(peer);
    const step = peer.handshake.start(now, this.#freeIndex(), this.#options.suites, this.#meshId, settings);
    this.#applyStep(now, peer, step);
  }

  #settingsFor({ peer, isKept }: ControlPeer): Uint8Array {
    return encodeSettings({
      overlayMtu: this.#largerMtu ?? this.#options.overlayMtu,
      relays: this.#options.relayKbits !== 0,
      fastPath: this.#offers.to(peer.key),
      pairShare: this.#pairShare,
      keepsPath: isKept,
    });
  }

  /** Plans a new handshake when our settings have changed since the last one. */
  #reconcileSettings(now: Millis, peer: ControlPeer): void {
    if (!peer.announced || !peer.sessions.current || peer.handshake.underWay || peer.handshakeAt !== never) return;
    if (bytesEqual(peer.announced, this.#settingsFor(peer))) return;
    // Our reply may have carried them already, which counts when the peer uses that session.
    const { awaited } = peer.sessions;
    peer.plan(Math.max(now + announceAfterMs, awaited ? awaited.since + retryAfterMs : now));
  }

  /** Call this only when the peer is known to have the session's keys: an init alone may be a replay. */
  #applySettings(peer: ControlPeer, agreed: Pick<AgreedSession, "theirSettings" | "ourSettings">): void {
    peer.announced = agreed.ourSettings;
    peer.relays = agreed.theirSettings.relays;
    peer.pairShare = agreed.theirSettings.pairShare;
    peer.keepsUs = agreed.theirSettings.keepsPath ?? false;
    this.#offers.received(peer.peer.key, agreed.theirSettings.fastPath);
  }

  #applyStep(now: Millis, peer: ControlPeer, step: HandshakeStep | undefined): void {
    if (step?.kind === "send") this.#unicast(peer, step.payload);
    else if (step?.kind === "dropped") this.drop(peer.peer.key, step.why);
    else if (step?.kind === "refused") this.#refusal(now, peer, step);
    else if (step?.kind === "start-again") peer.plan(now + initIntervalMs);
    else if (step?.kind === "unanswered") {
      this.#event("warn", "session-handshake-unanswered", { peer: peer.peer.id });
      if (peer.eager) peer.plan(now + retryAfterMs * (1 + randomFraction(this.#random)));
    } else if (step?.kind === "agreed") {
      this.#install(now, peer, step.session);
      if (step.reply) this.#unicast(peer, step.reply);
    }
  }

  /** The init may be a replay, so refusing it must not end a session. Only a refusal of our own init does. */
  #refusal(now: Millis, peer: ControlPeer, { payload, theirs }: Extract<HandshakeStep, { kind: "refused" }>): void {
    if (payload) this.#unicast(peer, payload);
    else this.#close(peer);
    if (!peer.sessions.own) this.#noSuite(peer, theirs);
    if (!payload) this.#tryLater(now, peer);
  }

  #tryLater(now: Millis, peer: ControlPeer): void {
    peer.refusedUntil = now + retryAfterMs;
    if (peer.eager) peer.plan(now + retryAfterMs * (1 + randomFraction(this.#random)));
  }

  /** Reports the refusal if it differs from the last one. */
  #noSuite(peer: ControlPeer, theirs: readonly string[]): void {
    const refusal: SessionRefusal = { ours: this.#options.suites, theirs };
    if (!isSameRefusal(peer.refusal, refusal)) {
      const facts = { reason: noCommonSuite, ours: refusal.ours.join(" "), theirs: theirs.join(" ") };
      this.#event("warn", "session-refused", { peer: peer.peer.id, ...facts });
    }
    peer.refusal = refusal;
  }

  #install(now: Millis, peer: ControlPeer, agreed: AgreedSession): void {
    const { localIndex, remoteIndex, suite, keys, initiator, theirSettings, ourSettings } = agreed;
    const { overlayMtu: peerMtu, relays } = theirSettings;
    // The process reads the MTU and `relays` only from the session on which it sends.
    const entry: SessionEntry = {
      localIndex,
      remoteIndex,
      peer: peer.peer.shortId,
      suite,
      sendKey: toHex(keys.send),
      receiveKey: toHex(keys.receive),
      sending: initiator,
      lifetimeMs: sessionLifetimeMs,
      ...(peerMtu !== undefined && { peerMtu }),
      relays,
    };
    if (initiator) this.#applySettings(peer, agreed);
    else peer.waiting.set(localIndex, { entry, theirSettings, ourSettings });
    this.#owners.set(localIndex, peer);
    this.#tables.setSession(entry);
    const changes = peer.sessions.add(now, {
      localIndex,
      remoteIndex,
      suite,
      initiator,
      since: now,
      expiresAt: now + sessionLifetimeMs,
      bytesOutBefore: peer.counters?.bytesOut ?? 0,
      sending: initiator,
    });
    this.#carryOut(peer, changes);
    peer.refusal = undefined;
    peer.refusedUntil = 0;
    peer.handshakeAt = never;
    peer.trafficAt = now;
    this.#event("info", "session-established", { peer: peer.peer.id, suite, initiator });
  }

  #closeReceived(peer: ControlPeer, close: Close): void {
    const session = peer.sessions.byRemoteIndex(close.index);
    if (session) this.#carryOut(peer, peer.sessions.drop(session));
    else this.drop(peer.peer.key, "close of no session");
  }

  #closeIdle(peer: ControlPeer): void {
    this.#event("debug", "session-idle", { peer: peer.peer.id });
    this.#close(peer);
  }

  /** Ends the sessions at both ends, including inherited ones: the peer knows them by our index. */
  #close(peer: ControlPeer): void {
    for (const { localIndex: index } of peer.sessions.all) this.#unicast(peer, encode({ kind: "close", index }));
    this.clear(peer);
  }

  #carryOut(peer: ControlPeer, { promote, remove }: SessionChanges): void {
    if (promote) {
      const waiting = peer.waiting.get(promote.localIndex);
      if (waiting) {
        this.#tables.setSession({ ...waiting.entry, sending: true });
        this.#applySettings(peer, waiting);
      }
      peer.waiting.delete(promote.localIndex);
      peer.handshakeAt = never;
    }
    for (const { localIndex } of remove) {
      this.#forget(peer, localIndex);
      this.#tables.removeSession(localIndex);
    }
  }

  #forget(peer: ControlPeer, localIndex: number): void {
    this.#owners.delete(localIndex);
    peer.waiting.delete(localIndex);
  }

  #freeIndex(): number {
    for (;;) {
      const index = this.#random.uint32();
      if (index !== 0 && !this.#owners.has(index)) return index;
    }
  }

  #unicast(peer: ControlPeer, payload: Uint8Array): void {
    this.#emit({ kind: "unicast", to: peer.peer.key, payload });
  }

  #event(level: EventOutput["level"], name: string, facts: EventOutput["facts"]): void {
    this.#emit(event(level, name, facts));
  }
}
