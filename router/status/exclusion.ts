/** Explains why a mesh does not accept this host, with a remedy. */
import { formerMemberRemedy } from "../../base/remedies.ts";
import type { RouterStatus } from "./router-status.ts";

const joinAgain = {
  invitation: "run `weave invite` on an admin host, then here `weave reset` and `weave join TOKEN`",
  password: "run `weave reset`, then `weave launch --password-file FILE HOST`",
  open: "run `weave reset`, then `weave launch --open HOST`",
};

/** Returns why the mesh refuses this host, with a remedy. Undefined if it is a member, or waits for its admission. */
export function exclusionOf({ members, mesh }: Pick<RouterStatus, "members" | "mesh">): string | undefined {
  const own = members.hosts.find(({ peer }) => peer === mesh.key);
  if (own?.state === "removed") {
    const admin = members.hosts.find(({ peer }) => peer === own.by)?.name || "an admin";
    return `${admin} ejected this host from the mesh. To join again, ${joinAgain[members.admission]}. After a mistake, run \`weave host readmit ${own.id}\` on ${admin}`;
  }
  // A member ignores refusals, because any host can send one. Only a signed ejection counts.
  if (own !== undefined || mesh.refusedAs === undefined) return undefined;
  if (members.joinsByKey && mesh.refusedAs.code !== "not-a-member")
    return "the mesh refuses the cluster's token: it has expired or was cancelled, or its admin was dismissed. Run `weave invite --cluster NAME` on an admin host, and `helm upgrade` with the value join that it prints";
  if (members.joinsByKey)
    return `this host waits for an admin to admit its key. In Kubernetes, check that its Node exists, and read the log of weave-controller. If the host was in the mesh before, outside this cluster, its key is refused. In that case, ${formerMemberRemedy}`;
  if (mesh.refusedAs.code === "invitation-expired")
    return `the mesh refuses this host: "${mesh.refusedAs.message}". If a clock is wrong, set it. Run \`weave invite\` on an admin host, then here \`weave join TOKEN\``;
  const remedy = "To join, run `weave invite` on an admin host, then here `weave join TOKEN`";
  return mesh.refusedAs.code === "invitation-invalid"
    ? `the mesh refuses this host because its invitation is expired, cancelled or used. ${remedy}. If a token for ephemeral hosts is only full, this host joins by itself when a place is free`
    : `the mesh refuses this host because no current admin admitted it. ${remedy}`;
}
