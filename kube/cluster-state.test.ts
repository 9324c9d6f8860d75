/** The cluster as policy sees it: when it is known, and what is no news. */
import { describe, expect, it } from "vitest";
import { publishedPodBytesMax } from "../api/policy-types.ts";
import { ClusterState } from "./cluster-state.ts";
import { Nodes } from "./nodes.ts";
import { keepClusterPolicy, keepNamespace, keepPod, keepPolicy } from "./policy-objects.ts";

/** Each kind was listed; there is nothing. */
function emptyCluster(noted = () => {}): ClusterState {
  const nodes = new Nodes();
  const cluster = new ClusterState(nodes, noted);
  nodes.replace([]);
  for (const kind of [cluster.namespaces, cluster.pods, cluster.policies, cluster.clusterPolicies]) kind.replace([]);
  return cluster;
}

describe("changes", () => {
  it("are none when only what policy does not need is new", () => {
    let notes = 0;
    const cluster = emptyCluster(() => notes++);
    const metadata = { namespace: "shop", name: "web", uid: "u1" };
    const tell = (phase: string) =>
      cluster.pods.set(keepPod({ metadata, spec: { containers: [] }, status: { phase, podIP: "10.32.0.1" } }));
    tell("Pending");
    expect(cluster.takeChanges().set.pods).toHaveLength(1);
    const before = notes;
    tell("Running");
    expect([cluster.hasNews, notes]).toEqual([false, before]);
    tell("Succeeded");
    expect(cluster.takeChanges().removed.pods).toEqual(["shop/web"]);
    tell("Succeeded");
    expect(cluster.hasNews).toBe(false);
  });
});

it("a cluster is known when nodes and all four kinds were listed", () => {
  const nodes = new Nodes();
  const cluster = new ClusterState(nodes, () => {});
  cluster.namespaces.replace([keepNamespace({ metadata: { name: "a" } })]);
  cluster.pods.replace([]);
  expect([cluster.isKnown, cluster.hasNews]).toEqual([false, false]);
  cluster.policies.replace([]);
  cluster.clusterPolicies.replace([]);
  expect([cluster.isKnown, cluster.hasNews]).toEqual([false, false]);
  nodes.replace([]);
  expect([cluster.isKnown, cluster.hasNews]).toEqual([true, true]);
});

it.each(["pods", "namespaces"] as const)(
  "of countless labels of %s, the router gets a few and all that policies test",
  (kind) => {
    const cluster = emptyCluster();
    const filler = Object.fromEntries(Array.from({ length: 20_000 }, (_, at) => [`k${at}`, ""]));
    const label = (tier: string) => {
      const labels = { ...filler, tier, key: "", "weave.host": "office" };
      const metadata = { namespace: "shop", name: "web", uid: "u1", labels };
      cluster.pods.set(keepPod({ metadata, spec: { containers: [] } }));
      cluster.namespaces.set(keepNamespace({ metadata }));
    };
    const sent = () => cluster.takeChanges().set[kind][0]?.labels;
    label("low");
    const few = sent();
    expect(JSON.stringify(few).length).toBeGreaterThan(publishedPodBytesMax);
    expect(JSON.stringify(few).length).toBeLessThan(10_000);
    expect(few?.["weave.host"]).toBe("office");

    const metadata = { namespace: "shop", name: "guard" };
    const podSelector = { matchExpressions: [{ key: "tier", operator: "Exists" as const }] };
    cluster.policies.set(keepPolicy({ metadata, spec: { ingress: [{ from: [{ podSelector }] }] } }));
    expect(sent()).toEqual({ ...few, tier: "low" });
    const subject = { namespaces: { matchLabels: { key: "a" } } };
    cluster.clusterPolicies.set(keepClusterPolicy({ metadata, spec: { tier: "Admin", priority: 1, subject } }));
    expect(sent()).toEqual({ ...few, tier: "low", key: "" });
    label("high");
    expect(sent()).toEqual({ ...few, tier: "high", key: "" });
    expect(JSON.stringify(cluster.takeAll()[kind]).length).toBeLessThan(10_000);
  },
);
