/** Finds the containers of all hosts that the selectors of policies match, for `weave policy ls` and `show`. Pure. */
import type { SelectionView } from "../../api/policy.ts";
import type { PolicyDeps } from "./deps.ts";
import { uidOf } from "./mesh-objects.ts";
import type { Cluster } from "./objects/cluster.ts";
import type { Pod } from "./objects/pod.ts";
import { type PodPeer, selectsPod } from "./objects/policy.ts";
import { peerText } from "./rule-text.ts";

/** Returns the host of a pod, or undefined if no host has announced the pod. */
export type HostOf = (pod: Pod) => { readonly name: string; readonly isOffline: boolean } | undefined;

/** Locates pods and containers, and names the offline hosts that have announced anything. O(directory entries). */
export function hostsOfPods(
  { self, directory, present, host }: Pick<PolicyDeps, "self" | "directory" | "present" | "host">,
  mesh: Pick<Cluster, "pods">,
): { readonly hostOf: HostOf; readonly offlineHosts: readonly string[] } {
  const entries = directory.all();
  const keys = new Set([self, ...entries.map((entry) => entry.host)]);
  const hosts = new Map(
    [...keys].map((key) => [key, { name: host(key)?.name ?? key, isOffline: key !== self && !present().has(key) }]),
  );
  const ofContainers = new Map(entries.map((entry) => [mesh.pods.get(uidOf(entry.host, entry.id)), entry.host]));
  return {
    hostOf(pod) {
      const key = pod.isHere ? self : (ofContainers.get(pod) ?? directory.at(pod.addresses[0]?.text ?? "")?.host);
      return key && hosts.get(key);
    },
    offlineHosts: [...hosts.values()].flatMap(({ name, isOffline }) => (isOffline ? name : [])).toSorted(),
  };
}

/**
 * Returns a function that describes what a selector matches, in O(groups of pods with equal labels).
 * @param pods the pods to choose from, in groups that all selectors treat alike
 */
export function selectionFinder({ namespaces }: Cluster, pods: readonly (readonly Pod[])[], hostOf: HostOf) {
  const groups = pods.map((all) => ({ all, offline: all.filter((pod) => hostOf(pod)?.isOffline).length }));
  const matching = (peer: PodPeer) => groups.filter(({ all: [pod] }) => pod && selectsPod(peer, pod, namespaces));
  const countOf = (found: typeof groups) => found.reduce((sum, { all }) => sum + all.length, 0);
  const known = new Map<string, SelectionView>();
  const count = (peer: PodPeer): SelectionView => {
    const found = matching(peer);
    const possible = matching({ ...peer, pods: { ...peer.pods, matchesHidden: true } });
    return {
      selector: peerText(peer),
      count: countOf(found),
      offline: found.reduce((sum, { offline }) => sum + offline, 0),
      hidden: countOf(possible) - countOf(found),
    };
  };
  return (peer: PodPeer, hasNames: boolean): SelectionView => {
    const view = known.getOrInsertComputed(peer.text, () => count(peer));
    if (!hasNames) return view;
    const containers = matching(peer)
      .flatMap(({ all }) => all)
      .map((pod) => ({ name: pod.id, host: hostOf(pod)?.name ?? null, isOffline: hostOf(pod)?.isOffline ?? false }));
    return {
      ...view,
      containers: containers.toSorted((a, b) => (`${a.name} ${a.host}` < `${b.name} ${b.host}` ? -1 : 1)),
    };
  };
}
