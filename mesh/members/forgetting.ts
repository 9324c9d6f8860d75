/** Decides when an admin signs a floor (floor.ts), and which departed hosts the mesh forgets with it. */
import type { PeerKey } from "../../base/host-id.ts";
import { maxOf } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { type FloorStatement, floorsOf, isForgettable, keptMax } from "./floor.ts";
import type { MemberRecords } from "./member-records.ts";
import type { Membership } from "./membership.ts";

/** How long the mesh remembers a departed ephemeral host. */
export const retentionSeconds = 7 * 86_400;
const checkEveryMs: Millis = 3_600_000;
/** The time that an admin with a restored disk gets to receive its lost statements, which a floor could void. */
const catchUpMs: Millis = 120_000;

export class FloorTimer {
  /** Undefined while this host reaches no other member. */
  #dueAt: Millis | undefined;

  /** Whether it is time to look for hosts to forget. Call it in each step. */
  takeDue(now: Millis, isConnected: boolean): boolean {
    this.#dueAt = isConnected ? (this.#dueAt ?? now + catchUpMs) : undefined;
    if (this.#dueAt === undefined || now < this.#dueAt) return false;
    this.#dueAt = now + checkEveryMs;
    return true;
  }
}

/**
 * Returns the admin's next floor, or undefined if it has no host to forget. Cost: O(hosts).
 * @param neededByRing the hosts on which the ownership of addresses depends
 * @param seconds the current Unix time
 */
export function nextFloor(
  { records, membership }: MemberRecords,
  admin: PeerKey,
  neededByRing: ReadonlySet<PeerKey>,
  seconds: number,
): FloorStatement | undefined {
  const kept = basesInUse(membership, admin);
  let newestForgotten: number | undefined;
  for (const { value, version } of records.inCoverGroup(admin).toSorted((a, b) => a.version - b.version)) {
    if (value.kind !== "host") continue;
    if (neededByRing.has(value.peer) || !mayForget(membership, admin, value.peer, seconds)) kept.push(version);
    else if (kept.length <= keptMax) newestForgotten = version;
  }
  if (newestForgotten === undefined) return undefined;
  const below = maxOf([newestForgotten + 1, ...floorsOf(records, admin).map(({ value }) => value.below)]);
  return { kind: "floor", below, kept: new Set(kept.filter((version) => version < below)) };
}

/** Returns the versions of the admin's admissions on which the renames and confinements of current members rest. */
function basesInUse(membership: Membership, admin: PeerKey): number[] {
  return [...membership.hosts()]
    .flatMap((peer) => (membership.isMember(peer) ? membership.statementsAbout(peer) : []))
    .flatMap(({ statement: { value } }) =>
      value.basis?.author === admin && !membership.hasLostBasis(value) ? value.basis.version : [],
    );
}

/** Whether the host departed long enough ago, and stays out of the mesh without this admin's statement. */
function mayForget(membership: Membership, admin: PeerKey, peer: PeerKey, seconds: number): boolean {
  const ending = membership.ejectionOf(peer);
  if (!ending || seconds < ending.value.at + retentionSeconds || membership.wasAdmin(peer)) return false;
  const statements = membership.statementsAbout(peer).map(({ statement }) => statement);
  if (!statements.every(({ value }) => isForgettable(value))) return false;
  // Admissions go first, because one that outlived the ejection would make the host a member again.
  const admitters = statements.flatMap(({ author, value }) => (value.ejected || value.left ? [] : author));
  return admitters.length === 0 || admitters.includes(admin);
}
