/** `weave cluster join`, `approve`, `revoke` and `leave`. */

import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import { findHost } from "../../api/host-lookup.ts";
import type { MemberView } from "../../api/members.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { note, type OutputOptions, print } from "../output.ts";

export async function join(cluster: string, { json = false }: OutputOptions): Promise<void> {
  const answer = await requestNodeRole(new WeaveClient(), cluster);
  print({ json }, answer, ({ approveCommand }) =>
    approveCommand === null
      ? `this host is a node of ${cluster}`
      : `this host has requested to become a node of ${cluster}. To approve it, run this on an admin host:\n\n  ${approveCommand}`,
  );
}

/**
 * Requests the node role, with which this host is also a node of a Kubernetes cluster. In the result, `approveCommand`
 * is the command that an admin must still run, or null if the host has the role already.
 */
export async function requestNodeRole(client: WeaveClient, cluster: string) {
  const { changed, isApproved } = await client.call("PUT /v1/cluster/role", { cluster });
  const { router } = await client.call("GET /v1/status");
  await warnIfAdminNode(client);
  return { changed, cluster, approveCommand: isApproved ? null : `weave cluster approve ${router.name} ${cluster}` };
}

export async function approve(host: string, cluster: string, { json = false }: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  const { changed } = await client.call("PUT /v1/cluster/approvals/{host}", { host, cluster });
  await warnIfAdminNode(client, host);
  print({ json }, { changed, host, cluster }, () => `${host} is a node of ${cluster}\n${returnAdvice}`);
}

const returnAdvice =
  "If it was a node before, its old pods have no network. Delete them: kubectl delete pods -A --field-selector spec.nodeName=NODE,spec.hostNetwork=false";

export async function revoke(host: string, cluster: string | undefined, options: WaitOptions): Promise<void> {
  const client = new WeaveClient();
  const role = (await memberOf(client, host))?.nodeRole;
  if (cluster !== undefined && role && role.cluster !== cluster)
    throw invalidField("cluster", `${host} has joined cluster ${role.cluster}, not ${cluster}`);
  const { changed } = await client.call("DELETE /v1/cluster/approvals/{host}", { host });
  await printEnforced(client, options, { kinds: ["members"] }, { changed, host }, () =>
    changed ? `${host} is no longer a node. Remove its Node with kubectl delete node` : `${host} was not approved`,
  );
}

export async function leave({ json = false }: OutputOptions): Promise<void> {
  const answer = await new WeaveClient().call("DELETE /v1/cluster/role");
  print({ json }, answer, ({ changed }) =>
    changed
      ? "this host has left the cluster. If it was a node, its pods have lost their network; remove the Node with kubectl delete node"
      : "this host has no node role",
  );
}

/** Warns if `host` (default: this host) is both an admin and a node, because the cluster then controls the mesh. */
export async function warnIfAdminNode(client: WeaveClient, host?: string): Promise<void> {
  const { name, state, nodeRole } = (await memberOf(client, host)) ?? {};
  if (state !== "admin" || nodeRole?.state !== "approved") return;
  note(`weave: warning: ${name} is an admin of the mesh, and the admins of cluster ${nodeRole.cluster} have root access to all of its nodes.
They, and anyone who can run a privileged pod, can now invite and remove hosts, change any policy, and read the recovery phrase if it is still on that host's disk.
To avoid that, run weave admin rotate on a host that is not a node, then run weave invite --cluster ${nodeRole.cluster} there to get a new token.`);
}

/** Finds a member by its name, id or key. Without `host`, returns this host's own entry. */
async function memberOf(client: WeaveClient, host?: string): Promise<MemberView | undefined> {
  const { members } = await client.call("GET /v1/members");
  const meant = host ?? (await client.call("GET /v1/status")).router.id;
  return findHost(meant, members, (member) => member.state !== "removed");
}
