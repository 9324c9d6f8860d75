/** Policies and allowlists that are suggested from the recorded flows. */
import * as v from "valibot";
import { AllowlistOwner } from "./allowlists.ts";
import { FlowRecordView } from "./mesh-map.ts";
import { about, integer, type Json, word } from "./schema.ts";

const texts = v.array(v.string());

export type WatchingHostView = Json<typeof WatchingHostView>;
export const WatchingHostView = v.omit(FlowRecordView, ["flows"]);
const hosts = about(v.array(WatchingHostView), "The hosts that were asked for their records, this host first.");

const connection = {
  protocol: about(v.string(), "The protocol, as in `FlowView`."),
  port: v.nullable(integer),
};

export type OmittedConnectionView = Json<typeof OmittedConnectionView>;
const OmittedConnectionView = v.object({
  direction: v.picklist(["ingress", "egress"]),
  peer: about(v.string(), "A human-readable description of the connection's other end."),
  ...connection,
  reason: about(
    v.picklist(["denied", "unanswered", "no-port", "no-label", "no-identity", "too-many", "existing-policy"]),
    "denied: a policy denied it; unanswered: the server never replied; no-port: a rule cannot name the protocol; no-label: no selector distinguishes the peer from other containers; no-identity: policies do not recognize the peer's address as a container address; too-many: the policy has no room for it; existing-policy: a rule for it could allow something that an existing policy denies.",
  ),
});

export type SuggestedServiceView = Json<typeof SuggestedServiceView>;
const SuggestedServiceView = v.object({
  namespace: v.string(),
  name: about(v.string(), "The service's name, derived from the labels of its containers."),
  hosts: about(texts, "The IDs of the hosts on which it runs or ran."),
  manifests: about(
    v.array(v.unknown()),
    "A NetworkPolicy. If the service's containers used DNS names, it is followed by ClusterNetworkPolicies that accept these names.",
  ),
  blocks: about(v.record(v.string(), v.string()), "For each `cidr` in the manifests, whose addresses these are."),
  names: about(texts, "The external DNS names to which it connected."),
  egressLabel: about(
    v.nullable(v.string()),
    "The suggested value of the `weave.egress` label. Null if the service used no DNS name, is a pod, or has peers that the label cannot list.",
  ),
  omitted: about(v.array(OmittedConnectionView), "Recorded flows that the manifests do not allow."),
  limitedBy: about(texts, "The existing policies that caused a rule to be narrowed or omitted."),
});

export const PolicySuggestionRequest = v.object({
  namespace: v.optional(
    about(word, "Suggest policies only for services in this namespace. Defaults to all namespaces."),
  ),
});

export type PolicySuggestionView = Json<typeof PolicySuggestionView>;
export const PolicySuggestionView = v.object({
  hosts,
  cluster: about(
    v.nullable(v.string()),
    "The cluster whose pods the policies are for; apply them with kubectl. Empty if the cluster has no name. Null if the policies are for containers.",
  ),
  services: v.array(SuggestedServiceView),
  unlabelled: about(texts, "The running containers that get no policy, because no label names their service."),
  otherClusters: about(
    texts,
    "The clusters whose pods get no policy, because a file can cover only one policy domain.",
  ),
  otherPolicies: about(texts, "The enforced policies that also select these containers and are not replaced."),
});

export type SuggestedListView = Json<typeof SuggestedListView>;
const SuggestedListView = v.object({
  list: about(v.nullable(AllowlistOwner), "The allowlist to extend. Null if the container has none."),
  entries: about(texts, "The current entries, followed by the added ones."),
  added: v.array(
    v.object({
      entry: v.string(),
      reason: about(
        v.picklist(["connected", "resolved", "denied"]),
        "connected: the container has connected to it; resolved: it has only resolved the name; denied: the allowlist has denied it.",
      ),
    }),
  ),
});

export type AllowlistSuggestionView = Json<typeof AllowlistSuggestionView>;
export const AllowlistSuggestionView = v.object({
  lists: about(
    v.array(SuggestedListView),
    "One item for each applicable allowlist, starting with the container's own. There is always at least one.",
  ),
  omitted: about(
    v.array(
      v.object({
        peer: about(v.string(), "The destination's name or address."),
        ...connection,
        reason: about(
          v.picklist(["unanswered", "dns-server", "no-entry"]),
          "unanswered: the server never replied; dns-server: the entry would allow queries for any name; no-entry: no entry allows the destination safely.",
        ),
      }),
    ),
    "Recorded flows that get no entry.",
  ),
  incomplete: about(texts, "Why the allowlists may not work as they are, one sentence per reason."),
});
