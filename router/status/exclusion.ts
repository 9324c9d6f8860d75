/** Explains why a mesh does not accept this host, with a remedy. */
import { formerMemberRemedy } from "../../base/remedies.ts";
import type { RouterStatus } from "./router-status.ts";

const joinAgain = {
  invitation: "run `weave invite` on an admin host, then run `weave reset` and `weave join TOKEN` on this host",
  password: "run `weave reset`, then `weave launch --password-file FILE HOST`",
  open: "run `weave reset`, then `weave launch --open HOST`",
};

/** Returns why the mesh refuses this host, with a remedy. Undefined if it is a member, or waits for its admission. */
export function exclusionOf({ members, mesh }: Pick<RouterStatus, "members" | "mesh">): string | undefined {
  const own = members.hosts.find(({ peer }) => peer === mesh.key);
  if (own?.state === "removed") {
    const admin = members.hosts.find(({ peer }) => peer === own.by)?.name || "an admin";
    return `${admin} removed this host from the mesh. To rejoin, ${joinAgain[members.admission]}. If it was removed by mistake, run \`weave host readmit ${own.id}\` on ${admin}`;
  }
  // A member ignores refusals, because any host can send one. Only a signed ejection counts.
  if (own !== undefined || mesh.refusedAs === undefined) return undefined;
  if (members.joinsByKey && mesh.refusedAs.code !== "not-a-member")
    return "the mesh rejected the cluster's token: the invitation has expired or was removed, or the admin that created it was demoted. Run `weave invite --cluster NAME` on an admin host, then run `helm upgrade` with the join value that it prints";
  if (members.joinsByKey)
    return `this host is waiting for an admin to admit its key. In Kubernetes, check that its Node exists, and check the weave-controller log. If the host was previously in the mesh outside this cluster, its key will be rejected. In that case, ${formerMemberRemedy}`;
  if (mesh.refusedAs.code === "invitation-expired")
    return `the mesh rejected this host: "${mesh.refusedAs.message}". If a clock is wrong, correct it. Run \`weave invite\` on an admin host, then run \`weave join TOKEN\` on this host`;
  const remedy = "To join, run `weave invite` on an admin host, then run `weave join TOKEN` on this host";
  return mesh.refusedAs.code === "invitation-invalid"
    ? `the mesh rejected this host because its invitation has expired, was removed or has already been used. ${remedy}. If the invitation is for ephemeral hosts and has only reached its host limit, this host will join automatically when a slot becomes free`
    : `the mesh rejected this host because no current admin admitted it. ${remedy}`;
}
