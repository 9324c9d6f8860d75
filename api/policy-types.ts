/**
 * The objects that verdicts depend on: NetworkPolicy (networking.k8s.io/v1) and ClusterNetworkPolicy (policy.networking.k8s.io/v1alpha2) as
 * Kubernetes has them, and the fields of pods, namespaces and nodes that policies need.
 */

export type Labels = Readonly<Record<string, string>>;

export interface NamespaceObject {
  readonly name: string;
  readonly labels: Labels;
}

/** A running pod with its own network. */
export interface PodObject {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly labels: Labels;
  /** IPv4 and IPv6, as text; empty until they are known. */
  readonly addresses: readonly string[];
  /** Only the named ports. */
  readonly ports: readonly NamedPort[];
  /** The annotation `weave.route`, unchecked, and cut after `routeLengthMax` + 1 characters. */
  readonly route?: string | undefined;
  /** This and the next two only without Kubernetes. Addresses that it may use and its host does not own, such as floating ones. */
  readonly unprovenAddresses?: readonly string[];
  readonly ownNetworks?: readonly OwnNetwork[];
  /** The DNS servers that Docker's resolver asks from inside the container. */
  readonly resolvers?: readonly string[];
}

export const routeLengthMax = 1_024;

/** A network of Docker's or podman's own that a container is on too. Policies do not cover it. */
export interface OwnNetwork {
  readonly name: string;
  /** The container's packets for addresses outside the mesh can leave by it. */
  readonly hasEgress: boolean;
}

/** An absent field stays as it is. */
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
  /** TCP when absent. */
  readonly protocol?: Protocol;
  /** A number, or the name of a port of the pod that is spoken to; every port when absent. */
  readonly port?: number | string;
  readonly endPort?: number;
}

export interface ClusterPolicyObject {
  readonly metadata: { readonly name: string };
  readonly spec: ClusterPolicySpec;
}

export interface ClusterPolicySpec {
  readonly tier: "Admin" | "Baseline";
  /** 0 to 1000; the lowest decides first. */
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

/** Has exactly one field. */
export interface ClusterPodsObject {
  readonly namespaces?: LabelSelector;
  readonly pods?: { readonly namespaceSelector?: LabelSelector; readonly podSelector: LabelSelector };
}

/** Has exactly one field. */
export interface ClusterPeerObject extends ClusterPodsObject {
  readonly nodes?: LabelSelector;
  readonly networks?: readonly string[];
}

/** Has exactly one field. */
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
  /** Its addresses on the mesh. A rule that matches the node matches these, too. */
  readonly meshAddresses: readonly string[];
}

export const objectKinds = ["namespaces", "pods", "policies", "clusterPolicies", "nodes"] as const;

export interface PolicyObjects {
  readonly namespaces: readonly NamespaceObject[];
  readonly pods: readonly PodObject[];
  readonly policies: readonly PolicyObject[];
  /** Absent: none. */
  readonly clusterPolicies?: readonly ClusterPolicyObject[];
  readonly nodes?: readonly NodeObject[];
}

/** `PATCH /v1/policy/kubernetes`. */
export interface PolicyChanges {
  /** New or changed. */
  readonly set: PolicyObjects;
  /** Pods and policies as `namespace/name`, the others by name. */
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
  /** As in `PolicyChanges.removed`. */
  readonly name: string;
  readonly reason: string;
}

/** A ClusterNetworkPolicy has no namespace. */
export interface PolicyName {
  readonly namespace?: string;
  readonly name: string;
}

/** In an `ipBlock` it stands for the anonymous clients of all nodes (decision 0128). No packet has this address. */
export const anonymousClient = "169.254.67.84";

type End = { readonly otherDomain?: { readonly cluster: string | null } | undefined };

/** The clusters that decide on a connection too, and whose policies the router cannot know. */
export function undecidedBy({ from, to }: { readonly from: End; readonly to: End }): readonly string[] {
  return [...new Set([from, to].flatMap(({ otherDomain }) => otherDomain?.cluster ?? []))];
}

/** `shop/db`; the name alone for a ClusterNetworkPolicy. */
export function policyIdOf({ namespace = "", name }: PolicyName): string {
  return namespace === "" ? name : `${namespace}/${name}`;
}
