/**
 * Narrows the peer of a suggested rule to the part that existing rules allow. Where that part cannot be written down
 * exactly, the result is smaller, and never larger. The module is pure.
 */
import type { Labels, PeerObject } from "../../api/policy-types.ts";
import { matchesDomain } from "../../base/domain-pattern.ts";
import { type IpRange, ipFromValue, prefixOf } from "../../base/ip.ts";
import { IpSet } from "../../base/ip-set.ts";
import { pushAll } from "../../base/lists.ts";
import { addressesOfSites } from "../../base/public-address.ts";
import type { PodPeer, PolicyRule } from "../policy/objects/policy.ts";
import { selectorOf, selects } from "../policy/objects/selector.ts";
import type { DomainPeer } from "./peers.ts";
import { intersection, maySelect, narrowSelector, writtenForm } from "./selectors.ts";
import { distinctLabelsOf, type Workload } from "./services.ts";

/** Ordered rules for one port, beyond which a suggested rule must allow nothing. The first matching rule decides. */
export interface Ceiling {
  /** The ids of the policies that the user is referred to. */
  readonly policies: readonly string[];
  /** A Pass rule counts as an Accept rule. */
  readonly rules: readonly PolicyRule[];
  readonly otherwise: "Accept" | "Deny";
}

interface Context {
  labelsOf(namespace: string): Labels;
  /** The CIDRs from which containers get their addresses. */
  readonly ranges: readonly string[];
}

/** Returns the parts of `peer` that are below all ceilings, and the policies of the ceilings that took some away. */
export function allowedPart(peer: DomainPeer, ceilings: readonly Ceiling[], context: Context) {
  let peers: readonly DomainPeer[] = [peer];
  const limitedBy: string[] = [];
  for (const ceiling of ceilings) {
    const parts = peers.flatMap((part) => below(part, ceiling, context));
    if (peers.some((part) => !parts.includes(part))) pushAll(limitedBy, ceiling.policies);
    peers = [...new Map(parts.map((part) => [JSON.stringify(part.object), part])).values()];
  }
  return { peers, limitedBy };
}

/** Returns `peer` itself if the ceiling allows all of it. */
function below(peer: DomainPeer, ceiling: Ceiling, context: Context): readonly DomainPeer[] {
  const { object, workload, domainName = "" } = peer;
  const inMesh = IpSet.parse(context.ranges);
  if (object === undefined) {
    const hasName = ({ domainNames }: PolicyRule) => domainNames?.some((pattern) => matchesDomain(pattern, domainName));
    const rules = ceiling.rules.map((rule) => (hasName(rule) ? { ...rule, peers: undefined } : rule));
    // A name may resolve to any public address.
    return allowedAddresses(addressesOfSites.without(inMesh), { ...ceiling, rules }).isAll ? [peer] : [];
  }
  if (workload !== undefined) {
    const objects = allowedContainers(object, workload, ceiling, context);
    return objects.includes(object) ? [peer] : objects.map((part) => ({ ...peer, object: part }));
  }
  const { cidr = "", except = [] } = object.ipBlock ?? {};
  const { isAll, allowed } = allowedAddresses(IpSet.parse([cidr]).without(IpSet.parse(except)), ceiling);
  if (isAll) return [peer];
  return allowed.ranges.flatMap(prefixesIn).map((part) => ({ ...peer, object: { ipBlock: { cidr: part } } }));
}

/**
 * Selectors in the rules are ignored here. In an Accept rule that errs on the safe side, and a Deny rule with selectors
 * has a companion for the mesh's whole range (`PolicyRule.isForStrangers`).
 */
