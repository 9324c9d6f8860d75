/** A parsed policy, with its defaults filled in. Made by `read.ts` and `read-cluster-policy.ts`. */

import type { Labels, Protocol } from "../../../api/policy-types.ts";
import type { DomainPattern } from "../../../base/domain-pattern.ts";
import type { IpRange } from "../../../base/ip.ts";
import type { Closure } from "../../requirement.ts";
import { clusterLabel, hostLabelKey, requiresOwner } from "./owner-labels.ts";
import type { Pod } from "./pod.ts";
import { type PolicySelector, selects } from "./selector.ts";

export type Direction = "ingress" | "egress";

export const directions: readonly Direction[] = ["egress", "ingress"];
export const protocols: readonly Protocol[] = ["TCP", "UDP", "SCTP"];
export const portMax = 65_535;

/**
 * The tiers of policies in order of precedence. A ClusterNetworkPolicy is in Admin or Baseline, and Default accepts all
 * traffic on which no other tier has decided.
 */
export const tiers = ["Admin", "NetworkPolicy", "Baseline", "Default"] as const;
export type Tier = (typeof tiers)[number];

export interface Policy {
  /** `namespace/name`; the name alone for a ClusterNetworkPolicy. */
  readonly id: string;
  readonly tier: Exclude<Tier, "Default">;
  /** Within a tier, the policy with the lowest priority number decides first. */
  readonly priority: number;
  readonly subjects: PodPeer;
  /** The ingress rules. Undefined if the policy does not affect this direction. An empty list allows nothing. */
  readonly ingress: readonly PolicyRule[] | undefined;
  readonly egress: readonly PolicyRule[] | undefined;
  /** Whether a rule denies whole hosts. Its IP blocks must then be updated whenever the address ring changes. */
  readonly deniesHosts?: boolean;
  /** Present if the policy stands in for a record that some hosts cannot read (`closure.ts`). */
  readonly closure?: Closure;
}

export interface PolicyRule {
  /** The policy's id, the direction and the rule's position counted from 1, such as `shop/db ingress 1`. */
  readonly id: string;
  /** The optional name that the policy's author has given the rule. */
  readonly name?: string;
  readonly tier: Tier;
  /** Pass leaves the decision to the next tier. */
  readonly action: "Accept" | "Deny" | "Pass";
  /** The peers that the rule matches. Undefined means all peers. */
  readonly peers: readonly Peer[] | undefined;
  /**
   * In an Accept rule for egress, DNS names that match in addition to `peers`. A name matches the public addresses that
   * the selected container itself has received for it in DNS responses.
   */
  readonly domainNames?: readonly DomainPattern[];
  /**
   * Marks the generated companion of a Deny rule, which has the same id. Its IP blocks match only strangers: addresses
   * that no known pod has.
   */
  readonly isForStrangers?: true;
  /** In the rule of a closure, the name of the record that the subject's host cannot read. */
  readonly unreadable?: string;
  /** The ports that the rule matches. Undefined means all traffic, including protocols without ports. */
  readonly ports: readonly PolicyPort[] | undefined;
}

export type Peer = PodPeer | BlockPeer;

export interface PodPeer {
  readonly kind: "pods";
  /** A canonical text of the peer, for use as a key. Peers with the same meaning have the same text. */
  readonly text: string;
  /** Either the name of one namespace, or a selector of namespaces by their labels. */
  readonly namespaces: string | PolicySelector;
  readonly pods: PolicySelector;
  /** Which endpoints of other policy domains the peer matches: none, those that its selectors match, or all. */
  readonly otherDomains: "none" | "selected" | "all";
}

export interface BlockPeer {
  readonly kind: "block";
  readonly text: string;
  readonly block: IpRange;
  readonly except: readonly IpRange[];
}

export interface PolicyPort {
  readonly protocol: Protocol;
  /** The name of a port of the receiver, or a range of numbers, both included. */
  readonly port: string | { readonly first: number; readonly last: number };
}

/** Whether a peer's selectors match a pod. A namespace selector never matches a pod whose namespace is unknown. */
export function selectsPod(peer: PodPeer, pod: Pod, namespaces: ReadonlyMap<string, Labels>): boolean {
  if (pod.otherDomain !== undefined && peer.otherDomains !== "selected") return peer.otherDomains === "all";
  if (typeof peer.namespaces === "string") return peer.namespaces === pod.namespace && selects(peer.pods, pod.labels);
  const labels = pod.otherDomain?.namespaceLabels ?? namespaces.get(pod.namespace);
  return labels !== undefined && selects(peer.namespaces, labels) && selects(peer.pods, pod.labels);
}

/** Returns all selectors of pods in a policy: that of its subjects, and those in its rules. */
export function podPeersOf({ subjects, ingress = [], egress = [] }: Policy): readonly PodPeer[] {
  const peers = [...ingress, ...egress].flatMap((rule) => rule.peers ?? []);
  return [subjects, ...peers.filter((peer) => peer.kind === "pods")];
}

export function podPeerOf(namespaces: PodPeer["namespaces"], pods: PolicySelector): PodPeer {
  const of = typeof namespaces === "string" ? namespaces : `(${namespaces.text})`;
  return {
    kind: "pods",
    text: `pods ${of} (${pods.text})`,
    namespaces,
    pods,
    otherDomains: requiresOwner(pods) ? "selected" : "none",
  };
}

/**
 * Widens a peer of a Deny rule to labels whose values are hidden. Unless the peer selects by an owner label, it is also
 * widened to all endpoints of other policy domains. Another domain chooses its own namespaces and labels, and must not
 * be able to escape the rule through them.
 */
export function deniedPeerOf(peer: Peer): Peer {
  if (peer.kind === "block" || peer.pods.matchesHidden || testsOnlySelectedOwners(peer)) return peer;
  const otherDomains = peer.otherDomains === "selected" ? "selected" : "all";
  return { ...peer, text: `denied ${peer.text}`, pods: { ...peer.pods, matchesHidden: true }, otherDomains };
}

/** The values of owner labels are never hidden. */
function testsOnlySelectedOwners({ otherDomains, pods }: PodPeer): boolean {
  return (
    otherDomains === "selected" && pods.requirements.every(({ key }) => key === hostLabelKey || key === clusterLabel)
  );
}

export function blockPeerOf(block: IpRange, except: readonly IpRange[] = []): BlockPeer {
  const text = [block, ...except].map(({ family, first, last }) => `${family} ${first}-${last}`).join(" but ");
  return { kind: "block", text, block, except };
}
