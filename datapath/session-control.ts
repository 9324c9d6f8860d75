/**
 * Agrees on sessions with all peers: starts handshakes, handles their messages, and gives the keys to the datapath
 * process. A handshake consists of an *init* and its reply. session.ts has the sessions of one peer, and
 * session-handshake.ts one peer's handshake. Keys are never given to a process twice: for a lost session a new one is
 * agreed.
 */
import { bytesEqual, toHex } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import { maxOf } from "../base/lists.ts";
import { type EventOutput, event } from "../base/machine.ts";
import { RecentMap } from "../base/maps.ts";
import { randomFraction } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import { pairShareOf } from "../crypto/pair-keys.ts";
import type { ControlPeer } from "./control-peer.ts";
import type { DatapathDeps, DatapathOptions, DatapathOutput } from "./datapath-types.ts";
import type { FastPathOffer } from "./fast-path-types.ts";
import type { ProcessTables } from "./process-tables.ts";
import { type Session, sessionLifetimeMs } from "./session.ts";
import { type AgreedSession, type HandshakeStep, initBackoffMs, initIntervalMs } from "./session-handshake.ts";
import { noCommonSuite, refusalText } from "./session-refusal.ts";
import { encodeSettings } from "./session-settings.ts";
import { decode, encode, type SessionMessage } from "./wire.ts";

/**
 * After a new control connection, the side that accepted it waits this long, so that the side that dialled starts the
 * handshake. The handshake's initiator sends the first datagram, and only the side that dialled is known to get through
 * the other's NAT or firewall.
 */
const secondSideWaitMs = 1_000;
/**
 * The wait after an unanswered or refused handshake, before the next try with a peer that needs a permanent session.
 */
const retryAfterMs = 10_000;
/**
 * For this long after a new session, the datapath process's requests for a session with that peer are ignored. The
 * process may have asked just before it got the new session.
 */
const overtakenMs = 1_500;

/**
 * Changes of our settings wait this long and share one handshake, because the view of the mesh changes often at first.
 */
const announceAfterMs = 1_000;

/** The maximum number of handshake inits kept until the datapath process or the overlay is ready, one per member. */
const earlyInitsMax = 1_024;

interface SessionDeps extends Pick<DatapathDeps, "crypto" | "random"> {
  readonly tables: ProcessTables;
  /** Exchange the fast path offers in a session's settings: `offerTo` returns ours, and `offered` takes the peer's. */
  offerTo(peer: PeerKey): FastPathOffer | undefined;
  offered(peer: PeerKey, offer: FastPathOffer | undefined): void;
  emit(output: DatapathOutput): void;
}

type Close = Extract<SessionMessage, { readonly kind: "close" }>;

export class SessionControl {
  /** The mesh's id: 16 bytes, or empty before the mesh is founded. */
  meshId: Uint8Array;
  readonly #deps: SessionDeps;
  readonly #options: DatapathOptions;
  /**
   * Handshake inits that came before our datapath process was up, or before the overlay showed their sender. They are
   * answered later, or hosts that start together would wait for a retransmission. An init is kept only for the longest
   * retransmission interval, because after that its sender has repeated it or given up.
   */
  readonly #earlyInits = new RecentMap<PeerKey, Uint8Array>(earlyInitsMax, maxOf(initBackoffMs));
  /** The peer of each session, including inherited sessions, by the session's local index. */
  readonly #owners = new Map<number, ControlPeer>();
  readonly #pairShare: Uint8Array;
  /**
   * An MTU above that of this host's containers. If it is set, handshakes announce it as the largest accepted packet.
   */
  #largerMtu: number | undefined;

  constructor(deps: SessionDeps, options: DatapathOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#pairShare = pairShareOf(deps.crypto, options.identity);
    this.meshId = options.meshId;
  }

  /** Lets peers send packets of up to `mtu` bytes. The next `advance` plans a handshake that announces the change. */
  acceptMtu(mtu = 0): void {
    this.#largerMtu = mtu > (this.#options.overlayMtu ?? mtu) ? mtu : undefined;
  }

  /** The peer whose session has this local index. */
  owner(localIndex: number): ControlPeer | undefined {
    return this.#owners.get(localIndex);
  }

  /**
   * Handles a handshake message from gossip's channel `session`. `peer` is undefined if the overlay lacks the sender.
   */
  received(now: Millis, source: PeerKey, peer: ControlPeer | undefined, payload: Uint8Array): void {
    const message = decode(payload);
    if (!message.ok) this.#drop(source, message.error);
    else if (!peer || !this.#deps.tables.isUp) {
      if (message.value.kind === "init") this.#earlyInits.set(now, source, payload);
      else this.#drop(source, peer ? "no datapath process" : "no such peer in the overlay");
    } else if (message.value.kind === "close") this.#closeReceived(peer, message.value);
    else this.#applyStep(now, peer, this.#handshakeStep(now, peer, message.value));
  }

