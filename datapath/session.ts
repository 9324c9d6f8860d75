/**
 * The sessions with one peer, oldest first, and when each of them ends. A new session receives at once, and it sends
 * only after the peer has used it. Older sessions then receive for `retireAfterMs` more. *Inherited* sessions are those
 * of an earlier router: the process has their keys and the router does not, so they stay until a new session is
 * confirmed. A peer has at most `sessionsMax` sessions; beyond that the oldest one that is not used for sending is
 * removed.
 */

import { minOf } from "../base/lists.ts";
import { type Millis, never } from "../base/time.ts";
import type { AgreedSession } from "./session-handshake.ts";
import type { DataSuite } from "./suite.ts";

/** Keys are never used longer than this. A router that restarts within this time loses no session. */
export const sessionLifetimeMs = 30 * 60_000;
const rekeyAfterMs = 10 * 60_000;
/** The rekey interval of a session without traffic. A handshake costs as much traffic as ten minutes of keepalives. */
const rekeyUnusedAfterMs = 20 * 60_000;
/** The responder waits longer than the initiator, so that both do not start a handshake at once. */
const responderWaitsMs = 60_000;
/** Bytes sent on one session before new keys are agreed. */
export const rekeyAfterBytes = 2 ** 38;
/** How long a replaced session still receives, because packets in flight may use it. */
const retireAfterMs = 30_000;
/**
 * The most sessions with one peer: the session in use, its successor, a replaced session that still receives, and a
 * session that the peer abandoned.
 */
const sessionsMax = 4;

export interface Session {
  readonly localIndex: number;
  /** The peer's index of the session. It is 0 for a session that is inherited from an earlier router. */
  readonly remoteIndex: number;
  /** The session's cipher suite. Undefined for a session that is inherited from an earlier router. */
  readonly suite: DataSuite | undefined;
  readonly initiator: boolean;
  readonly since: Millis;
  readonly expiresAt: Millis;
  /** The bytes sent to the peer on all sessions before this one began. */
  readonly bytesOutBefore: number;
  /**
   * The keys and settings of a session whose handshake the peer started. They are kept until the peer uses the session.
   */
  unused?: AgreedSession | undefined;
  sending: boolean;
  confirmed: boolean;
  retiresAt: Millis;
}

/** The methods that remove sessions return them, and the caller removes them from the datapath process. */
export class PeerSessions {
  #sessions: Session[] = [];

  get all(): readonly Session[] {
    return this.#sessions;
  }

  /** The newest session that is used for sending. */
  get current(): Session | undefined {
    return this.#sessions.findLast((session) => session.sending);
  }

  /** The newest session that is used for sending and is not inherited from an earlier router. */
  get own(): Session | undefined {
    return this.#sessions.findLast((session) => session.sending && session.suite !== undefined);
  }

  /** The newest session, if we are its responder and the initiator has not used it yet. */
  get awaited(): Session | undefined {
    const newest = this.#sessions.at(-1);
    return newest && !newest.sending && newest.suite !== undefined ? newest : undefined;
  }

  byRemoteIndex(index: number): Session | undefined {
    return this.#sessions.find((session) => session.remoteIndex === index && session.suite !== undefined);
  }

  /**
   * Whether the peer started this session's handshake but has not used the session yet, and we have completed a
   * handshake of our own since. If the peer uses the session after all, the two handshakes overlapped, and each host
   * may consider its own session the newer one.
   */
  isOvertaken(localIndex: number): boolean {
    const at = this.#sessions.findIndex((session) => session.localIndex === localIndex);
    const session = this.#sessions[at];
    if (!session || session.initiator || session.confirmed) return false;
    return this.#sessions.slice(at + 1).some(({ initiator }) => initiator);
  }

  /**
   * Adds a new session, and returns the sessions that are removed because they exceed the limit. Earlier sessions that
   * were never used are scheduled for removal.
   */
  add(now: Millis, session: Omit<Session, "confirmed" | "retiresAt">): readonly Session[] {
    for (const older of this.#sessions) {
      if (!older.sending && !older.confirmed) older.retiresAt = Math.min(older.retiresAt, now + retireAfterMs);
    }
    this.#sessions.push({ ...session, confirmed: false, retiresAt: never });
    const { current } = this;
    const spare = Math.max(0, this.#sessions.length - sessionsMax);
    return this.drop(this.#sessions.filter((older) => older !== current).slice(0, spare));
  }

  /**
   * Adds a session of an earlier router. It counts as the oldest, and is removed soon after a newer one is confirmed.
   */
  inherit(now: Millis, localIndex: number, sending: boolean): void {
    const replaced = this.#sessions.some((session) => session.suite !== undefined && session.confirmed);
    this.#sessions.unshift({
      localIndex,
      remoteIndex: 0,
      suite: undefined,
      initiator: false,
      since: now,
      expiresAt: now + sessionLifetimeMs,
      bytesOutBefore: 0,
      sending,
      confirmed: true,
      retiresAt: replaced ? now + retireAfterMs : never,
    });
  }

  /**
   * Records that the peer has used a session, and retires the older sessions. Returns the session if we begin to send
   * on it now, which is the case unless we already send on it or on a newer session.
   */
  confirm(now: Millis, localIndex: number): Session | undefined {
    const at = this.#sessions.findIndex((session) => session.localIndex === localIndex);
    const session = this.#sessions[at];
    if (!session) return undefined;
    session.confirmed = true;
    for (const older of this.#sessions.slice(0, at)) {
      older.retiresAt = Math.min(older.retiresAt, now + retireAfterMs);
    }
    const newer = this.#sessions.slice(at + 1).some((later) => later.sending);
    if (newer) return undefined;
    // `add` may have scheduled this session's removal when a newer one arrived. Cancel that, since the peer uses it.
    session.retiresAt = never;
    if (session.sending) return undefined;
    session.sending = true;
    return session;
  }

  /** Removes the sessions whose time has ended. */
  expire(now: Millis): readonly Session[] {
    return this.drop(this.#sessions.filter((session) => deadlineOf(session) <= now));
  }

  drop(gone: readonly Session[]): readonly Session[] {
    if (gone.length > 0) this.#sessions = this.#sessions.filter((session) => !gone.includes(session));
    return gone;
  }

  deadline(): Millis {
    return minOf(this.#sessions.map(deadlineOf), never);
  }
}

function deadlineOf(session: Session): Millis {
  return Math.min(session.expiresAt, session.retiresAt);
}

/** Returns when a session must be replaced for its age. `bytesOut` is the total sent to the peer on all sessions. */
export function rekeyAt(session: Session, bytesOut: number): Millis {
  const ageMs = bytesOut === session.bytesOutBefore ? rekeyUnusedAfterMs : rekeyAfterMs;
  return session.since + ageMs + (session.initiator ? 0 : responderWaitsMs);
}
