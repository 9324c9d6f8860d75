/** A pod, as policies see it. */
import type { Labels, NamedPort, OwnNetwork } from "../../../api/policy-types.ts";
import type { NumberedIp } from "./ip.ts";

/** The namespace of an address of a host, or of a container whose labels are not known yet. No selector matches it, but it is not a stranger's. */
export const noNamespace = "";

/** Another object after every change. */
export interface Pod {
  /** `namespace/name`, for display. It is not unique. */
  readonly id: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly ports: readonly NamedPort[];
  /** The policies that select the pod apply at all of these. */
  readonly addresses: readonly NumberedIp[];
  /**
   * Those that identify it as the peer of a connection. LAN devices and other hosts can use the others too: link-local addresses, and
   * without Kubernetes all addresses that its host does not own.
   */
  readonly peerAddresses: readonly NumberedIp[];
  /** The pod is on this host, which enforces policy on its traffic. */
  readonly isHere: boolean;
  /** Present if it belongs to another policy domain than the policies (other-domains.ts). Its namespace is not one of theirs, whatever its name. */
  readonly otherDomain?: { readonly namespaceLabels: Labels } | undefined;
  /** As in `PodObject`. */
  readonly ownNetworks?: readonly OwnNetwork[] | undefined;
  readonly resolvers?: readonly string[] | undefined;
}
