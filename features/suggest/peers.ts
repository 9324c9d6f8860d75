/** How a rule names the other end of a connection. Pure. */
import type { OmittedConnectionView } from "../../api/policy-suggestion.ts";
import type { LabelSelector, PeerObject } from "../../api/policy-types.ts";
import { isWildcard, parseDomainPattern } from "../../base/domain-pattern.ts";
import { familyOf, parseIp, prefixOf } from "../../base/ip.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import { clusterLabel, hostLabel } from "../policy/objects/owner-labels.ts";
import { type End, isIdentified, type Mesh, prefixesOf } from "./connections.ts";
import type { Workload } from "./services.ts";
import { visitorsBlock } from "./visitors.ts";

export interface NamedPeer {
  /** For people. */
  readonly text: string;
  /** The peer in the NetworkPolicy. Absent: a rule with `domainNames` permits the name. */
  readonly object?: PeerObject;
  /** The service that `object` selects. */
  readonly workload?: Workload;
  /** The outside DNS name by which the subject found the peer. */
  readonly domainName?: string;
  /** Present if the name or the selector does not stand for it. */
  readonly address?: string;
  /** The names of that address in the mesh's DNS. */
  readonly meshNames?: readonly string[];
}

export interface UnnamedPeer {
  readonly text: string;
  readonly reason: OmittedConnectionView["reason"];
}

export interface PeerContext {
  readonly subject: Workload;
  /** The subject's end. Visitors have its address family. */
  readonly own: End;
  readonly other: End;
  /** The service of `other`. */
  readonly workload: Workload | undefined;
  readonly mesh: Pick<Mesh, "ranges" | "givenNames">;
}

export function peerOf({ subject, own, other, workload, mesh }: PeerContext): NamedPeer | UnnamedPeer {
  const { ranges, givenNames } = mesh;
  if (other.address === null) {
    const ipBlock = visitorsBlock(own, familyOf(own.address ?? ""), ranges);
    return {
      text: own.isInRange ? "visitors from the internet" : "visitors from outside the mesh",
      object: { ipBlock },
    };
  }
  const address = parseIp(other.address);
  const text = other.name ?? other.address;
  if (address === undefined) return { text, reason: "no-identity" };
  const meshNames = [...(other.type === "host" && other.isInRange ? [text] : []), ...(givenNames.get(address) ?? [])];
  const byAddress = (whose: string) => ({
    text: whose,
    object: { ipBlock: { cidr: prefixOf(address) } },
    address,
    meshNames,
  });
  if (other.isFloating) return byAddress(`a floating address of ${text}`);
  if (other.type === "host") return byAddress(`the host ${text}`);
  // The next container may get the same address, so a rule must not name it.
  if (other.type === "container" || other.isInRange) {
    if (!isIdentified(other)) return { text, reason: "no-identity" };
    return workload === undefined ? { text, reason: "no-label" } : selecting(workload, subject);
  }
  const domainName = other.type === "name" && isDomainName(text) ? text : undefined;
  if (domainName === undefined)
    return byAddress(other.type === "internet" ? `${address} (no DNS name was recorded)` : address);
  // `domainNames` open only public addresses, and a cluster refuses them.
  const isOpenedByName = subject.cluster === undefined && isPublicAddress(address, prefixesOf(ranges));
  return isOpenedByName ? { text, domainName } : { ...byAddress(domainName), domainName };
}

/** A container chooses its queries. With `*` or a comma in a name it could widen its own rules. */
function isDomainName(text: string): boolean {
  return parseDomainPattern(text) === text && !isWildcard(text) && text.includes(".");
}

function selecting(workload: Workload, subject: Workload): NamedPeer {
  const { namespace, name } = workload;
  const isNear = namespace === subject.namespace && workload.cluster === subject.cluster;
  const podSelector = withOwnerRequired(workload, subject);
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": namespace } };
  const object = isNear ? { podSelector } : { namespaceSelector, podSelector };
  return { text: isNear ? name : `${namespace}/${name}`, object, workload };
}

/** A selector matches another policy domain only if it requires that domain's owner label (decision 0129). */
function withOwnerRequired({ cluster, selector }: Workload, subject: Workload): LabelSelector {
  if (cluster === subject.cluster) return selector;
  if (cluster) return { ...selector, matchLabels: { ...selector.matchLabels, [clusterLabel]: cluster } };
  if (subject.cluster === undefined) return selector;
  const { matchExpressions = [] } = selector;
  return { ...selector, matchExpressions: [...matchExpressions, { key: hostLabel, operator: "Exists" }] };
}
