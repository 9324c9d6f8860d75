/**
 * The *node role*: a host of the mesh is also a node of a Kubernetes cluster (decision 0187). The host's root requests
 * the role, and an admin approves that request. Request and approval are shared values, which gossip takes to all
 * hosts. They do not change the terms on which the host joined the mesh, so the cluster's token has no power over the
 * host.
 */
import * as v from "valibot";
import type { NodeRoleView } from "../../api/members.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { isClusterName } from "../../mesh/members/terms.ts";
import { SharedValue } from "../shared-value.ts";

export const requestIdBytes = 8;

const request = {
  cluster: v.pipe(v.string(), v.check(isClusterName)),
  /** A random id in hexadecimal. Each request has a new id, so that an old approval cannot approve a later request. */
  id: v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/)),
};

/**
 * Each host's request for the node role. A request is kept after the role has ended, because the host must go on
 * refusing pods: its container runtime still has weave's CNI configuration.
 */
export const roleRequests = new SharedValue({
  name: "KEY/node-role",
  schema: v.object({ ...request, hasEnded: v.boolean() }),
  // A host that an admin later confines to some networks must still be able to write this value, to end its request.
  isWithin: () => true,
});

/** The approval of each host's request for the node role. Only admins can write these values. */
export const roleApprovals = new SharedValue({
  name: "node-role/KEY",
  restricts: "members",
  schema: v.object(request),
});

/** Returns the host's latest request for the node role with its state, or null if the host never made one. O(1). */
export function nodeRoleOf(values: Pick<SharedValuesView, "get">, host: PeerKey): NodeRoleView {
  const asked = roleRequests.read(values.get(roleRequests.nameOf({ host })));
  if (asked === undefined) return null;
  const { cluster, id, hasEnded } = asked;
  if (hasEnded) return { cluster, state: "ended" };
  const approval = roleApprovals.read(values.get(roleApprovals.nameOf({ host })));
  return { cluster, state: approval?.id === id && approval.cluster === cluster ? "approved" : "requested" };
}

/** Whether a change of the shared value with this name may begin or end a role. */
export function isAboutNodeRoles(name: string): boolean {
  return roleRequests.keyOf(name) !== undefined || roleApprovals.keyOf(name) !== undefined;
}
