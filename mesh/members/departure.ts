/**
 * The state of an ephemeral host that leaves the mesh at power-off and returns later
 * (mesh/members/README.md#ephemeral-hosts). It consists of the pending notice, a signed request to leave or return that
 * no admin has acted on yet (notice.ts), and the proof of the invitation with which the host returns.
 */
import { latin1Decode, utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import { decodeCredentials, encodeCredentials, type ShownInvitation } from "./credentials.ts";
import type { Membership } from "./membership.ts";
import type { UnsignedNotice } from "./notice.ts";

const invitationKey = "members/return-invitation";
/** The store key of the pending notice's sequence number, which is stored in decimal digits. */
const sequenceKey = "members/notice";
const repeatLeavingMs: Millis = 250;
const repeatReturnMs: Millis = 2_000;
const none = new Uint8Array(0);

export class MemberDeparture {
  readonly #self: PeerKey;
  /** The token's signature over this host's key. Undefined if this host is not ephemeral. */
  invitation: ShownInvitation | undefined;
  notice: UnsignedNotice | undefined;
  /** The ids of the `depart` requests that are answered once this host has left. */
  #requests: number[] = [];
  #repeatsAt: Millis = never;

  constructor(durable: DurableState, self: PeerKey) {
    this.#self = self;
    this.invitation = decodeCredentials(durable.get(invitationKey) ?? none).invitation;
  }

  /**
   * Call it at the launch. If a notice is still pending from the previous run, it may have asked to leave, so this host
   * asks to return. It does so even if no admin has answered, because the new notice's higher sequence number voids the
   * earlier notice.
   */
  start(durable: DurableState): readonly DurableWrite[] {
    const stored = Number(latin1Decode(durable.get(sequenceKey) ?? none));
    return stored > 0 ? this.#set({ sequence: stored + 1, leaves: false }) : [];
  }

  /** Stores the invitation with which this host can return, or deletes it if `invitation` is undefined. */
  keep(invitation: ShownInvitation | undefined): readonly DurableWrite[] {
    if (!invitation && !this.invitation) return [];
    this.invitation = invitation;
    return [{ key: invitationKey, value: invitation && encodeCredentials({ records: none, invitation }) }];
  }

  /** Creates the notice of leaving. After that, this host does not ask to return until its router starts again. */
  leave(request: number, membership: Membership): readonly DurableWrite[] {
    this.#requests.push(request);
    return this.notice?.leaves ? [] : this.#set({ sequence: this.#nextSequence(membership), leaves: true });
  }

  /** Updates the pending notice from the membership records. Call it at the end of each step. Cost: O(admins). */
  review(membership: Membership): readonly DurableWrite[] {
    if (!this.invitation || this.notice?.leaves) return [];
    if (this.notice && this.notice.sequence > membership.sequenceOf(this.#self)) return [];
    // An old notice of leaving arrived at an admin only after this launch and made this host leave, so ask to return.
    if (membership.hasLeft(this.#self)) return this.#set({ sequence: this.#nextSequence(membership), leaves: false });
    return this.notice ? this.#set(undefined) : [];
  }

  /** Removes and returns the ids of the waiting `depart` requests, if an admin has signed that this host has left. */
  takeAnswered(membership: Membership): readonly number[] {
    return membership.isMember(this.#self) ? [] : this.#requests.splice(0);
  }

  wakeAt(): Millis {
    return this.#repeatsAt;
  }

  /** Makes the pending notice due for sending. Call it when an admin may have become reachable. */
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
