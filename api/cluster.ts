/**
 * The API's operations for hosts of the mesh that are also nodes of a Kubernetes cluster, and for reports of a stolen
 * token.
 */
import * as v from "valibot";
import { listOf } from "../base/json/schema.ts";
import { publicKey } from "./members.ts";
import { about, ChangeView, done, withChanged, word } from "./schema.ts";

/**
 * The maximum number of intruders (members that joined with a cluster's token but are none of its Nodes) in a report.
 * A single intruder is enough to raise the alert.
 */
export const intrudersMax = 32;

const cluster = about(word, "The cluster's name in the mesh.");
const host = about(word, "A host name, ID or key.");

export const clusterRoutes = {
  "PUT /v1/cluster/role": {
    summary: "Request that this host become a node of a cluster. On an admin, the request is approved immediately",
    request: v.object({ cluster }),
    answer: withChanged(v.object({ isApproved: v.boolean() })),
    errors: ["CLUSTER_UNKNOWN", "NODE_ROLE_REFUSED"],
  },
  "DELETE /v1/cluster/role": {
    summary: "Remove this host's node role and disconnect its pods. The host remains a member",
    answer: ChangeView,
    errors: ["NODE_ROLE_REFUSED"],
  },
  "PUT /v1/cluster/approvals/{host}": {
    summary: "Approve a host's request to be a node of a cluster",
    request: v.object({ host, cluster }),
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS", "NODE_ROLE_REFUSED"],
  },
  "DELETE /v1/cluster/approvals/{host}": {
    summary: "Revoke a host's node role approval",
    request: v.object({ host }),
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "POST /v1/cluster/agent": {
    summary: "Report that a Kubernetes agent is running alongside this router, and ask whether it may proceed",
    request: v.object({
      fingerprint: v.optional(about(publicKey, "The public recovery key of the mesh that the cluster belongs to.")),
      cluster: v.optional(cluster),
    }),
    answer: v.object({
      refusal: about(
        v.nullable(v.string()),
        "Why this host is not accepting pods, and how to fix it. Null if it is accepting pods.",
      ),
      session: about(
        v.string(),
        "Changes when the router restarts or the node role is reactivated. The agent must then resend all its objects.",
      ),
    }),
  },
  "PUT /v1/cluster/intruders": {
    summary: "Notify all hosts of members that joined with this cluster's token but have no matching Node",
    request: v.object({
      keys: listOf(publicKey, intrudersMax),
    }),
    answer: done,
  },
} as const;
