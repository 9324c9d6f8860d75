/**
 * The invitation of a Kubernetes cluster (decision 0127). Only the cluster's controller has the token. It vouches for the keys of
 * its nodes, and admins sign their admissions. Only the invitation's issuer signs ejections, because it takes the addresses at once.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { decidingAdmin } from "./deciding-admin.ts";
import { shortId } from "./invitation.ts";
import { type MembersReply, type NamedPeer, refused } from "./members-types.ts";
import type { Membership } from "./membership.ts";

/** The name of a cluster that founds its mesh. */
export const foundingCluster = "kubernetes";

/** Two clusters with one name would eject each other's nodes. Undefined: a new invitation may have the name. */
export function clusterNameRefusal(membership: Membership, cluster: string, seconds: number): MembersReply | undefined {
  const isNode = ({ value }: { readonly value: NamedPeer }) =>
    membership.standingOf(value.peer).terms.cluster === cluster;
  if (cluster === foundingCluster && membership.admins().some(isNode))
    return refused("CLUSTER_NAME_TAKEN", `the cluster ${cluster} founded this mesh. Give another cluster another name`);
  const open = membership.invitations().find(({ terms, expires }) => terms.cluster === cluster && expires > seconds);
  return (
    open &&
    refused(
      "CLUSTER_NAME_TAKEN",
      `the cluster ${cluster} has an invitation. Give another cluster another name. To replace the token of ${cluster}, first run weave invite --cancel ${shortId(open.key)}`,
    )
  );
}

/** The admin that carries out a request of the cluster, or the reason why none will. `reachableAdmins`: sorted by key. */
export function adminForCluster(
  membership: Membership,
  invitation: PeerKey,
  ejects: boolean,
  reachableAdmins: readonly PeerKey[],
): PeerKey | MembersReply {
  const open = membership.invitations().find(({ key }) => key === invitation);
  if (open?.terms.cluster === undefined)
    return refused("INVITATION_UNKNOWN", "the cluster's invitation was cancelled, or its admin was dismissed");
  if (!ejects && !membership.invitation(invitation))
    return refused(
      "ADMIN_FULL",
      `the cluster's invitation admits no more nodes. On an admin, run weave invite --cancel ${shortId(invitation)} and weave invite --cluster ${open.terms.cluster}`,
    );
  const admin = ejects ? open.issuer : decidingAdmin(open, reachableAdmins);
  if (reachableAdmins.includes(admin)) return admin;
  return refused(
    "ADMIN_UNREACHABLE",
    `the admin ${membership.nameOf(admin)} ${ejects ? "ejects" : "admits"} this cluster's nodes, and is not reachable`,
  );
}
