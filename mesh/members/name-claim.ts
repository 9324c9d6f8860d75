/**
 * Finds a unique name for a host that has just admitted itself with a password. The host signed its name before it knew
 * the members, so it takes another name if a member has the same. The name is final a minute after the host met its
 * first member.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import { freeName } from "./host-name.ts";
import type { Membership } from "./membership.ts";

const yieldsForMs: Millis = 60_000;
/**
 * Of hosts with the same name, the first that was admitted waits this long for the others to rename themselves, and
 * then renames itself. The others may never do so, if this host only seems to be first because its clock is behind.
 */
const timeoutMs: Millis = 5_000;

export class NameClaim {
  readonly #self: PeerKey;
  readonly #wanted: string;
  #endsAt: Millis = never;
  #yieldsAt: Millis = never;

  constructor(self: PeerKey, wanted: string) {
    this.#self = self;
    this.#wanted = wanted;
  }

  wakeAt(): Millis {
    return this.#yieldsAt;
  }

  /**
   * Returns the new name that this host must sign now, or undefined if it keeps its name.
   * Call it when members changed, and at `wakeAt`. Cost: O(hosts).
   */
  reconcile(now: Millis, membership: Membership): string | undefined {
    const members = now < this.#endsAt ? [...membership.hosts()].filter((peer) => membership.isMember(peer)) : [];
    if (members.length > 1) this.#endsAt = Math.min(this.#endsAt, now + yieldsForMs);
    const nameOf = (peer: PeerKey) => membership.nameOf(peer).toLowerCase();
    const admittedAt = (peer: PeerKey) => membership.passwordAdmissionOf(peer)?.value.at ?? 0;
    const rivals = members
      .filter((peer) => nameOf(peer) === nameOf(this.#self))
      .toSorted((a, b) => admittedAt(a) - admittedAt(b) || (a < b ? -1 : 1));
    const rank = rivals.length > 1 ? rivals.indexOf(this.#self) : -1;
    this.#yieldsAt = rank === 0 ? Math.min(this.#yieldsAt, now + timeoutMs) : never;
    if (rank === -1 || (rank === 0 && now < this.#yieldsAt)) return undefined;
    this.#yieldsAt = never;
    // Skip the names that the hosts ranked before this one will take, so that many hosts with the same name all get
    // different names in one round.
    const taken = new Set(members.map(nameOf));
    const next = () => freeName(this.#wanted, (name) => taken.has(name));
    for (let skipped = 1; skipped < rank; skipped++) taken.add(next().toLowerCase());
    return next();
  }
}
