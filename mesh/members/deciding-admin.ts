/**
 * Chooses the one admin that admits hosts with an invitation (decision 0184). Hosts that reach each other choose the
 * same admin, so an invitation can admit more hosts than its limit only while the admins are partitioned.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { settleMs } from "./member-records.ts";
import type { Membership, OpenInvitation } from "./membership.ts";

/** The time for a router that has just started to connect to the other admins. */
const afterLaunchMs: Millis = 10_000;

/**
 * Returns the admin that admits hosts with this invitation: its issuer, or in the issuer's absence the first of
 * `reachableAdmins`, which are sorted by key. An invitation for one host has no substitute admin, so that it admits
 * only one host however the mesh is partitioned.
 */
export function decidingAdmin({ issuer, uses }: OpenInvitation, reachableAdmins: readonly PeerKey[]): PeerKey {
  return uses === 1 || reachableAdmins.includes(issuer) ? issuer : (reachableAdmins[0] ?? issuer);
}

/**
 * Returns the admin to which an ephemeral member prefers to send its notices of leaving and returning. If the member
 * joined with an invitation for one host, that is the invitation's issuer, because only the issuer knows whether it has
 * admitted a replacement. Otherwise it is the admin that counts as having admitted the member (`admitterOf`), which may
 * differ from the issuer after the host was renamed or confined.
 */
export function adminForNotices(membership: Membership, peer: PeerKey): PeerKey | undefined {
  const { invitation } = membership.originOf(peer);
  const open = membership.invitations().find(({ key }) => key === invitation);
  return open?.uses === 1 ? open.issuer : membership.admitterOf(peer);
}

/**
 * A pause after this admin starts or meets another admin. During the pause it admits no host with a multi-use token,
 * because it may not have received the other admins' admissions yet.
 */
export class AdmissionPause {
  #endsAt: Millis = 0;
  /** The other admins that were reachable at the last update. Undefined before the first update. */
  #reachable: readonly PeerKey[] | undefined;

  /** Call it at the start of each step, with the number of other admins and those of them that this host reaches. */
  update(now: Millis, others: number, reachable: readonly PeerKey[]): void {
    if (this.#reachable === undefined && others > 0) this.#endsAt = now + afterLaunchMs;
    if (reachable.some((admin) => !this.#reachable?.includes(admin))) this.#endsAt = now + settleMs;
    this.#reachable = reachable;
  }

  isOver(now: Millis): boolean {
    return now >= this.#endsAt;
  }
}
