/**
 * Chooses the one admin that admits hosts with an invitation (decision 0184). Hosts that reach each other choose the same admin,
 * so the count of an invitation can be exceeded only while admins are apart.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { settleMs } from "./member-records.ts";
import type { Membership, OpenInvitation } from "./membership.ts";

/** The time for a router that has just started to connect to the other admins. */
const afterLaunchMs: Millis = 10_000;

/**
 * The issuer, or in its absence the first of `reachableAdmins`, which are sorted by key. An invitation for one host has no substitute,
 * so that it admits one host in any partition.
 */
export function decidingAdmin({ issuer, uses }: OpenInvitation, reachableAdmins: readonly PeerKey[]): PeerKey {
  return uses === 1 || reachableAdmins.includes(issuer) ? issuer : (reachableAdmins[0] ?? issuer);
}

/**
 * The admin to which a member sends its notices if it can. For an invitation for one host that is the issuer, because only the issuer
 * knows whether it has filled the place. The admitter may be another admin after a host was renamed or confined.
 */
export function adminForNotices(membership: Membership, peer: PeerKey): PeerKey | undefined {
  const { invitation } = membership.originOf(peer);
  const open = membership.invitations().find(({ key }) => key === invitation);
  return open?.uses === 1 ? open.issuer : membership.admitterOf(peer);
}

/** The time in which an admin admits no host with a token for many, because it may lack the admissions of another admin. */
export class AdmissionPause {
  #endsAt: Millis = 0;
  /** Undefined before the first step. */
  #reachable: readonly PeerKey[] | undefined;

  /** Call it at the start of each step. `others`: the other admins; `reachable`: those of them that this host reaches. */
  update(now: Millis, others: number, reachable: readonly PeerKey[]): void {
    if (this.#reachable === undefined && others > 0) this.#endsAt = now + afterLaunchMs;
    if (reachable.some((admin) => !this.#reachable?.includes(admin))) this.#endsAt = now + settleMs;
    this.#reachable = reachable;
  }

  isOver(now: Millis): boolean {
    return now >= this.#endsAt;
  }
}