  /** Answers the peer's init that came too early, if the process is up now. */
  answerEarly(now: Millis, peer: ControlPeer): void {
    const payload = this.#deps.tables.isUp && this.#earlyInits.take(now, peer.peer.key);
    if (payload) this.received(now, peer.peer.key, peer, payload);
  }

  #handshakeStep(now: Millis, peer: ControlPeer, message: Exclude<SessionMessage, Close>): HandshakeStep {
    const { suites } = this.#options;
    if (message.kind === "refusal") return peer.handshake.refusalReceived(message);
    if (message.kind === "reply") return peer.handshake.replyReceived(message.initIndex, message.reply, suites);
    const index = this.#freeIndex();
    return peer.handshake.initReceived(now, message.init, index, suites, this.meshId, this.#settingsFor(peer));
  }

  /** Reports a message that had no effect. */
  #drop(peer: string, why: string): void {
    this.#event("debug", "session-message-dropped", { peer, why });
  }

  /** Plans a handshake, because the datapath process has frames for the peer but no session. */
  wanted(now: Millis, peer: ControlPeer): void {
    peer.trafficAt = now;
    const newest = peer.sessions.all.at(-1);
    if (newest?.suite !== undefined && now - newest.since < overtakenMs) return;
    if (now < peer.refusedUntil) return;
    peer.plan(now);
  }

  /** Agrees on a session if there is none, to check whether the peer answers. */
  probed(now: Millis, peer: ControlPeer): void {
    if (peer.sessions.current === undefined && !peer.handshake.inProgress) this.wanted(now, peer);
  }

  /** Confirms a session after the peer has used it for the first time. */
  used(now: Millis, peer: ControlPeer, localIndex: number): void {
    this.#event("debug", "session-confirmed", { peer: peer.peer.id });
    // If both hosts completed a handshake at the same time, start a third. Otherwise each host would retire the session
    // on which the other sends.
    if (peer.sessions.isOvertaken(localIndex)) peer.plan(now);
    const session = peer.sessions.confirm(now, localIndex);
    if (!session) return;
    if (session.unused) this.#tellProcess(peer, session.unused, true);
    session.unused = undefined;
    peer.handshakeAt = never;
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
        this.used(now, peer, session.localIndex); // The peer first used it while the router was disconnected.
      else if (!kept) {
        lost++;
        peer.sessions.drop([session]);
        this.#owners.delete(session.localIndex);
        peer.plan(now);
      }
    }
    return lost;
  }

  /** Forgets the peer's sessions, here and in the process. */
  clear(peer: ControlPeer): void {
    this.#remove(peer.sessions.drop(peer.sessions.all));
  }

  /** Does everything that is due for one peer's sessions. */
  advance(now: Millis, peer: ControlPeer): void {
    this.#remove(peer.sessions.expire(now));
    if (peer.idleAt() <= now) this.#closeIdle(peer);
    this.#reconcileSettings(now, peer);
    if (this.#deps.tables.isUp) {
      if (peer.eager) this.#want(now, peer);
      if (peer.handshakeDue() <= now) this.#initiate(now, peer);
    }
    this.#applyStep(now, peer, peer.handshake.wake(now));
  }

  /** Plans a handshake unless one is planned or under way, or we have a session of our own. */
  #want(now: Millis, peer: ControlPeer): void {
    if (peer.sessions.own || peer.handshake.inProgress || peer.handshakeAt !== never) return;
    const { all, awaited } = peer.sessions;
    const isFirst = peer.peer.outbound ?? this.#options.identity.key < peer.peer.key;
    const isSecond = all.length === 0 && !isFirst;
    peer.plan(Math.max(isSecond ? now + secondSideWaitMs : now, awaited ? awaited.since + retryAfterMs : now));
  }

  #initiate(now: Millis, peer: ControlPeer): void {
    peer.handshakeAt = never;
    const settings = this.#settingsFor(peer);
    const step = peer.handshake.start(now, this.#freeIndex(), this.#options.suites, this.meshId, settings);
    this.#applyStep(now, peer, step);
  }

  #settingsFor({ peer, isKept }: ControlPeer): Uint8Array {
    return encodeSettings({
      overlayMtu: this.#largerMtu ?? this.#options.overlayMtu,
      relays: this.#options.relayKbits !== 0,
      fastPath: this.#deps.offerTo(peer.key),
      pairShare: this.#pairShare,
      keepsPath: isKept,
    });
  }

  /** Plans a new handshake when our settings have changed since the last one. */
  #reconcileSettings(now: Millis, peer: ControlPeer): void {
    if (!peer.announced || !peer.sessions.current || peer.handshake.inProgress || peer.handshakeAt !== never) return;
    if (bytesEqual(peer.announced, this.#settingsFor(peer))) return;
    // If we have answered a handshake whose session the peer has not used yet, our reply may already carry the new
    // settings. So give the peer time to use that session.
    const { awaited } = peer.sessions;
    peer.plan(Math.max(now + announceAfterMs, awaited ? awaited.since + retryAfterMs : now));
  }

  #applyStep(now: Millis, peer: ControlPeer, step: HandshakeStep | undefined): void {
    if (step?.kind === "send") this.#unicast(peer, step.payload);
    else if (step?.kind === "dropped") this.#drop(peer.peer.key, step.why);
    else if (step?.kind === "refused") this.#refusal(now, peer, step);
    else if (step?.kind === "start-again") peer.plan(now + initIntervalMs);
    else if (step?.kind === "unanswered") {
      this.#event("warn", "session-handshake-unanswered", { peer: peer.peer.id });
      this.#retryLater(now, peer);
    } else if (step?.kind === "agreed") {
      this.#install(now, peer, step.session);
      if (step.reply) this.#unicast(peer, step.reply);
    }
  }

  /**
   * Handles a handshake that failed for lack of a common suite. Our sessions end only if the peer refused our init.
   * Refusing the peer's init must not end a session, because that init may be a replay.
   */
  #refusal(now: Millis, peer: ControlPeer, { payload, theirs }: Extract<HandshakeStep, { kind: "refused" }>): void {
    if (payload) this.#unicast(peer, payload);
    else this.#close(peer);
    if (!peer.sessions.own) this.#noSuite(peer, theirs);
    if (payload) return;
    peer.refusedUntil = now + retryAfterMs;
    this.#retryLater(now, peer);
  }

  #retryLater(now: Millis, peer: ControlPeer): void {
    if (peer.eager) peer.plan(now + retryAfterMs * (1 + randomFraction(this.#deps.random)));
  }

  /** Reports the refusal if it differs from the last one. */
  #noSuite(peer: ControlPeer, theirs: readonly string[]): void {
    const { suites } = this.#options;
    const refusal = refusalText(suites, theirs);
    const facts = { peer: peer.peer.id, reason: noCommonSuite, ours: suites.join(" "), theirs: theirs.join(" ") };
    if (refusal !== peer.refusal) this.#event("warn", "session-refused", facts);
    peer.refusal = refusal;
  }

  /**
   * Gives a session's keys to the datapath process. `sending` means that the peer is known to have the keys.
   * Only then do the peer's settings take effect, because an init alone may be a replay.
   */
  #tellProcess(peer: ControlPeer, agreed: AgreedSession, sending: boolean): void {
    const { localIndex, remoteIndex, suite, keys, theirSettings, ourSettings } = agreed;
    const { overlayMtu: peerMtu, relays } = theirSettings;
    // The process reads the MTU and `relays` only from the session on which it sends.
    this.#deps.tables.setSession({
      localIndex,
      remoteIndex,
      peer: peer.peer.shortId,
      suite,
      sendKey: toHex(keys.send),
      receiveKey: toHex(keys.receive),
      sending,
      lifetimeMs: sessionLifetimeMs,
      ...(peerMtu !== undefined && { peerMtu }),
      relays,
    });
    if (!sending) return;
    peer.announced = ourSettings;
    peer.relays = relays;
    peer.pairShare = theirSettings.pairShare;
    peer.keepsUs = theirSettings.keepsPath ?? false;
    this.#deps.offered(peer.peer.key, theirSettings.fastPath);
  }

  #install(now: Millis, peer: ControlPeer, agreed: AgreedSession): void {
    const { localIndex, remoteIndex, suite, initiator } = agreed;
    this.#owners.set(localIndex, peer);
    this.#tellProcess(peer, agreed, initiator);
    const displaced = peer.sessions.add(now, {
      localIndex,
      remoteIndex,
      suite,
      initiator,
      since: now,
      expiresAt: now + sessionLifetimeMs,
      bytesOutBefore: peer.counters?.bytesOut ?? 0,
      unused: initiator ? undefined : agreed,
      sending: initiator,
    });
    this.#remove(displaced);
    peer.refusal = undefined;
    peer.refusedUntil = 0;
    peer.handshakeAt = never;
    peer.trafficAt = now;
    this.#event("info", "session-established", { peer: peer.peer.id, suite, initiator });
  }

  #closeReceived(peer: ControlPeer, close: Close): void {
    const session = peer.sessions.byRemoteIndex(close.index);
    if (session) this.#remove(peer.sessions.drop([session]));
    else this.#drop(peer.peer.key, "close for an unknown session");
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

  #remove(sessions: readonly Session[]): void {
    for (const { localIndex } of sessions) {
      this.#owners.delete(localIndex);
      this.#deps.tables.removeSession(localIndex);
    }
  }

  #freeIndex(): number {
    for (;;) {
      const index = this.#deps.random.uint32();
      if (index !== 0 && !this.#owners.has(index)) return index;
    }
  }

  #unicast(peer: ControlPeer, payload: Uint8Array): void {
    this.#deps.emit({ kind: "unicast", to: peer.peer.key, payload });
  }

  #event(level: EventOutput["level"], name: string, facts: EventOutput["facts"]): void {
    this.#deps.emit(event(level, name, facts));
  }
}