function allowedAddresses(wanted: IpSet, { rules, otherwise }: Ceiling) {
  let undecided = wanted;
  const accepted: IpSet[] = [];
  for (const rule of rules) {
    const rest = rule.peers === undefined ? IpSet.of([]) : undecided.without(blocksOf(rule));
    if (rule.action !== "Deny") accepted.push(undecided.without(rest));
    undecided = rest;
  }
  const allowed = IpSet.of(otherwise === "Accept" ? [...accepted, undecided] : accepted);
  return { allowed, isAll: allowed.covers(wanted) };
}

function allowedContainers(
  object: PeerObject,
  workload: Workload,
  { rules, otherwise }: Ceiling,
  context: Context,
): readonly PeerObject[] {
  const members = distinctLabelsOf(workload);
  const inMesh = IpSet.parse(context.ranges);
  const whole = selectorOf(object.podSelector ?? {});
  const ofNamespace = selectorOf({ matchLabels: { "kubernetes.io/metadata.name": workload.namespace } });
  // The pods of a named cluster are in another policy domain, whose namespaces have labels of their own.
  const isForeign = Boolean(workload.cluster);
  const namespaceLabels = isForeign
    ? (workload.members[0]?.namespaceLabels ?? {})
    : context.labelsOf(workload.namespace);
  const hasNamespace = ({ namespaces }: PodPeer) =>
    typeof namespaces === "string" ? namespaces === workload.namespace : selects(namespaces, namespaceLabels);
  const objectOf = (pods: typeof whole, namespaces = ofNamespace): PeerObject => {
    if (pods === whole && namespaces === ofNamespace) return object;
    const podSelector = writtenForm(pods);
    return namespaces === ofNamespace
      ? { ...object, podSelector }
      : { namespaceSelector: writtenForm(namespaces), podSelector };
  };

  let undecided = whole;
  const accepted: PeerObject[] = [];
  const acceptedBlocks: IpSet[] = [];
  for (const rule of rules.filter(({ isForStrangers }) => !isForStrangers)) {
    const selecting = (rule.peers ?? []).filter((peer) => peer.kind === "pods");
    if (rule.action === "Deny") {
      if (rule.peers === undefined || !inMesh.without(blocksOf(rule)).covers(inMesh)) return accepted;
      for (const peer of selecting.filter((candidate) => isForeign || hasNamespace(candidate))) {
        const rest =
          isForeign && peer.otherDomains === "all" ? undefined : narrowSelector(undecided, peer.pods, members);
        if (rest === undefined) return accepted;
        undecided = rest;
      }
      continue;
    }
    acceptedBlocks.push(blocksOf(rule));
    if (rule.peers === undefined || (!inMesh.isEmpty && IpSet.of(acceptedBlocks).covers(inMesh)))
      return [...accepted, objectOf(undecided)];
    for (const peer of selecting.filter(hasNamespace)) {
      const pods = intersection(undecided, peer.pods);
      if ((isForeign && peer.otherDomains === "none") || !members.some((labels) => maySelect(pods, labels))) continue;
      const namespaces =
        isForeign && typeof peer.namespaces !== "string" ? intersection(ofNamespace, peer.namespaces) : ofNamespace;
      accepted.push(objectOf(pods, namespaces));
    }
  }
  return otherwise === "Accept" ? [...accepted, objectOf(undecided)] : accepted;
}

function blocksOf({ peers = [] }: PolicyRule): IpSet {
  return IpSet.of(
    peers.flatMap((peer) => (peer.kind === "block" ? IpSet.of([peer.block]).without(IpSet.of(peer.except)) : [])),
  );
}

/** Splits a range into the fewest prefixes. */
function prefixesIn({ family, first, last }: IpRange): readonly string[] {
  const bits = family === "IPv4" ? 32 : 128;
  const prefixes: string[] = [];
  for (let start = first; start <= last;) {
    let length = bits;
    let size = 1n;
    for (; length > 0 && start % (2n * size) === 0n && start + 2n * size - 1n <= last; length--) size *= 2n;
    prefixes.push(prefixOf(ipFromValue(family, start), length));
    start += size;
  }
  return prefixes;
}
