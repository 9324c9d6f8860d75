/** Why a mesh refuses an authenticated peer, and the records that show it to the peer. */
import type { PeerKey } from "../../base/host-id.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import { authorOf, decodeRecords, encodeRecords } from "../../gossip/signed-record.ts";
import { mayBecomeNode } from "./clusters.ts";
import { decodeCredentials, encodeCredentials } from "./credentials.ts";
import type { MemberRecords } from "./member-records.ts";
import { firstValidVersion } from "./statement.ts";

/** A refusal must fit into a handshake frame (mesh/wire.ts). A floor of this size keeps about 500 statements. */
const floorBytesMax = 4_200;

/**
 * Returns why the peer may not connect, or undefined if it may. `credentials` come from the peer's hello.
 * `secondsOn` returns the Unix time by a host's clock.
 */
export function whyRefuse(
  mesh: MemberRecords,
  self: PeerKey,
  peer: PeerKey,
  credentials: Uint8Array,
  secondsOn: (host: PeerKey) => number,
): RefusalCode | undefined {
  const { membership } = mesh;
  if (membership.isMember(peer)) return membership.shortIds.isDisplaced(peer) ? "duplicate-id" : undefined;
  if (membership.standingOf(peer).state === "removed") return "removed";
  // This host does not know the mesh's members yet, or the peer's credentials are still on their way into our records.
  // The peer dials again soon.
  if (membership.standingOf(self).state === "unknown") return "admission-pending";
  const { records, invitation } = decodeCredentials(credentials);
  if (mesh.admitsDirectly(peer, records)) return undefined;
  const open = invitation && membership.invitation(invitation.invitation);
  if (open && membership.shortIds.isTaken(peer)) return "duplicate-id";
  const cluster = open?.terms.cluster;
  if (cluster !== undefined && !mayBecomeNode(membership, peer, cluster)) return "not-a-member";
  // The expiry is judged by the issuer's clock, because that clock has set it.
  if (open) return open.expires > secondsOn(open.issuer) ? "admission-pending" : "invitation-expired";
  if (invitation) return "invitation-invalid";
  return mesh.lacks(withoutDismissed(mesh, records)) ? "admission-pending" : "not-a-member";
}

/**
 * Returns the message for an expired invitation, with the expiry by the issuer's clock and this host's time `seconds`.
 * The message names no host, because the peer that receives it is not a member.
 */
export function expiryText(mesh: MemberRecords, credentials: Uint8Array, seconds: number): string | undefined {
  const shown = decodeCredentials(credentials).invitation;
  const open = shown && mesh.membership.invitation(shown.invitation);
  if (!open) return undefined;
  const time = (unixTime: number) => `${new Date(1_000 * unixTime).toISOString().slice(0, 19).replace("T", " ")} UTC`;
  return `the invitation expired at ${time(open.expires)} according to the admin that created it; the rejecting host's clock shows ${time(seconds)}`;
}

/**
 * Returns the records that prove a refusal to the peer, encoded as credentials: its ejection or the floor that voids
 * its admission, and dismissals of the peer or of its admin. A host that may have been forgotten also gets
 * the challenge for its next attempt (join-time.ts). The result is empty if there is nothing to send.
 */
export function refusalProof(mesh: MemberRecords, peer: PeerKey, credentials: Uint8Array): Uint8Array {
  const { membership } = mesh;
  const { records: shown, invitation } = decodeCredentials(credentials);
  const open = invitation && membership.invitation(invitation.invitation);
  const challenge = open && mesh.joinChallenge(open, peer);
  const floor = mesh.floorAgainst(peer, shown);
  const floors = floor && floor.bytes.length <= floorBytesMax ? [floor] : [];
  const signers = new Set(decodeRecords(shown)?.map(authorOf));
  // The appointment of an admin that was dismissed before proves that dismissal.
  const dismissals = membership
    .appointments()
    .filter(({ value }) => firstValidVersion(value) > 0 && (value.peer === peer || signers.has(value.peer)));
  const records = membership.isMember(peer)
    ? []
    : [...new Set([...membership.standingOf(peer).proof, ...dismissals, ...floors])];
  if (records.length === 0 && !challenge) return new Uint8Array(0);
  return encodeCredentials({ records: encodeRecords(records), invitation: undefined, challenge });
}

/**
 * Removes the records that a dismissal has voided from the records in a peer's credentials. They are never stored, so
 * the peer must not wait for them to be merged.
 */
export function withoutDismissed(mesh: MemberRecords, records: Uint8Array): Uint8Array {
  return encodeRecords((decodeRecords(records) ?? []).flatMap((bytes) => (mesh.isVoid(bytes) ? [] : { bytes })));
}
