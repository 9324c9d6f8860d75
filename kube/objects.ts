/** The fields of the API server's objects that the agent reads. */
import type { ClusterPolicySpec, Labels, PolicySpec, Protocol } from "../api/policy-types.ts";

export interface KubeObject {
  readonly metadata: {
    readonly name: string;
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly { readonly kind: string }[];
    readonly labels?: Labels;
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

export interface NamespacedObject extends KubeObject {
  readonly metadata: KubeObject["metadata"] & { readonly namespace: string };
}

export interface KubeList<T> {
  readonly metadata: { readonly resourceVersion?: string; readonly continue?: string };
  readonly items: readonly T[];
}

export interface WatchEvent<T> {
  /** `ADDED`, `MODIFIED`, `DELETED`, `BOOKMARK` (only a version) or `ERROR` (a `Status`). */
  readonly type: string;
  readonly object: T;
}

export interface Status {
  readonly code?: number;
  readonly message?: string;
}

export interface Node extends KubeObject {
  readonly spec?: { readonly taints?: readonly { readonly key: string }[] };
  readonly status?: {
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
    readonly conditions?: readonly Condition[];
    readonly nodeInfo?: { readonly kubeletVersion?: string };
  };
}

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
}

export interface KubePod extends NamespacedObject {
  readonly metadata: NamespacedObject["metadata"] & { readonly uid: string };
  readonly spec: {
    readonly nodeName?: string;
    readonly hostNetwork?: boolean;
    readonly containers: readonly KubeContainer[];
    readonly initContainers?: readonly KubeContainer[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly conditions?: readonly Condition[];
    readonly hostIP?: string;
    readonly podIP?: string;
    /** IPv4 and IPv6; `podIP` is the first. */
    readonly podIPs?: readonly { readonly ip: string }[];
  };
}

export interface KubeContainer {
  /** `Always` marks a sidecar: an init container that runs as long as the pod. */
  readonly restartPolicy?: string;
  readonly ports?: readonly ContainerPort[];
}

export interface ContainerPort {
  readonly name?: string;
  readonly containerPort: number;
  readonly protocol?: Protocol;
}

export interface NetworkPolicy extends NamespacedObject {
  readonly spec?: PolicySpec;
}

export interface ServiceCidr extends KubeObject {
  readonly spec?: { readonly cidrs?: readonly string[] };
}

export interface ClusterNetworkPolicy extends KubeObject {
  readonly spec: ClusterPolicySpec;
}

export interface ConfigMap extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

export interface Lease extends KubeObject {
  readonly spec?: { readonly holderIdentity?: string };
}
