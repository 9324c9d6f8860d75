/**
 * Chooses how a suggested rule refers to a connection's other end: by selector, IP block or DNS name. The module is
 * pure.
 */
import type { OmittedConnectionView } from "../../api/policy-suggestion.ts";
import type { LabelSelector, PeerObject } from "../../api/policy-types.ts";
import { isWildcard, parseDomainPattern } from "../../base/domain-pattern.ts";
import { familyOf, parseIp, prefixOf } from "../../base/ip.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import { clusterLabel, hostLabelKey } from "../policy/objects/owner-labels.ts";
import { isIdentified, type ObservedEnd, prefixesOf, type SuggestionFacts } from "./connections.ts";
import type { Workload } from "./services.ts";
import { visitorsBlock } from "./visitors.ts";

export interface DomainPeer {
  /** A description of the peer for users to read. */
  readonly text: string;
  /**
   * The peer as it is written in the NetworkPolicy. It is absent if a rule with `domainNames` permits the peer instead.
   */
  readonly object?: PeerObject;
  /** The service that `object` selects. */
  readonly workload?: Workload;
  /** The DNS name outside the mesh by which the service found the peer. */
  readonly domainName?: string;
  /**
   * The peer's address. It is present only if the rule must name the address, because no DNS name or selector covers
   * it.
   */
  readonly address?: string;
  /** The names that the peer's `address` has in the mesh's DNS. */
  readonly meshNames?: readonly string[];
}

export interface UnnamedPeer {
  readonly text: string;
  readonly reason: OmittedConnectionView["reason"];
}

export interface PeerContext {
  readonly subject: Workload;
  /**
   * The end of the connection that belongs to `subject`, the service that gets the policy. Clients outside the mesh are
   * recorded without an address, so they are assumed to have this end's address family.
   */
  readonly own: ObservedEnd;
  readonly remote: ObservedEnd;
  /** The service that the connection's other end belongs to, if any. */
  readonly workload: Workload | undefined;
  readonly mesh: Pick<SuggestionFacts, "ranges" | "givenNames">;
}

export function peerOf({ subject, own, remote, workload, mesh }: PeerContext): DomainPeer | UnnamedPeer {
  const { ranges, givenNames } = mesh;
  if (remote.address === null) {
    const ipBlock = visitorsBlock(own, familyOf(own.address ?? ""), ranges);
    return {
      text: own.isInRange ? "external clients on the internet" : "external clients outside the mesh",
      object: { ipBlock },
    };
  }
  const address = parseIp(remote.address);
  const text = remote.name ?? remote.address;
  if (address === undefined) return { text, reason: "no-identity" };
  const meshNames = [...(remote.type === "host" && remote.isInRange ? [text] : []), ...(givenNames.get(address) ?? [])];
  const byAddress = (whose: string) => ({
    text: whose,
    object: { ipBlock: { cidr: prefixOf(address) } },
    address,
    meshNames,
  });
  if (remote.isFloating) return byAddress(`a floating address of ${text}`);
  if (remote.type === "host") return byAddress(`the host ${text}`);
  // A rule must not name a container by its address, because the next container may get the same address.
  if (remote.type === "container" || remote.isInRange) {
    if (!isIdentified(remote)) return { text, reason: "no-identity" };
    return workload === undefined ? { text, reason: "no-label" } : selecting(workload, subject);
  }
  const domainName = remote.type === "name" && isDomainName(text) ? text : undefined;
  if (domainName === undefined)
    return byAddress(remote.type === "internet" ? `${address} (no DNS name was recorded)` : address);
  // Use a rule with `domainNames` only where it works. Such a rule permits only public addresses, and is not supported
  // for the pods of a Kubernetes cluster.
  const isOpenedByName = subject.cluster === undefined && isPublicAddress(address, prefixesOf(ranges));
  return isOpenedByName ? { text, domainName } : { ...byAddress(domainName), domainName };
}

/**
 * Whether a recorded name is a plain DNS name with a dot. A container chooses the names that it queries, so with `*` or
 * a comma in a name it could widen its own suggested rules.
 */
function isDomainName(text: string): boolean {
  return parseDomainPattern(text) === text && !isWildcard(text) && text.includes(".");
}

function selecting(workload: Workload, subject: Workload): DomainPeer {
  const { namespace, name } = workload;
  const isNear = namespace === subject.namespace && workload.cluster === subject.cluster;
  const podSelector = withOwnerRequired(workload, subject);
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": namespace } };
  const object = isNear ? { podSelector } : { namespaceSelector, podSelector };
  return { text: isNear ? name : `${namespace}/${name}`, object, workload };
}

/**
 * Returns the selector with which `subject` can match a service. A selector matches endpoints of another policy domain
 * only if it requires their label `weave.cluster` or `weave.host`
 * (features/policy/README.md#selecting-another-policy-domain).
 */
function withOwnerRequired({ cluster, selector }: Workload, subject: Workload): LabelSelector {
  if (cluster === subject.cluster) return selector;
  if (cluster) return { ...selector, matchLabels: { ...selector.matchLabels, [clusterLabel]: cluster } };
  if (subject.cluster === undefined) return selector;
  const { matchExpressions = [] } = selector;
  return { ...selector, matchExpressions: [...matchExpressions, { key: hostLabelKey, operator: "Exists" }] };
}
