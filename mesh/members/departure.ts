/**
 * This host's side of leaving at power-off and of returning (decision 0185): the notice that no admin has honoured yet, and the proof
 * of the invitation with which the host returns.
 */
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import { decodeCredentials, encodeCredentials, type ShownInvitation } from "./credentials.ts";
import type { Membership } from "./membership.ts";
import type { UnsignedNotice } from "./notice.ts";

const invitationKey = "members/return-invitation";
/** The number of the open notice, in decimal digits. */
const sequenceKey = "members/notice";
const repeatLeavingMs: Millis = 250;
const repeatReturnMs: Millis = 2_000;
const none = new Uint8Array(0);

export class Departure {
  readonly #self: PeerKey;
  /** The token's signature over this host's key. Undefined: this host is not ephemeral. */
  invitation: ShownInvitation | undefined;
  notice: UnsignedNotice | undefined;
  /** The requests that wait until this host has left. */
  #requests: number[] = [];
  #repeatsAt: Millis = never;

  constructor(durable: DurableState, self: PeerKey) {
    this.#self = self;
    this.invitation = decodeCredentials(durable.get(invitationKey) ?? none).invitation;
  }

  /**
   * Call it at the launch. The last launch may have asked to leave. Even if no admin has answered, this host asks to return, because
   * the higher number makes the earlier notice void.
   */
  start(durable: DurableState): readonly DurableWrite[] {
    const stored = Number(String.fromCharCode(...(durable.get(sequenceKey) ?? none)));
    return stored > 0 ? this.#set({ sequence: stored + 1, leaves: false }) : [];
  }

  /** Undefined forgets the invitation. */
  keep(invitation: ShownInvitation | undefined): readonly DurableWrite[] {
    if (!invitation && !this.invitation) return [];
    this.invitation = invitation;
    return [{ key: invitationKey, value: invitation && encodeCredentials({ records: none, invitation }) }];
  }

  /** This host does not ask to return before its next launch. */
  leave(request: number, membership: Membership): readonly DurableWrite[] {
    this.#requests.push(request);
    return this.notice?.leaves ? [] : this.#set({ sequence: this.#nextSequence(membership), leaves: true });
  }

  /** Call it at the end of each step. O(admins). */
  review(membership: Membership): readonly DurableWrite[] {
    if (!this.invitation || this.notice?.leaves) return [];
    if (this.notice && this.notice.sequence > membership.sequenceOf(this.#self)) return [];
    // A notice that was delayed until after the launch has made this host leave.
    if (membership.hasLeft(this.#self)) return this.#set({ sequence: this.#nextSequence(membership), leaves: false });
    return this.notice ? this.#set(undefined) : [];
  }

  /** Returns the waiting requests once, when an admin has signed that this host has left. */
  takeAnswered(membership: Membership): readonly number[] {
    return membership.isMember(this.#self) ? [] : this.#requests.splice(0);
  }

  wakeAt(): Millis {
    return this.#repeatsAt;
  }

  /** Call it when an admin may have become reachable. */
  repeatNow(): void {
    if (this.notice) this.#repeatsAt = 0;
  }

  /** Whether it is time to send the notice again. */
  takeRepeat(now: Millis): boolean {
    if (now < this.#repeatsAt) return false;
    this.#repeatsAt = now + (this.notice?.leaves ? repeatLeavingMs : repeatReturnMs);
    return true;
  }

  #nextSequence(membership: Membership): number {
    return 1 + Math.max(this.notice?.sequence ?? 0, membership.sequenceOf(this.#self));
  }

  #set(notice: UnsignedNotice | undefined): readonly DurableWrite[] {
    this.notice = notice;
    this.#repeatsAt = notice ? 0 : never;
    return [{ key: sequenceKey, value: notice && utf8Encode(String(notice.sequence)) }];
  }
}
