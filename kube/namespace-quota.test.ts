/** Whatever one namespace creates, the request to the router stays small and has the objects of the others. */
import { expect, test } from "vitest";
import { type PeerObject, policyIdOf } from "../api/policy-types.ts";
import { ClusterState } from "./cluster-state.ts";
import { quotaBytes } from "./namespace-quota.ts";
import { meshAddresses, Nodes } from "./nodes.ts";
import { keepPod, keepPolicy } from "./policy-objects.ts";

const times = <Item>(length: number, make: (at: number) => Item) => Array.from({ length }, (_, at) => make(at));

function clusterOf(nodeCount: number) {
  const nodes = new Nodes();
  const reported = new Set<string>();
  const cluster = new ClusterState(
    nodes,
    () => {},
    ({ namespace }) => reported.add(namespace),
  );
  nodes.replace(
    times(nodeCount, (at) => ({
      metadata: { name: `n${at}`, annotations: { [meshAddresses]: `10.32.${at}.1` } },
      status: { addresses: [{ type: "InternalIP", address: `192.0.2.${at}` }] },
    })),
  );
  return { cluster, reported };
}

const policy = (namespace: string, name: string, from: readonly PeerObject[]) =>
  keepPolicy({ metadata: { namespace, name }, spec: { policyTypes: ["Ingress"], ingress: [{ from }] } });

test.each<[string, number, readonly PeerObject[]]>([
  ["are large", 1, times(1_000, (at) => ({ podSelector: { matchLabels: { [`${"k.".repeat(120)}k/k${at}`]: "" } } }))],
  ["grow by the nodes' addresses", 200, times(200, () => ({ ipBlock: { cidr: "192.0.2.0/24" } }))],
  ["would grow beyond any limit", 200, times(30_000, () => ({ ipBlock: { cidr: "192.0.2.0/24" } }))],
])("policies that %s are replaced by one that isolates their namespace", (_, nodeCount, peers) => {
  const { cluster, reported } = clusterOf(nodeCount);
  const large = times(20, (at) => policy("evil", `large-${at}`, peers));
  cluster.policies.replace([...large, policy("evil", "small", []), policy("bank", "deny", [])]);
  const { policies } = cluster.takeAll();
  expect(JSON.stringify(policies).length).toBeLessThan(quotaBytes);
  const byId = new Map(policies.map(({ metadata, spec }) => [policyIdOf(metadata), spec]));
  expect([...byId.keys()]).toEqual(expect.arrayContaining(["evil/small", "bank/deny"]));
  expect(byId.get("evil/weave-over-quota")).toEqual({ podSelector: {}, policyTypes: ["Ingress"] });
  expect([...reported]).toEqual(["evil"]);

  for (const one of large) cluster.policies.remove(one);
  expect(cluster.takeChanges().removed.policies).toContain("evil/weave-over-quota");
  expect(cluster.takeAll().policies).toHaveLength(2);
});

test("large pods beyond the quota are withheld until there is room, and ordinary ones never", () => {
  const { cluster, reported } = clusterOf(1);
  const pod = (namespace: string, name: string, portCount: number) => {
    const ports = times(portCount, (at) => ({ name: `port-${at}`, containerPort: 1 + at }));
    return keepPod({ metadata: { namespace, name, uid: name }, spec: { containers: [{ ports }] } });
  };
  const large = times(150, (at) => pod("evil", `large-${at}`, 1_000));
  cluster.pods.replace([...large, pod("evil", "small", 1), pod("bank", "large", 1_000)]);
  const sent = () => cluster.takeAll().pods.map(policyIdOf);
  expect(sent()).toEqual(expect.arrayContaining(["evil/small", "bank/large"]));
  expect(sent().length).toBeLessThan(110);
  expect([...reported]).toEqual(["evil"]);

  const first = new Set(sent());
  for (const one of large) if (first.has(one.name)) cluster.pods.remove(one);
  expect(sent()).toHaveLength(large.length + 4 - first.size);
});
