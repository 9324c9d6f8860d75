/** How a rule names the other end of a connection. Pure. */
import type { OmittedConnectionView } from "../../api/policy-suggestion.ts";
import type { LabelSelector, PeerObject } from "../../api/policy-types.ts";
import { familyOf, isPrivate, parseIp, prefixOf } from "../../base/ip.ts";
import { isSubdomain } from "../../base/labels.ts";
import { clusterLabel, hostLabel } from "../policy/objects/owner-labels.ts";
import { type End, isIdentified } from "./connections.ts";
import { publicBlock } from "./public-addresses.ts";
import type { Workload } from "./services.ts";

export interface NamedPeer {
  /** For people. */
  readonly text: string;
  readonly object: PeerObject;
  /** The service that `object` selects. */
  readonly workload?: Workload;
  /** The outside DNS name by which the subject found the peer. */
  readonly domainName?: string;
  /** Present if the name or the selector does not stand for it. */
  readonly address?: string;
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
  readonly ranges: readonly string[];
}

export function peerOf({ subject, own, other, workload, ranges }: PeerContext): NamedPeer | UnnamedPeer {
  if (other.address === null)
    return {
      text: "visitors from the internet",
      object: { ipBlock: publicBlock(familyOf(own.address ?? ""), ranges) },
    };
  const address = parseIp(other.address);
  const text = other.name ?? other.address;
  if (address === undefined) return { text, reason: "no-identity" };
  const byAddress = (whose: string) => ({ text: whose, object: { ipBlock: { cidr: prefixOf(address) } }, address });
  if (other.isFloating) return byAddress(`a floating address of ${text}`);
  if (other.type === "host") return byAddress(`the host ${text}`);
  // The next container may get the same address, so a rule must not name it.
  if (other.type === "container" || other.isInRange) {
    if (!isIdentified(other)) return { text, reason: "no-identity" };
    return workload === undefined ? { text, reason: "no-label" } : selecting(workload, subject);
  }
  const domainName = other.type === "name" && isDomainName(text) ? text : undefined;
  if (domainName === undefined) return byAddress(address);
  // A name does not open a private address, because whoever controls the name could point it at the LAN.
  if (!isPublic(address)) return { ...byAddress(domainName), domainName };
  const everywhere = { ipBlock: publicBlock(familyOf(address), ranges) };
  return {
    text: "all public addresses, because a NetworkPolicy cannot name sites",
    object: everywhere,
    domainName,
  };
}

function isPublic(address: string): boolean {
  return !isPrivate(address) && !/^(169\.254\.|127\.|fe[89ab].:)/.test(address);
}

/** A container chooses its queries. With `*` or a comma in a name it could widen its own rules. */
function isDomainName(text: string): boolean {
  const labels = text.split(".");
  const isNumeric = /^\d+$/.test(labels.at(-1) ?? "");
  return isSubdomain(text) && labels.length > 1 && !isNumeric && labels.every(({ length }) => length <= 63);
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
