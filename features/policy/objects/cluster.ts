/** Everything that verdicts depend on. */
import type { Labels } from "../../../api/policy-types.ts";
import type { Ip } from "../../../base/ip.ts";
import type { Pod } from "./pod.ts";
import type { PodGroups } from "./pod-groups.ts";
import type { Policy } from "./policy.ts";

/** A public address that a container has got for a DNS name. */
export interface NamedAddress {
  readonly name: string;
  readonly address: Ip;
}

export interface Cluster {
  /** Policies apply between this host and its own pods. Kubernetes exempts these connections, for the kubelet's probes. */
  readonly judgesHost: boolean;
  /** The CIDRs from which pods get their addresses. */
  readonly podRanges: readonly string[];
  /** The addresses of this host's pods on Docker's egress interface; another list after every change. */
  readonly egressAddresses: readonly string[];
  /** Labels by name; another map after every change. */
  readonly namespaces: ReadonlyMap<string, Labels>;
  /** By a unique id: two pods can have the same name while the first is terminating. */
  readonly pods: ReadonlyMap<string, Pod>;
  readonly podGroups: PodGroups;
  /** Pods of this host; another set after every change. */
  readonly here: ReadonlySet<Pod>;
  /** The policies of all tiers, by id. Every change makes a new map. */
  readonly policies: ReadonlyMap<string, Policy>;
  /** For `Rule.domainNames`: by each address of this host's containers, what that container has got. Another map after every change. */
  readonly resolved?: ReadonlyMap<string, readonly NamedAddress[]> | undefined;
}
