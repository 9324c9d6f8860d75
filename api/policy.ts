/** NetworkPolicy in the API. The objects that policies consist of are in `policy-types.ts`. */
import * as v from "valibot";
import { objectKinds } from "./policy-types.ts";
import { about, integer, type Json, word } from "./schema.ts";

const tier = v.picklist(["Admin", "Baseline"]);
const action = v.picklist(["Accept", "Deny", "Pass"]);
const ruleName = v.optional(about(v.string(), "The rule's name in the policy."));
const ownNetworks = about(
  v.array(v.string()),
  "The native Docker or podman networks to which the container is also attached. Policies do not cover them.",
);
const policyNamespace = about(v.string(), "Empty for a ClusterNetworkPolicy.");

export type PolicyStateView = Json<typeof PolicyStateView>;
export const PolicyStateView = v.object({
  state: about(
    v.picklist(["unused", "in-force", "failing"]),
    "unused: the router has no policies; failing: the kernel may have earlier rules or none, and `problem` has the reason.",
  ),
  problem: v.nullable(v.string()),
});

export type SelectionView = Json<typeof SelectionView>;
const SelectionView = v.object({
  selector: about(
    v.string(),
    "A human-readable description of the selectors, such as `app=web in the namespace shop`.",
  ),
  count: about(integer, "The matching containers or pods on all hosts."),
  offline: about(integer, "How many of `count` are on an offline host."),
  hidden: about(
    integer,
    "Additional containers that may match, because their host hides the value of a label that the selector tests.",
  ),
  containers: v.optional(
    about(
      v.array(v.object({ name: v.string(), host: v.nullable(v.string()), isOffline: v.boolean() })),
      "The matching containers. Present only in a policy that the request names.",
    ),
  ),
});

export const PolicyStatusRequest = v.object({
  policy: v.optional(about(v.string(), "Lists the matching containers of this policy: `namespace/name`, or a name.")),
});

export type PolicyView = Json<typeof PolicyView>;
export const PolicyView = v.object({
  namespace: policyNamespace,
  name: v.string(),
  tier: v.optional(about(tier, "Only a ClusterNetworkPolicy has a tier and a priority.")),
  priority: v.optional(integer),
  directions: about(v.array(v.picklist(["ingress", "egress"])), "The directions in which it applies to pods."),
  pods: about(v.array(v.string()), "The pods on this host that it selects, as `namespace/name`."),
  subjects: about(SelectionView, "The pods on all hosts that it selects."),
  rules: v.array(
    v.object({
      rule: about(v.string(), "`ingress 1`, numbered as in the policy."),
      selections: about(v.array(SelectionView), "The peers that the rule selects by their labels."),
      otherPeers: about(
        v.array(v.string()),
        "A description of its other peers: networks, domain names, or `any address`.",
      ),
      ports: about(v.nullable(v.array(v.string())), "Its ports, such as `TCP 5432`; null: all traffic."),
      name: ruleName,
      action: v.optional(about(action, "Absent in a NetworkPolicy, whose rules all accept.")),
      deniesOtherDomains: v.optional(
        about(v.boolean(), "A Deny rule that matches all pods and containers of other policy domains."),
      ),
      connections: about(
        v.nullable(integer),
        "New connections that the rule accepted or denied on this host; null: unknown, or a Pass rule.",
      ),
    }),
  ),
});

export type PolicyStatusView = Json<typeof PolicyStatusView>;
export const PolicyStatusView = v.object({
  ...PolicyStateView.entries,
  dropped: about(
    v.object({ egress: v.nullable(integer), ingress: v.nullable(integer) }),
    "New connections that policies denied on this host; null: unknown.",
  ),
  policies: v.array(PolicyView),
  meshPolicies: v.optional(
    about(
      v.array(PolicyView),
      "On a Kubernetes node, `policies` lists the cluster's policies, and this field lists the mesh's policies, which protect all containers that are not pods.",
    ),
  ),
  offlineHosts: v.optional(
    about(v.array(v.string()), "The hosts whose containers are counted as last announced. Absent if there are none."),
  ),
  otherClusters: v.optional(
    about(v.array(v.string()), "The clusters whose policies are not visible to this host. Absent if there are none."),
  ),
  uncovered: v.optional(
    about(
      v.array(v.object({ pod: v.string(), ownNetworks })),
      "The selected containers on this host that are also on other networks. Absent if there are none.",
    ),
  ),
});

export type NamedEndView = Json<typeof NamedEndView>;
const NamedEndView = v.object({
  address: about(v.nullable(v.string()), "Null for a sender that is a host, whose routes choose the address."),
  name: about(
    v.nullable(v.string()),
    "A host name, or a container or pod as `namespace/name`, followed by `@CLUSTER` or `@HOST` if it is in another policy domain.",
  ),
  ownNetworks: v.optional(
    about(ownNetworks, "For a container that a policy selects: its networks that policies do not cover."),
  ),
  floating: v.optional(about(v.boolean(), "Other containers or machines may have the address too.")),
});

export type NamedEndsView = Json<typeof NamedEndsView>;
export const NamedEndsView = v.object({
  from: NamedEndView,
  to: v.object({ ...NamedEndView.entries, address: v.string() }),
  warnings: v.optional(
    about(v.array(v.string()), "The hosts at either end that have no access until an admin approves them."),
  ),
});

export type PolicyAppliedView = Json<typeof PolicyAppliedView>;
export const PolicyAppliedView = v.object({
  warnings: v.optional(about(v.array(v.string()), "The hosts that have no access until an admin approves them.")),
  applied: v.array(
    v.object({
      namespace: policyNamespace,
      name: v.string(),
      selected: about(integer, "The number of the mesh's containers that the policy selects."),
      labels: about(
        v.array(v.string()),
        "Labels with which the policy would select a container, as `key=value`. `VALUE` stands for any value.",
      ),
    }),
  ),
});

/** The router validates each object separately. It refuses an invalid object, and still enforces the others. */
export const PolicyObjectsRequest = v.object({
  namespaces: about(v.array(v.unknown()), "`name` and `labels`."),
  pods: about(
    v.array(v.unknown()),
    "`namespace`, `name`, `uid`, `labels`, `addresses`; `ports` with `name`, `protocol` and `port`.",
  ),
  policies: about(v.array(v.unknown()), "`metadata` and `spec`, as in networking.k8s.io/v1."),
  clusterPolicies: v.optional(
    about(v.array(v.unknown()), "`metadata` and `spec`, as in policy.networking.k8s.io/v1alpha2."),
  ),
  nodes: v.optional(about(v.array(v.unknown()), "`name`, `labels`, `addresses` and `meshAddresses`.")),
});

const names = v.array(v.string());
export const PolicyChangesRequest = v.object({
  set: PolicyObjectsRequest,
  removed: about(
    v.object({
      namespaces: names,
      pods: names,
      policies: names,
      clusterPolicies: v.optional(names),
      nodes: v.optional(names),
    }),
    "Pods and policies as `namespace/name`, other objects by name.",
  ),
});

export type PolicyRefusalsView = Json<typeof PolicyRefusalsView>;
export const PolicyRefusalsView = v.object({
  refused: v.optional(
    about(
      v.array(v.object({ kind: v.picklist(objectKinds), name: v.string(), reason: v.string() })),
      "Objects that the router cannot enforce.",
    ),
  ),
});

const place = about(word, "An address, a host's name, or a container or pod as `name` or `namespace/name`.");
export const NamedEndsRequest = v.object({ from: place, to: place });
