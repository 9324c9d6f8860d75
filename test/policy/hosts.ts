/** Two hosts share a drawn cluster: its pods are on one and the other by turns. */
import type { PolicyChanges, PolicyObjects } from "../../api/policy-types.ts";
import type { Cluster } from "../../features/policy/objects/cluster.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import { podRanges } from "./judge-tiers.ts";

/** As a router there knows it. */
export function clusterOnHost(
  objects: PolicyObjects,
  host: number,
  cluster = new Objects("kubernetes", () => []),
): Cluster {
  const [refused] = cluster.replace(objects);
  if (refused !== undefined) throw new Error(`${refused.name}: ${refused.reason}`);
  place(cluster, objects, host);
  return cluster;
}

export function place(cluster: Objects, objects: PolicyObjects, host: number): void {
  const here = objects.pods.filter(({ uid }) => Number.parseInt(recordTag(uid), 16) % 2 === host);
  cluster.setPodRanges(podRanges);
  cluster.place(new Map(here.map(({ uid, addresses }) => [recordTag(uid), addresses])));
}

/** The changes that an agent would send. */
export function changesBetween(before: PolicyObjects, after: PolicyObjects): Pick<PolicyChanges, "set" | "removed"> {
  const part = <T extends object>(pick: (objects: PolicyObjects) => readonly T[], nameOf: (one: T) => string) => {
    const known = new Set(pick(before).map((one) => JSON.stringify(one)));
    const names = new Set(pick(after).map(nameOf));
    return {
      set: pick(after).filter((one) => !known.has(JSON.stringify(one))),
      removed: pick(before)
        .map(nameOf)
        .filter((name) => !names.has(name)),
    };
  };
  const idOf = ({ namespace, name }: { readonly namespace: string; readonly name: string }) => `${namespace}/${name}`;
  const namespaces = part(
    ({ namespaces: all }) => all,
    ({ name }) => name,
  );
  const pods = part(({ pods: all }) => all, idOf);
  const policies = part(
    ({ policies: all }) => all,
    ({ metadata }) => idOf(metadata),
  );
  const clusterPolicies = part(
    ({ clusterPolicies: all = [] }) => all,
    ({ metadata }) => metadata.name,
  );
  const nodes = part(
    ({ nodes: all = [] }) => all,
    ({ name }) => name,
  );
  return {
    set: {
      namespaces: namespaces.set,
      pods: pods.set,
      policies: policies.set,
      clusterPolicies: clusterPolicies.set,
      nodes: nodes.set,
    },
    removed: {
      namespaces: namespaces.removed,
      pods: pods.removed,
      policies: policies.removed,
      clusterPolicies: clusterPolicies.removed,
      nodes: nodes.removed,
    },
  };
}
