/**
 * The statements with which an admin succeeds others. Records of a dismissed admin do not count, because an attacker
 * may have its key. So the successor first signs the state of every host itself (docs/decisions/0036-members.md).
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Membership } from "./membership.ts";
import { admissionOf, type HostStatement, isDeferred } from "./statement.ts";

export interface Succession {
  readonly self: PeerKey;
  readonly dismissed: ReadonlySet<PeerKey>;
  readonly present: ReadonlySet<PeerKey>;
  /** The current Unix time, in seconds. */
  readonly seconds: number;
}

/** The quarantine of an ejected host's addresses. It gives the user time to undo an ejection they did not ask for. */
export const releaseSeconds = 86_400;
/**
 * The most hosts for which a successor signs a statement although only dismissed admins have vouched for them. An
 * attacker with a dismissed admin's key could otherwise invent hosts until the successor can sign no more records.
 */
const inheritedMax = 16_384;

/** Returns the successor's statement about each member and each ejected host. Dismissed admins stay members. */
export function successionOf(
  membership: Membership,
  { self, dismissed, present, seconds }: Succession,
): readonly HostStatement[] {
  const certain: HostStatement[] = [];
  const inherited: HostStatement[] = [];
  for (const peer of membership.hosts()) {
    const statements = membership.statementsAbout(peer).map(({ statement }) => statement);
    // The ejection of a host that was later appointed admin is kept: it has no effect only while the host is an admin.
    const ejection = statements.find(({ author, value }) => value.ejected && (author === self || dismissed.has(peer)));
    const record = ejection ?? membership.standingOf(peer).proof.at(-1);
    if (!record || record.value.kind === "invitations") continue;
    const statement = record.value.kind === "admin" ? admissionOf(record.value, seconds) : record.value;
    const isDoubtful = (statement.ejected || statement.left) && dismissed.has(record.author) && !isDeferred(statement);
    const grace = isDoubtful ? releaseSeconds : statement.releaseSeconds;
    const isCertain = peer === self || present.has(peer) || statements.some(({ author }) => !dismissed.has(author));
    const group = isCertain ? certain : inherited;
    group.push({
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
 * Returns ejections for the hosts that lost their admission when an admin was dismissed. They must be signed under a
 * new recovery key, or these hosts' address records would become invalid: hosts accept address records only from keys
 * about which an admin has signed a statement.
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
