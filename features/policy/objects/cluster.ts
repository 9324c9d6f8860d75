/** The state of one policy domain (a Kubernetes cluster, or the mesh's containers) on which all its verdicts depend. */
import type { Labels } from "../../../api/policy-types.ts";
import type { Ip } from "../../../base/ip.ts";
import type { Pod } from "./pod.ts";
import type { PodGroups } from "./pod-groups.ts";
import type { Policy } from "./policy.ts";

/** A public address that a container has received in the DNS response for a name, or a replica of a mesh name. */
export interface NamedAddress {
  readonly name: string;
  readonly address: Ip;
  /** Whether the address is a replica of a mesh name. */
  readonly isInMesh?: boolean;
}

export interface Cluster {
  /**
   * Whether policies apply between this host and its own pods. Kubernetes exempts that traffic, for the kubelet's
   * probes.
   */
  readonly appliesToHost: boolean;
  /** The CIDRs from which pods get their addresses. */
  readonly podRanges: readonly string[];
  /** The addresses of this host's pods on Docker's egress interface. Every change creates a new array. */
  readonly egressAddresses: readonly string[];
  /** The labels of each namespace, by the namespace's name. Every change creates a new map. */
  readonly namespaces: ReadonlyMap<string, Labels>;
  /**
   * All pods, keyed by a unique id and not by name, because two pods can have the same name while one is terminating.
   */
  readonly pods: ReadonlyMap<string, Pod>;
  readonly podGroups: PodGroups;
  /** The pods on this host. Every change creates a new set. */
  readonly here: ReadonlySet<Pod>;
  /**
   * The addresses of this host's pods that have no object. A router forgets a deleted pod when it restarts, and the
   * pod's owner can keep it running. Every change creates a new array.
   */
  readonly unidentified?: readonly string[];
  /** The policies of all tiers, by id. Every change makes a new map. */
  readonly policies: ReadonlyMap<string, Policy>;
  /**
   * The addresses that rules with `domainNames` can match for each container. Public ones are known only for this
   * host's containers. The key is any address of the container. Every change creates a new map.
   */
  readonly resolved?: ReadonlyMap<string, readonly NamedAddress[]> | undefined;
}
