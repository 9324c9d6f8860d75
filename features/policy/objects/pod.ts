/** A pod, as policies see it. */
import type { Labels, NamedPort, OwnNetwork } from "../../../api/policy-types.ts";
import type { NumberedIp } from "./ip.ts";

/**
 * The namespace of the pseudo-pods that stand for a host's address, or for a container whose labels are not known yet.
 * No selector matches it, but the rules for unknown addresses (`PolicyRule.isForStrangers`) do not apply to it either.
 */
export const noNamespace = "";

/** A pod or container as policies see it. The object is immutable, and is replaced whenever the pod changes. */
export interface Pod {
  /** `namespace/name`, for display. It is not unique. */
  readonly id: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly ports: readonly NamedPort[];
  /** All addresses of the pod. The policies that select the pod apply to each of them. */
  readonly addresses: readonly NumberedIp[];
  /**
   * The addresses that identify the pod as the peer of a connection. They exclude addresses that LAN devices and other
   * hosts can use too: link-local addresses, and without Kubernetes all addresses that the pod's host does not own.
   */
  readonly peerAddresses: readonly NumberedIp[];
  /** Whether the pod is on this host, which then enforces the policies for its traffic. */
  readonly isHere: boolean;
  /**
   * Present if the pod belongs to another policy domain (other-domains.ts). Its namespace is then distinct from all
   * namespaces of this domain, even from one with the same name.
   */
  readonly otherDomain?: { readonly namespaceLabels: Labels } | undefined;
  /** The container's networks that belong to its runtime and not to weave. Policies do not apply on these networks. */
  readonly ownNetworks?: readonly OwnNetwork[] | undefined;
  readonly resolvers?: readonly string[] | undefined;
}
