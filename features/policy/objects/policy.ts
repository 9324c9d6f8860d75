/** A parsed policy, with its defaults filled in. Made by `read.ts` and `read-cluster-policy.ts`. */

import type { Labels, Protocol } from "../../../api/policy-types.ts";
import type { DomainPattern } from "../../../base/domain-pattern.ts";
import type { IpRange } from "../../../base/ip.ts";
import { requiresOwner } from "./owner-labels.ts";
import type { Pod } from "./pod.ts";
import { type Selector, selects } from "./selector.ts";

export type Direction = "ingress" | "egress";

export const directions: readonly Direction[] = ["egress", "ingress"];
export const protocols: readonly Protocol[] = ["TCP", "UDP", "SCTP"];
export const portMax = 65_535;

/** In the order in which they decide. A ClusterNetworkPolicy is in Admin or Baseline; Default accepts all undecided traffic. */
export const tiers = ["Admin", "NetworkPolicy", "Baseline", "Default"] as const;
export type Tier = (typeof tiers)[number];

export interface Policy {
  /** `namespace/name`; the name alone for a ClusterNetworkPolicy. */
  readonly id: string;
  readonly tier: Exclude<Tier, "Default">;
  /** Within a tier the lowest decides first. */
  readonly priority: number;
  readonly subjects: PodPeer;
  /** Undefined: it does not concern that direction; empty: nothing may pass. */
  readonly ingress: readonly Rule[] | undefined;
  readonly egress: readonly Rule[] | undefined;
  /** A rule denies whole hosts, so its blocks follow the ring. */
  readonly deniesHosts?: boolean;
}

export interface Rule {
  /** `namespace/name ingress 1`, counted from 1. */
  readonly id: string;
  /** Its author's name for it. */
  readonly name?: string;
  readonly tier: Tier;
  /** Pass leaves the decision to the next tier. */
  readonly action: "Accept" | "Deny" | "Pass";
  /** Undefined: all peers. */
  readonly peers: readonly Peer[] | undefined;
  /** Further peers of an Accept rule for egress: the public addresses that the subject itself has got for these names. */
  readonly domainNames?: readonly DomainPattern[];
  /** The second half of a Deny rule, with the same id. Its blocks match only addresses that no pod of the cluster has. */
  readonly isForStrangers?: true;
  /** Undefined: whatever is sent, ports or not. */
  readonly ports: readonly Port[] | undefined;
}

export type Peer = PodPeer | BlockPeer;

export interface PodPeer {
  readonly kind: "pods";
  /** The same for peers that mean the same. */
  readonly text: string;
  /** A namespace's name, or those that a selector selects. */
  readonly namespaces: string | Selector;
  readonly pods: Selector;
  /** Which endpoints of other policy domains it matches. */
  readonly otherDomains: "none" | "selected" | "all";
}

export interface BlockPeer {
  readonly kind: "block";
  readonly text: string;
  readonly block: IpRange;
  readonly except: readonly IpRange[];
}

export interface Port {
  readonly protocol: Protocol;
  /** The name of a port of the receiver, or a range of numbers, both included. */
  readonly port: string | { readonly first: number; readonly last: number };
}

/** A selector of namespaces matches no pod whose namespace is unknown. */
export function selectsPod(peer: PodPeer, pod: Pod, namespaces: ReadonlyMap<string, Labels>): boolean {
  if (pod.otherDomain !== undefined && peer.otherDomains !== "selected") return peer.otherDomains === "all";
  if (typeof peer.namespaces === "string") return peer.namespaces === pod.namespace && selects(peer.pods, pod.labels);
  const labels = pod.otherDomain?.namespaceLabels ?? namespaces.get(pod.namespace);
  return labels !== undefined && selects(peer.namespaces, labels) && selects(peer.pods, pod.labels);
}

export function podPeerOf(namespaces: PodPeer["namespaces"], pods: Selector): PodPeer {
  const of = typeof namespaces === "string" ? namespaces : `(${namespaces.text})`;
  return {
    kind: "pods",
    text: `pods ${of} (${pods.text})`,
    namespaces,
    pods,
    otherDomains: requiresOwner(pods) ? "selected" : "none",
  };
}

/** The peer in a Deny rule. Another policy domain chooses its own namespaces and labels, so it must not escape the rule by them. */
export function deniedPeerOf(peer: Peer): Peer {
  if (peer.kind === "block" || peer.otherDomains === "selected") return peer;
  return { ...peer, text: `${peer.text} and other policy domains`, otherDomains: "all" };
}

export function blockPeerOf(block: IpRange, except: readonly IpRange[] = []): BlockPeer {
  const text = [block, ...except].map(({ family, first, last }) => `${family} ${first}-${last}`).join(" but ");
  return { kind: "block", text, block, except };
}
