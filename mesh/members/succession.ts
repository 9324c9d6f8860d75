/**
 * The statements with which an admin succeeds others. Records of a dismissed admin do not count, because an attacker
 * may have its key. So the successor first signs the state of every host itself (docs/decisions/0036-members.md).
 */
import type { PeerKey } from "../../base/host-id.ts";
import { abridged } from "../../base/lists.ts";
import { hasForgettableTerms } from "./floor.ts";
import type { Membership } from "./membership.ts";
import { admissionOf, type HostStatement, isAboutHost, isDeferred, statementsMax } from "./statement.ts";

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
 * The most members, and the most former hosts, for which a successor signs a statement although only dismissed admins
 * have vouched for them. An attacker with a dismissed admin's key could otherwise invent hosts until the successor can
 * sign no more records.
 */
const inheritedMax = 16_384;
const namesShown = 10;

/** Returns the successor's statement about each member and each ejected host. Dismissed admins stay members. */
export function successionOf(
  membership: Membership,
  { self, dismissed, seconds }: Succession,
): readonly HostStatement[] {
  const repeated: HostStatement[] = [];
  for (const peer of membership.hosts()) {
    const statements = membership.statementsAbout(peer).map(({ statement }) => statement);
    // The ejection of a host that was later appointed admin is kept: it has no effect only while the host is an admin.
    const ejection = statements.find(({ author, value }) => value.ejected && (author === self || dismissed.has(peer)));
    const record = ejection ?? membership.standingOf(peer).proof.at(-1);
    if (!record || !isAboutHost(record.value)) continue;
    const statement = record.value.kind === "admin" ? admissionOf(record.value, seconds) : record.value;
    const isUncertain = (statement.ejected || statement.left) && dismissed.has(record.author) && !isDeferred(statement);
    const grace = isUncertain ? releaseSeconds : statement.releaseSeconds;
    repeated.push({
      ...statement,
      basis: undefined,
      releaseSeconds: grace,
      ...membership.originOf(peer),
      ...membership.namingOf(peer),
      termsUnknown: !membership.knowsTermsOf(peer),
    });
  }
  return repeated;
}

/**
 * Returns ejections for the known hosts without a valid admission, such as dismissed admins. They must be signed under a
 * new recovery key, or these hosts' address records would become invalid: hosts accept address records only from keys
 * about which an admin has signed a statement.
 */
export function formerMembersOf(membership: Membership, seconds: number): readonly HostStatement[] {
  return [...membership.hosts()]
    .filter((peer) => membership.standingOf(peer).proof.length === 0)
    .map((peer) => ({
      ...admissionOf({ peer, name: membership.nameOf(peer) }, seconds),
      ...membership.originOf(peer),
      ejected: true,
      releaseSeconds,
    }));
}

/**
 * Divides the statements into those that the successor has room for, and the least important ones, which the caller
 * must report with `lossWarnings`. Refusing the succession instead would let an attacker who invents hosts stay an
 * admin.
 * @param signed the records that the successor has under the recovery key that will count
 */
export function withinLimits(
  membership: Membership,
  statements: readonly HostStatement[],
  { self, dismissed, present }: Succession,
  signed: { readonly records: number; isAbout(peer: PeerKey): boolean },
): Record<"kept" | "omitted", readonly HostStatement[]> {
  const isVouchedFor = (peer: PeerKey) =>
    peer === self ||
    present.has(peer) ||
    membership.statementsAbout(peer).some(({ statement }) => !dismissed.has(statement.author));
  const ranked = statements
    .map((statement) => ({ statement, rank: rankOf(membership, statement), isVouched: isVouchedFor(statement.peer) }))
    .toSorted(
      (a, b) => a.rank - b.rank || Number(b.isVouched) - Number(a.isVouched) || b.statement.at - a.statement.at,
    );
  // One record stays free for the successor's invitations.
  const room = { records: statementsMax - signed.records - 1, members: inheritedMax, former: inheritedMax };
  const kept: HostStatement[] = [];
  const omitted: HostStatement[] = [];
  for (const { statement, isVouched } of ranked) {
    const group = isAdmission(statement) ? "members" : "former";
    const isNew = !signed.isAbout(statement.peer);
    if ((isNew && room.records <= 0) || (!isVouched && room[group] === 0)) {
      omitted.push(statement);
      continue;
    }
    kept.push(statement);
    if (isNew) room.records--;
    if (!isVouched) room[group]--;
  }
  return { kept, omitted };
}

/** Ranks a statement by the harm of losing it; 0 is the most harmful. */
function rankOf(membership: Membership, statement: HostStatement): number {
  const { peer, ejected, keepsToken } = statement;
  if (isAdmission(statement)) return 0;
  // Without its ejection, a host that admitted itself with the password would be a member again.
  if (membership.passwordAdmissionOf(peer)) return 1;
  // This host lost its admission with an earlier dismissal, so the statement only keeps its address records valid.
  if (membership.standingOf(peer).proof.length === 0) return 4;
  // A host that a user locked out ranks above an ephemeral host that left or timed out.
  return ejected && !keepsToken ? 2 : 3;
}

function isAdmission({ ejected, left }: HostStatement): boolean {
  return !ejected && !left;
}

/** Tells the user what the `omitted` statements have cost. `after` is the membership after the succession. */
export function lossWarnings(omitted: readonly HostStatement[], after: Membership): readonly string[] {
  const warningAbout = (isAffected: (statement: HostStatement) => boolean, what: string, remedy: string) => {
    const names = omitted.filter(isAffected).map(({ name }) => name);
    if (names.length === 0) return [];
    return `the new admin cannot store the records of all hosts, so ${what}: ${abridged(names, namesShown)}. ${remedy}`;
  };
  return [
    warningAbout(
      (statement) => isAdmission(statement) && !after.isMember(statement.peer),
      "these offline hosts are no longer members",
      "If the old admin was compromised, most of these hosts may be fake. To readmit a legitimate host, run weave invite here and weave join TOKEN on that host",
    ),
    warningAbout(
      (statement) => !isAdmission(statement) && after.isMember(statement.peer),
      "these removed hosts are members again",
      "Remove them with weave host rm",
    ),
    warningAbout(
      (statement) => !isAdmission(statement) && !after.isMember(statement.peer) && !after.ejectionOf(statement.peer),
      "it no longer records that these hosts left or were removed",
      "They need a token to rejoin. If weave status ipam still shows addresses for any of them, reclaim the addresses with weave host rm",
    ),
  ].flat();
}

/**
 * Names the absent ephemeral hosts that the successor has adopted. It cannot tell whether they are merely cut off, or
 * have departed without its knowledge.
 */
export function absenceWarnings(after: Membership, { present }: Succession): readonly string[] {
  const names = [...after.hosts().difference(present)]
    .filter((peer) => after.isMember(peer) && hasForgettableTerms(after.standingOf(peer)))
    .map((peer) => after.nameOf(peer));
  if (names.length === 0) return [];
  return [
    `these ephemeral hosts are unreachable but remain members until they time out: ${abridged(names, namesShown)}. If this host was offline, those hosts may have left long ago. Remove any that have left with weave host rm`,
  ];
}
