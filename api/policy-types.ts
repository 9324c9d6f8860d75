/**
 * The objects that decide whether policies allow a connection: NetworkPolicy (networking.k8s.io/v1) and
 * ClusterNetworkPolicy (policy.networking.k8s.io/v1alpha2) as Kubernetes has them, and the fields of pods, namespaces
 * and nodes that policies need.
 */

export type Labels = Readonly<Record<string, string>>;

export interface NamespaceObject {
  readonly name: string;
  readonly labels: Labels;
}

/** A running pod that has its own network namespace. */
export interface PodObject {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly labels: Labels;
  /** The pod's IPv4 and IPv6 addresses, as text. The list is empty until they are known. */
  readonly addresses: readonly string[];
  /** The pod's ports that have a name. */
  readonly ports: readonly NamedPort[];
  /** The annotation `weave.route`, unchecked, and cut after `routeLengthMax` + 1 characters. */
  readonly route?: string | undefined;
  /** The key of another annotation that is reserved for weave, if the pod has any. One is enough to reject the pod. */
  readonly strayAnnotation?: string | undefined;
  /**
   * Addresses that the container may use although its host does not own them, such as floating addresses.
   * This field and the next two are set only for containers outside Kubernetes.
   */
  readonly unprovenAddresses?: readonly string[];
  readonly ownNetworks?: readonly OwnNetwork[];
  /** The DNS servers that Docker's resolver queries from inside the container. */
  readonly resolvers?: readonly string[];
}

export const routeLengthMax = 1_024;
/** The router refuses a pod with more named ports, and the pod does not start. */
export const namedPortsMax = 1_000;
/** The size limit for the labels and ports that a node publishes for one pod, so that no pod fills the node's record. */
export const publishedPodBytesMax = 4_096;

/** A network of Docker or podman itself to which a container is also attached. Policies do not cover it. */
export interface OwnNetwork {
  readonly name: string;
  /** Whether the container can send packets to addresses outside the mesh through this network. */
  readonly hasEgress: boolean;
}

/** A change of a container's policy namespace or labels. An absent field keeps its current value. */
export interface LabelChange {
  readonly name: string;
  readonly namespace?: string | undefined;
  readonly labels?: Labels | undefined;
}

export type Protocol = "TCP" | "UDP" | "SCTP";

export interface NamedPort {
  readonly name: string;
  readonly protocol: Protocol;
  readonly port: number;
}

export interface LabelSelector {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly LabelExpression[];
}

export interface LabelExpression {
  readonly key: string;
  readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist";
  readonly values?: readonly string[];
}

export interface PolicyObject {
  readonly metadata: { readonly namespace: string; readonly name: string };
  readonly spec: PolicySpec;
}

export interface PolicySpec {
  readonly podSelector?: LabelSelector;
  readonly policyTypes?: readonly ("Ingress" | "Egress")[];
  readonly ingress?: readonly IngressRule[];
  readonly egress?: readonly EgressRule[];
}

export interface IngressRule {
  readonly from?: readonly PeerObject[];
  readonly ports?: readonly PortObject[];
}

export interface EgressRule {
  readonly to?: readonly PeerObject[];
  readonly ports?: readonly PortObject[];
}

export interface PeerObject {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
  readonly ipBlock?: { readonly cidr: string; readonly except?: readonly string[] };
}

export interface PortObject {
  /** The protocol to match. The default is TCP. */
  readonly protocol?: Protocol;
  /** A port number, or the name of a port of the destination pod. If it is absent, every port matches. */
  readonly port?: number | string;
  readonly endPort?: number;
}

export interface ClusterPolicyObject {
  readonly metadata: { readonly name: string };
  readonly spec: ClusterPolicySpec;
}

export interface ClusterPolicySpec {
  readonly tier: "Admin" | "Baseline";
  /** The priority, from 0 to 1000. The policy with the lowest number is evaluated first. */
  readonly priority: number;
  readonly subject: ClusterPodsObject;
  readonly ingress?: readonly (ClusterRuleObject & { readonly from: readonly ClusterPodsObject[] })[];
  readonly egress?: readonly (ClusterRuleObject & { readonly to: readonly ClusterPeerObject[] })[];
}

