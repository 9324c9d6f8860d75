/** The cluster as policy sees it: the changes that it reports add up to the whole state. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ClusterState } from "./cluster-state.ts";
import { Nodes } from "./nodes.ts";
import { keepNamespace, keepPod } from "./policy-objects.ts";

const someName = fc.constantFrom("a", "b", "c", "d");
const someNamespace = fc
  .record({ name: someName, app: fc.constantFrom("x", "y") })
  .map(({ name, app }) => keepNamespace({ metadata: { name, labels: { app } } }));
const someList = fc.uniqueArray(someNamespace, { selector: ({ name }) => name });
const someStep = fc.oneof(
  someNamespace.map((object) => ({ kind: "set", object }) as const),
  someName.map((name) => ({ kind: "remove", name }) as const),
  someList.map((objects) => ({ kind: "replace", objects }) as const),
  fc.constant({ kind: "tell" } as const),
);

/** Each kind was listed; there is nothing. */
function emptyCluster(noted = () => {}): ClusterState {
  const nodes = new Nodes();
  const cluster = new ClusterState(nodes, noted);
  nodes.replace([]);
  for (const kind of [cluster.namespaces, cluster.pods, cluster.policies, cluster.clusterPolicies]) kind.replace([]);
  return cluster;
}

describe("changes", () => {
  it("make of what was told before what there is, in any order", () => {
    fc.assert(
      fc.property(fc.array(someStep), (steps) => {
        const cluster = emptyCluster();
        const there = new Map<string, object | undefined>();
        const told = new Map<string, object>();
        for (const step of [...steps, { kind: "tell" } as const]) {
          if (step.kind === "set") {
            cluster.namespaces.set(step.object);
            there.set(step.object.name, step.object.object);
          } else if (step.kind === "remove") {
            cluster.namespaces.remove({ ...step, object: undefined });
            there.delete(step.name);
          } else if (step.kind === "replace") {
            cluster.namespaces.replace(step.objects);
            there.clear();
            for (const { name, object } of step.objects) there.set(name, object);
          } else {
            const { set, removed } = cluster.takeChanges();
            for (const namespace of set.namespaces) told.set(namespace.name, namespace);
            for (const name of removed.namespaces) told.delete(name);
          }
          if (!cluster.hasNews) expect(told).toEqual(there);
        }
        expect(cluster.hasNews).toBe(false);
        expect(new Map(cluster.takeAll().namespaces.map((one) => [one.name, one]))).toEqual(there);
      }),
    );
  });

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
