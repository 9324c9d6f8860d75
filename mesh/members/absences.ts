/**
 * Finds an admin's ephemeral hosts that have been absent longer than their limit. The times are kept in memory, so they
 * restart with the admin's router.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Membership } from "./membership.ts";

export class Absences {
  /** The time at which each absent host is ejected. */
  #deadlines: ReadonlyMap<PeerKey, Millis> = new Map();
  #wakeAt: Millis = never;

  /** After members or present peers changed. O(hosts) on an admin. */
  update(now: Millis, membership: Membership, self: PeerKey, present: ReadonlySet<PeerKey>): void {
    const deadlines = new Map<PeerKey, Millis>();
    let hasPermanent = false;
    let reachesAny = false;
    for (const peer of membership.isAdmin(self) ? membership.hosts() : []) {
      if (peer === self || !membership.isMember(peer)) continue;
      const { terms, proof } = membership.standingOf(peer);
      hasPermanent ||= terms.ephemeralSeconds === undefined;
      reachesAny ||= present.has(peer);
      if (terms.ephemeralSeconds !== undefined && !present.has(peer) && proof.at(-1)?.author === self)
        deadlines.set(peer, this.#deadlines.get(peer) ?? now + 1_000 * terms.ephemeralSeconds);
    }
    // An admin that reaches no member, not even a permanent one, has probably lost its own connection.
    if (hasPermanent && !reachesAny) deadlines.clear();
    this.#set(deadlines);
  }

  wakeAt(): Millis {
    return this.#wakeAt;
  }

  /** Returns the hosts whose time is over, and forgets them. */
  takeDue(now: Millis): readonly PeerKey[] {
    const due = [...this.#deadlines].flatMap(([peer, at]) => (at <= now ? [peer] : []));
    this.#set(new Map([...this.#deadlines].filter(([, at]) => at > now)));
    return due;
  }

  #set(deadlines: ReadonlyMap<PeerKey, Millis>): void {
    this.#deadlines = deadlines;
    this.#wakeAt = [...deadlines.values()].reduce((first, at) => Math.min(first, at), never);
  }
}