export interface ClusterRuleObject {
  readonly name?: string;
  readonly action: "Accept" | "Deny" | "Pass";
  readonly protocols?: readonly ClusterProtocolObject[];
}

/** Selects pods for a ClusterNetworkPolicy, by namespace or by pod labels. Exactly one field is set. */
export interface ClusterPodsObject {
  readonly namespaces?: LabelSelector;
  readonly pods?: { readonly namespaceSelector?: LabelSelector; readonly podSelector: LabelSelector };
}

/** The destination of an egress rule: pods, nodes or CIDR blocks. Exactly one field is set. */
export interface ClusterPeerObject extends ClusterPodsObject {
  readonly nodes?: LabelSelector;
  readonly networks?: readonly string[];
}

/**
 * The ports that a ClusterNetworkPolicy rule matches: a named port, or a protocol's ports. Exactly one field is set.
 */
export type ClusterProtocolObject = { readonly destinationNamedPort?: string } & {
  readonly [protocol in Lowercase<Protocol>]?: {
    readonly destinationPort: {
      readonly number?: number;
      readonly range?: { readonly start: number; readonly end: number };
    };
  };
};

export interface NodeObject {
  readonly name: string;
  readonly labels: Labels;
  /** The IP addresses in the Node's status. */
  readonly addresses: readonly string[];
  /** The node's addresses on the mesh. A rule that matches the node matches these addresses too. */
  readonly meshAddresses: readonly string[];
}

export const objectKinds = ["namespaces", "pods", "policies", "clusterPolicies", "nodes"] as const;

export interface PolicyObjects {
  readonly namespaces: readonly NamespaceObject[];
  readonly pods: readonly PodObject[];
  readonly policies: readonly PolicyObject[];
  /** The ClusterNetworkPolicies. An absent field means that there are none. */
  readonly clusterPolicies?: readonly ClusterPolicyObject[];
  readonly nodes?: readonly NodeObject[];
}

/** The body of `PATCH /v1/policy/kubernetes`. */
export interface PolicyChanges {
  /** The objects that are new or have changed. */
  readonly set: PolicyObjects;
  /** The deleted objects. Pods and policies are named as `namespace/name`, the other kinds by name alone. */
  readonly removed: {
    readonly namespaces: readonly string[];
    readonly pods: readonly string[];
    readonly policies: readonly string[];
    readonly clusterPolicies?: readonly string[] | undefined;
    readonly nodes?: readonly string[] | undefined;
  };
}

export interface RefusedObject {
  readonly kind: keyof PolicyObjects;
  /** The object's name: `namespace/name` for a pod or a policy, and the name alone for the other kinds. */
  readonly name: string;
  readonly reason: string;
}

/** Identifies a policy. `namespace` is absent for a ClusterNetworkPolicy. */
export interface PolicyName {
  readonly namespace?: string;
  readonly name: string;
}

/**
 * A placeholder for use in an `ipBlock`. No packet has this address. When a host outside the cluster connects to a
 * Service, the forwarding node replaces the source with an address of its own, the node's "anonymous client". The
 * placeholder stands for these addresses of all nodes (features/subnet-routes/README.md#routes-to-services).
 */
export const anonymousClient = "169.254.67.84";

/** Returns a policy's id, such as `shop/db`. For a ClusterNetworkPolicy the id is the name alone. */
export function policyIdOf({ namespace = "", name }: PolicyName): string {
  return namespace === "" ? name : `${namespace}/${name}`;
}

/** Converts a name from a request, in which a ClusterNetworkPolicy's namespace may be undefined instead of absent. */
export function policyNameOf({ namespace, name }: { namespace?: string | undefined; name: string }): PolicyName {
  return namespace === undefined ? { name } : { namespace, name };
}
