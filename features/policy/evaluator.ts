/**
 * Gives verdicts from a snapshot of the policies and pods, so that the verdicts stay the same after these have changed.
 * `established.ts` uses them to find the connections that the rules in force deny. Users get their verdicts from `decide`.
 */
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import type { PodSource } from "./objects/objects.ts";
import { decisionOn, type PolicyDecision, type PolicyEnds, type ProtocolPort, relationAcross } from "./verdict.ts";
import type { Viewpoints } from "./viewpoint.ts";

/** Returns the policies' verdict on a connection. `from` and `to` are addresses, after destination NAT. */
export type Evaluator = (from: string, to: string, service: ProtocolPort | undefined) => PolicyDecision;

/**
 * A policy domain at one moment. The function returns the domain reduced to the pods at a connection's two ends. That
 * keeps verdicts fast, because their cost grows with the number of pods.
 */
export type DomainSnapshot = (ends: PolicyEnds) => Cluster;

/**
 * Takes a snapshot of a policy domain. Only the list of pods is copied, because all other fields are immutable. The
 * index by address is built on first use, because most snapshots are never read.
 */
export function snapshotOf(cluster: Cluster): DomainSnapshot {
  const { appliesToHost, podRanges, egressAddresses, namespaces, podGroups, here, policies, resolved } = cluster;
  const all = [...cluster.pods.values()];
  const byAddress = new Map<string, typeof all>();
  return ({ from, to }) => {
    if (byAddress.size === 0)
      for (const pod of all)
        for (const { text } of pod.addresses) byAddress.getOrInsertComputed(text, () => []).push(pod);
    const concerned = new Set([from, to].flatMap(({ text }) => byAddress.get(text) ?? []));
    const pods = new Map(Array.from(concerned, (pod, at) => [String(at), pod]));
    return { appliesToHost, podRanges, egressAddresses, namespaces, podGroups, here, policies, resolved, pods };
  };
}

export function createEvaluator(
  snapshots: Readonly<Record<PodSource, DomainSnapshot>>,
  readViewpoints: () => Viewpoints,
): Evaluator {
  let viewpoints: Viewpoints | undefined;
  return (from, to, service) => {
    viewpoints ??= readViewpoints();
    const ends = { from: readIp(from) as NumberedIp, to: readIp(to) as NumberedIp };
    const { objects, host } = viewpoints(ends, (source) => snapshots[source](ends));
    return decisionOn(relationAcross(objects, ends, host), service);
  };
}
