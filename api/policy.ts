/** NetworkPolicy in the API. The objects that policies consist of are in `policy-types.ts`. */
import * as v from "valibot";
import { wholeNumber } from "../base/json/schema.ts";
import { objectKinds } from "./policy-types.ts";
import { about, integer, type Json, word } from "./schema.ts";

const protocol = v.picklist(["TCP", "UDP", "SCTP"]);
const tier = v.picklist(["Admin", "Baseline"]);
const action = v.picklist(["Accept", "Deny", "Pass"]);
const ruleName = v.optional(about(v.string(), "The rule's name in the policy."));
const ownNetworks = about(
  v.array(v.string()),
  "The networks of Docker or podman itself to which the container is also attached. Policies do not cover them.",
);
const policyNamespace = about(v.string(), "Empty for a ClusterNetworkPolicy.");

export type PolicyStateView = Json<typeof PolicyStateView>;
export const PolicyStateView = v.object({
  state: about(
    v.picklist(["unused", "in-force", "failing"]),
    "unused: the router has no policies; failing: the previous policies stay in force, and `problem` has the reason.",
  ),
  problem: v.nullable(v.string()),
});

export type PolicyView = Json<typeof PolicyView>;
export const PolicyView = v.object({
  namespace: policyNamespace,
  name: v.string(),
  tier: v.optional(about(tier, "Only a ClusterNetworkPolicy has a tier and a priority.")),
  priority: v.optional(integer),
  directions: about(v.array(v.picklist(["ingress", "egress"])), "The directions in which it applies to pods."),
  pods: about(v.array(v.string()), "The pods of this host that it selects, as `namespace/name`."),
  rules: v.array(
    v.object({
      rule: about(v.string(), "`ingress 1`, numbered as in the policy."),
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
    "New connections that policies refused on this host; null: unknown.",
  ),
  policies: v.array(PolicyView),
  meshPolicies: v.optional(
    about(
      v.array(PolicyView),
      "On a Kubernetes node, `policies` lists the cluster's policies, and this field lists the mesh's policies, which protect all containers that are not pods.",
    ),
  ),
  otherClusters: v.optional(
    about(v.array(v.string()), "The clusters whose policies this host cannot know; absent: none."),
  ),
  uncovered: v.optional(
    about(
      v.array(v.object({ pod: v.string(), ownNetworks })),
      "The selected containers of this host that are on other networks too; absent: none.",
    ),
  ),
});

export type PolicyEndView = Json<typeof PolicyEndView>;
const PolicyEndView = v.object({
  address: v.string(),
  pod: about(
    v.nullable(v.string()),
    "`namespace/name`, on another policy domain with `@CLUSTER` or `@HOST`; null: the address is not a pod's.",
  ),
  isolatedBy: about(v.array(v.string()), "The NetworkPolicies that isolate the pod in this direction."),
  clusterRules: v.optional(
    about(
      v.array(
        v.object({
          tier,
          rule: about(v.string(), "The rule, in the form `POLICY ingress 1`."),
          name: ruleName,
          action,
          unknownPeer: v.optional(
            about(v.boolean(), "The rule matches because no known container or host has the other end's address."),
          ),
        }),
      ),
      "The rules of ClusterNetworkPolicies that apply at this end, in their order. Absent if there are none. If the request has no port, all rules that match the other end are listed.",
    ),
  ),
  otherDomain: v.optional(
    about(
      v.object({ cluster: v.nullable(v.string()), isService: v.optional(v.boolean()) }),
      "Present if this end is in another policy domain than `source`. If `cluster` is null, the mesh's policies decide at this end. Otherwise that cluster's policies decide; they are unknown here, and are left out.",
    ),
  ),
  hasOtherNames: v.optional(
    about(
      v.boolean(),
      "A rule has `domainNames`, and this host has not given the container the other end's address for one of them.",
    ),
  ),
  hasEgressLabel: v.optional(
    about(
      v.boolean(),
      "The container's label `weave.egress` must permit the connection too. It is reported only for the source, and only on the source's host.",
    ),
  ),
  here: about(v.boolean(), "The pod is on this host. Outside Kubernetes it is also true for this host's own address."),
  ownNetworks: v.optional(ownNetworks),
  floating: v.optional(
    about(v.boolean(), "Other containers or machines may have the address too. The answer holds while the pod has it."),
  ),
});

export type PolicyRelationView = Json<typeof PolicyRelationView>;
const PolicyRelationView = v.object({
  ...PolicyStateView.entries,
  source: about(v.picklist(["kubernetes", "mesh"]), "Where labels and policies come from."),
  exempt: about(
    v.nullable(v.picklist(["itself", "own-network", "own-host"])),
    "Why the connection is allowed whatever policies say. `itself`: a pod connects to itself. `own-network`: the connection uses a network of Docker or podman itself. `own-host`: in Kubernetes, it is between a pod and its node.",
  ),
  from: PolicyEndView,
  to: PolicyEndView,
  published: v.optional(
    about(
      v.array(
        v.object({
          protocol,
          hostPort: integer,
          pod: v.string(),
          port: about(integer, "The container's port, which its ingress rules name."),
          proxy: about(
            v.nullable(v.string()),
            "The address from which docker-proxy connects; null: it is not involved.",
          ),
        }),
      ),
      "The requested ports that this host publishes for containers. Absent if there are none.",
    ),
  ),
});

export type PolicyPassView = Json<typeof PolicyPassView>;
/** The rules that allow a connection. A field is null if no rule allows the connection, or if no rule is needed. */
const PolicyPassView = v.object({
  egressRule: about(v.nullable(v.string()), "The rule that allows it at the source, as `namespace/name egress 1`."),
  ingressRule: about(v.nullable(v.string()), "The rule that allows it at the destination."),
});

export type PolicyVerdictView = Json<typeof PolicyVerdictView>;
/** Whether policies allow a new connection. */
export const PolicyVerdictView = v.object({
  ...PolicyRelationView.entries,
  ...PolicyPassView.entries,
  allowed: about(v.nullable(v.boolean()), "Null if the verdict depends on the policies of another cluster."),
  protocol,
  port: integer,
});

export type PolicyOpeningView = Json<typeof PolicyOpeningView>;
const PolicyOpeningView = v.object({
  ...PolicyPassView.entries,
  protocol,
  firstPort: integer,
  lastPort: about(integer, "The last port of the range, inclusive."),
});

export type PolicyOpeningsView = Json<typeof PolicyOpeningsView>;
/** The ports on which policies allow new connections. */
export const PolicyOpeningsView = v.object({
  ...PolicyRelationView.entries,
  openings: v.array(PolicyOpeningView),
});

export type PolicyAppliedView = Json<typeof PolicyAppliedView>;
export const PolicyAppliedView = v.object({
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
    "Pods and policies as `namespace/name`, the others by name.",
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

const place = about(word, "An address, or a pod as `namespace/name`.");
export const PolicyOpeningsRequest = v.object({ from: place, to: place });
export const PolicyVerdictRequest = v.object({
  ...PolicyOpeningsRequest.entries,
  port: wholeNumber(1, 65_535),
  protocol: v.optional(protocol, "TCP"),
});
