/** The members of a mesh, for display. */
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { hostIdOf } from "../../crypto/identity.ts";
import type { MemberRecords } from "./member-records.ts";
import type { HostStatus, MembersStatus } from "./members-types.ts";
import type { Membership } from "./membership.ts";
import { isAboutHost } from "./statement.ts";

/** Lists the hosts and the unexpired invitations. `secondsOn` returns the Unix time by a host's clock. */
export function listMembers(
  crypto: Crypto,
  mesh: MemberRecords | undefined,
  secondsOn: (host: PeerKey) => number,
): Pick<MembersStatus, "recoveryKey" | "hosts" | "invitations"> {
  if (!mesh) return { recoveryKey: undefined, hosts: [], invitations: [] };
  const { membership, recoveryKey } = mesh;
  return {
    recoveryKey,
    hosts: Array.from(membership.hosts()).flatMap((peer) => hostStatus(crypto, membership, peer) ?? []),
    invitations: membership
      .invitations()
      .filter(({ expires, issuer }) => expires > secondsOn(issuer))
      .map(({ key: invitation, ...rest }) => ({ invitation, ...rest })),
  };
}

function hostStatus(crypto: Crypto, membership: Membership, peer: PeerKey): HostStatus | undefined {
  const { state, proof, terms } = membership.standingOf(peer);
  const record = proof.at(-1);
  if (state === "unknown" || !record || !isAboutHost(record.value)) return undefined;
  const name = membership.nameOf(peer);
  const { at } = record.value;
  const id = hostIdOf(crypto, keyBytes(peer));
  const { invitation, releaseSeconds } = record.value.kind === "host" ? record.value : {};
  const wasRenamed = membership.namingOf(peer).renames > 0;
  const by = state === "admin" ? undefined : record.author;
  const statements = terms.networks ? membership.statementsAbout(peer).map(({ statement }) => statement) : [];
  const termsBy = statements.toSorted((a, b) => b.value.revision - a.value.revision)[0]?.author;
  return { peer, id, name, state, at, by, invitation, terms, termsBy, wasRenamed, releaseSeconds };
}
