/**
 * The statements with which an admin succeeds others. Records of a dismissed admin do not count, because an attacker may have
 * its key. So the successor first signs the state of every host itself (docs/decisions/0036-members.md).
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Membership } from "./membership.ts";
import { admissionOf, type HostStatement, isDeferred } from "./statement.ts";

export interface Succession {
  readonly self: PeerKey;
  readonly dismissed: ReadonlySet<PeerKey>;
  readonly present: ReadonlySet<PeerKey>;
  /** The current Unix time. */
  readonly seconds: number;
}

/** The time for the user to undo an ejection that they did not ask for, before the host loses its addresses. */
export const releaseSeconds = 86_400;
/** Hosts that only dismissed admins know. An attacker could otherwise use up the successor's records with invented keys. */
const inheritedMax = 16_384;

/** A statement for each member and each ejected host. Dismissed admins stay members. */
export function successionOf(
  membership: Membership,
  { self, dismissed, present, seconds }: Succession,
): readonly HostStatement[] {
  const certain: HostStatement[] = [];
  const inherited: HostStatement[] = [];
  for (const peer of membership.hosts()) {
    const statements = membership.statementsAbout(peer).map(({ statement }) => statement);
    // An appointment hides an ejection, and does not undo it.
    const ejection = statements.find(({ author, value }) => value.ejected && (author === self || dismissed.has(peer)));
    const record = ejection ?? membership.standingOf(peer).proof.at(-1);
    if (!record || record.value.kind === "invitations") continue;
    const statement = record.value.kind === "admin" ? admissionOf(record.value, seconds) : record.value;
    const isDoubtful = (statement.ejected || statement.left) && dismissed.has(record.author) && !isDeferred(statement);
    const grace = isDoubtful ? releaseSeconds : statement.releaseSeconds;
    const isCertain = peer === self || present.has(peer) || statements.some(({ author }) => !dismissed.has(author));
    (isCertain ? certain : inherited).push({
      ...statement,
      releaseSeconds: grace,
      ...membership.originOf(peer),
      ...membership.namingOf(peer),
      termsUnknown: !membership.knowsTermsOf(peer),
    });
  }
  const membersFirst = inherited.toSorted((a, b) => Number(a.ejected) - Number(b.ejected));
  return [...certain, ...membersFirst.slice(0, inheritedMax)];
}

/**
 * Ejections of the hosts that lost their admission with a dismissal. A new recovery key needs them, because hosts accept
 * address records only from keys about which an admin signed a statement.
 */
export function formerMembersOf(membership: Membership, seconds: number): readonly HostStatement[] {
  return [...membership.hosts()]
    .filter((peer) => membership.standingOf(peer).proof.length === 0)
    .slice(0, inheritedMax)
    .map((peer) => ({
      ...admissionOf({ peer, name: membership.nameOf(peer) }, seconds),
      ...membership.originOf(peer),
      ejected: true,
      releaseSeconds,
      termsUnknown: !membership.knowsTermsOf(peer),
    }));
}
