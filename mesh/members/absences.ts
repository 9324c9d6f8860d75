/**
 * Finds the ephemeral hosts that an admin must eject, because they have been absent longer than their limit. The times
 * are kept in memory, so they restart with the admin's router.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Membership } from "./membership.ts";

export class Absences {
  /** The time at which each absent host is ejected. */
  #deadlines: ReadonlyMap<PeerKey, Millis> = new Map();
  #wakeAt: Millis = never;

  /**
   * Recomputes the deadlines; call it after the members or the present peers changed. `isWaiting` tells whether an
   * admin still waits for the other hosts' records, and so signs nothing (prepared-wait.ts). Cost: O(hosts) on an
   * admin.
   */
  update(
    now: Millis,
    membership: Membership,
    self: PeerKey,
    present: ReadonlySet<PeerKey>,
    isWaiting?: (admin: PeerKey) => boolean,
  ): void {
    const deadlines = new Map<PeerKey, Millis>();
    let hasPermanent = false;
    let reachesAny = false;
    const members = [...(membership.isAdmin(self) ? membership.hosts() : [])].filter((peer) =>
      membership.isMember(peer),
    );
    const reachesMost = 2 * members.filter((peer) => peer === self || present.has(peer)).length > members.length;
    // Normally a host is ejected by the admin that admitted it. If that admin is away, this admin stands in, but only
    // if it reaches most members. Otherwise the smaller side of a partition would eject the larger side.
    const isAway = (admin: PeerKey) => !present.has(admin) || isWaiting?.(admin) === true;
    const isResponsible = (admitter: PeerKey) => admitter === self || (reachesMost && isAway(admitter));
    for (const peer of members) {
      if (peer === self) continue;
      const admitter = membership.standingOf(peer).proof.at(-1)?.author as PeerKey;
      const { terms } = membership.standingOf(peer);
      hasPermanent ||= terms.ephemeralSeconds === undefined;
      reachesAny ||= present.has(peer);
      if (terms.ephemeralSeconds !== undefined && !present.has(peer) && isResponsible(admitter))
        deadlines.set(peer, this.#deadlines.get(peer) ?? now + 1_000 * terms.ephemeralSeconds);
    }
    // An admin that reaches no member, not even a permanent one, has probably lost its own connection.
    if (hasPermanent && !reachesAny) deadlines.clear();
    this.#set(deadlines);
  }

  wakeAt(): Millis {
    return this.#wakeAt;
  }

  /** Returns the hosts whose ejection is due, and removes their deadlines. */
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
