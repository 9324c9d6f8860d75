/**
 * The invitation of a Kubernetes cluster (decision 0127). Only the cluster's controller has the token. The controller
 * vouches for the keys of its nodes, and admins sign their admissions. Only the admin that issued the invitation signs
 * ejections, because the ejecting admin reclaims the node's addresses at once, and two admins must not both do that.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { formerMemberRemedy } from "../../base/remedies.ts";
import { decidingAdmin } from "./deciding-admin.ts";
import { changeRefused, type MembersReply, type NamedPeer } from "./members-types.ts";
import type { Membership } from "./membership.ts";

/** The name of a cluster that founds its mesh. */
export const foundingCluster = "kubernetes";

/**
 * Returns the refusal if the cluster name is in use, or undefined if a new invitation may have it.
 * Two clusters with the same name would eject each other's nodes.
 */
export function clusterNameRefusal(membership: Membership, cluster: string, seconds: number): MembersReply | undefined {
  const isNode = ({ value }: { readonly value: NamedPeer }) =>
    membership.standingOf(value.peer).terms.cluster === cluster;
  if (cluster === foundingCluster && membership.admins().some(isNode))
    return changeRefused(
      "CLUSTER_NAME_TAKEN",
      `cluster ${cluster} bootstrapped this mesh. Choose a different name for the new cluster`,
    );
  const open = membership.invitations().find(({ terms, expires }) => terms.cluster === cluster && expires > seconds);
  return (
    open &&
    changeRefused(
      "CLUSTER_NAME_TAKEN",
      `cluster ${cluster} already has an invitation. To add another cluster, choose a different name. To replace the token for ${cluster}, run weave invite --cluster ${cluster} --replace`,
    )
  );
}

/** Returns the admin that carries out a cluster's request, or a refusal. `reachableAdmins` must be sorted by key. */
export function adminForCluster(
  membership: Membership,
  invitation: PeerKey,
  ejects: boolean,
  reachableAdmins: readonly PeerKey[],
): PeerKey | MembersReply {
  const open = membership.invitations().find(({ key }) => key === invitation);
  if (open?.terms.cluster === undefined)
    return changeRefused(
      "INVITATION_UNKNOWN",
      "the cluster's invitation was removed, or the admin that created it was demoted",
    );
  if (!ejects && !membership.invitation(invitation))
    return changeRefused(
      "ADMIN_FULL",
      `the cluster's invitation cannot admit any more nodes. On an admin host, run weave invite --cluster ${open.terms.cluster} --replace`,
    );
  const admin = ejects ? open.issuer : decidingAdmin(open, reachableAdmins);
  if (reachableAdmins.includes(admin)) return admin;
  return changeRefused(
    "ADMIN_UNREACHABLE",
    `admin ${membership.nameOf(admin)}, which ${ejects ? "removes" : "admits"} this cluster's nodes, is not reachable`,
  );
}

/**
 * Whether the key may be admitted as a node of `cluster`. A cluster can ask for any key and can eject its nodes, so
 * it could otherwise eject any host. Only keys without a known admission qualify, and the cluster's own former nodes
 * that have left.
 */
export function mayBecomeNode(membership: Membership, peer: PeerKey, cluster: string): boolean {
  if (membership.standingOf(peer).state !== "unknown") return false;
  return !membership.knowsTermsOf(peer) || membership.originOf(peer).terms.cluster === cluster;
}

/** Returns the refusal of a request to admit a node, if the key is not a member and `cluster` may not admit it. */
export function nodeKeyRefusal(membership: Membership, node: NamedPeer, cluster: string): MembersReply | undefined {
  if (membership.isMember(node.peer) || mayBecomeNode(membership, node.peer, cluster)) return undefined;
  return changeRefused(
    "NODE_KEY_REFUSED",
    membership.standingOf(node.peer).state === "removed"
      ? `the key of ${node.name} was removed from the mesh. If the node does not automatically rejoin with a new key, run weave status on it`
      : `the key of ${node.name} was previously used in the mesh outside cluster ${cluster}. To admit the node, ${formerMemberRemedy}`,
  );
}
