/** Judges connections by the policies and pods of one moment, also after these have changed. */
import { getOrCreate } from "../../base/maps.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import type { PodSource } from "./objects/objects.ts";
import { type Decision, decisionOn, type Ends, relationAcross, type Service } from "./verdict.ts";
import type { Viewpoints } from "./viewpoint.ts";

/** `from` and `to` are addresses, after destination NAT. */
export type Judge = (from: string, to: string, service: Service | undefined) => Decision;

/** A policy domain at one moment. A verdict costs O(pods), so it has only the pods at these ends. */
export type Snapshot = (ends: Ends) => Cluster;

/** Copies the list of pods; all else is replaced when it changes. Most snapshots are never read, so the other work waits for that. */
export function snapshotOf(cluster: Cluster): Snapshot {
  const { judgesHost, podRanges, egressAddresses, namespaces, podGroups, here, policies, resolved } = cluster;
  const all = [...cluster.pods.values()];
  const byAddress = new Map<string, typeof all>();
  return ({ from, to }) => {
    if (byAddress.size === 0)
      for (const pod of all) for (const { text } of pod.addresses) getOrCreate(byAddress, text, () => []).push(pod);
    const concerned = new Set([from, to].flatMap(({ text }) => byAddress.get(text) ?? []));
    const pods = new Map(Array.from(concerned, (pod, at) => [String(at), pod]));
    return { judgesHost, podRanges, egressAddresses, namespaces, podGroups, here, policies, resolved, pods };
  };
}

export function judgeOf(snapshots: Readonly<Record<PodSource, Snapshot>>, readViewpoints: () => Viewpoints): Judge {
  let viewpoints: Viewpoints | undefined;
  return (from, to, service) => {
    viewpoints ??= readViewpoints();
    const ends = { from: readIp(from) as NumberedIp, to: readIp(to) as NumberedIp };
    const { objects, host } = viewpoints(ends, (source) => snapshots[source](ends));
    return decisionOn(relationAcross(objects, ends, host), service);
  };
}
