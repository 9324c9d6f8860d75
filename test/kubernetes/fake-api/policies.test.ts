/**
 * The agent between an API server and a router, both of which fail in every way: in the end the router has all objects.
 * The tests state the expected objects themselves, beside those that they create.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { Labels } from "../../../api/policy-types.ts";
import { Barrier } from "../../../base/barrier.ts";
import type { Facts } from "../../../base/error.ts";
import { type Random, randomBelow, seededRandom } from "../../../base/random.ts";
import { systemClock } from "../../../host/system/clock.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { follow } from "../../../kube/collection.ts";
import { meshAddresses, Nodes } from "../../../kube/nodes.ts";
import type { Node } from "../../../kube/objects.ts";
import { Policies } from "../../../kube/policies.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { PolicyRouter } from "./policy-router.ts";
import { Refusal, type StoredObject } from "./store.ts";

const timeoutMs = 15_000;

interface Said {
  readonly event: string;
  readonly facts: Facts;
}

let server: TestApiServer;
let router: PolicyRouter;
let ending: AbortController;
let running: Promise<unknown> | undefined;
let said: Said[];
/** By `pods shop/web`, as the router has to have it. */
let there: Map<string, object>;
/** Maps the path of each object in the API server to its key in `there`. */
let keys: Map<string, string>;

beforeEach(async () => {
  server = await startApiServer();
  router = new PolicyRouter();
  ending = new AbortController();
  said = [];
  there = new Map();
  keys = new Map();
});

afterEach(async () => {
  ending.abort();
  await running;
  await server.close();
});

/** `haste`: how much shorter every pause is. */
function startAgent(haste = 1, random: Random = seededRandom(1)): Policies {
  const parts = {
    server: new ApiServer({ url: server.url, authority: undefined, token: () => undefined }),
    router,
    nodes: new Nodes(),
    say: (_: string, event: string, facts: Facts = {}) => void said.push({ event, facts }),
  };
  const paused = (ms: number) => sleep(ms / haste, undefined, { signal: ending.signal }).catch(() => {});
  const pacing = { sleep: paused, random, failed: () => {} };
  const policies = new Policies(parts, pacing);
  running = Promise.all([
    policies.run(ending.signal),
    follow(parts.server, { path: "/api/v1/nodes", keep: (node: Node) => node }, parts.nodes, pacing, ending.signal),
  ]);
  return policies;
}

async function eventually(what: string, holds: () => boolean): Promise<void> {
  for (const deadline = performance.now() + timeoutMs; !holds(); await sleep(1))
    if (performance.now() > deadline) throw new Error(`waited in vain for ${what}`);
}

/** A change of a Node may leave nothing to send. */
const isNews = (request: string) => request !== "PATCH 0";
const untilSame = () => eventually("the router to have what there is", () => isDeepStrictEqual(router.known, there));

/** `key` and `expected`: the entry that the router must get; `expected` undefined: none. */
function put(collection: string, object: StoredObject, key: string, expected: object | undefined): void {
  const path = `${collection}/${object.metadata.name}`;
  if (keys.has(path)) server.store.replace(path, object);
  else server.store.create(collection, object);
  keys.set(path, key);
  if (expected === undefined) there.delete(key);
  else there.set(key, expected);
}

function putNamespace(name: string, labels: Labels = {}): void {
  put("/api/v1/namespaces", { metadata: { name, labels } }, `namespaces ${name}`, { name, labels });
}

interface PodFacts {
  readonly address?: string;
  readonly phase?: string;
  readonly hostNetwork?: boolean;
  readonly labels?: Labels;
}

function putPod(namespace: string, name: string, facts: PodFacts = {}): void {
  const { address, phase = "Running", hostNetwork = false, labels = {} } = facts;
  const metadata = { namespace, name, uid: `uid of ${name}`, labels };
  const spec = { hostNetwork, containers: [{ ports: [{ name: "http", containerPort: 80 }] }] };
  const status = { phase, ...(address && { podIP: address, podIPs: [{ ip: address }] }) };
  const isPod = !hostNetwork && phase !== "Succeeded" && phase !== "Failed";
  const addresses = address === undefined ? [] : [address];
  const ports = [{ name: "http", protocol: "TCP", port: 80 }];
  const expected = isPod ? { ...metadata, addresses, ports } : undefined;
  put(`/api/v1/namespaces/${namespace}/pods`, { metadata, spec, status }, `pods ${namespace}/${name}`, expected);
}

function putPolicy(namespace: string, name: string, spec: object = { podSelector: {} }): void {
  const metadata = { namespace, name };
  const collection = `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`;
  put(collection, { metadata, spec }, `policies ${namespace}/${name}`, { metadata, spec });
}

const clusterPolicies = (version: string) => `/apis/policy.networking.k8s.io/${version}/clusternetworkpolicies`;

function putClusterPolicy(name: string, priority = 1, version = "v1beta1"): void {
  const object = { metadata: { name }, spec: { tier: "Admin", priority, subject: { namespaces: {} } } };
  put(clusterPolicies(version), object, `clusterPolicies ${name}`, object);
}

function putNode(name: string, labels: Labels, mesh: string): void {
  const metadata = { name, labels, annotations: { [meshAddresses]: `${mesh},not an address` } };
  const addresses = [
    { type: "InternalIP", address: "192.0.2.1" },
    { type: "Hostname", address: name },
    { type: "ExternalIP", address: "2001:db8::1" },
  ];
  const expected = { name, labels, addresses: ["192.0.2.1", "2001:db8::1"], meshAddresses: [mesh] };
  put("/api/v1/nodes", { metadata, status: { addresses } }, `nodes ${name}`, expected);
}

/** The API server has a CRD with these versions, or none. Its watches end as at a change of the CRD. */
function serveClusterPolicies(...versions: string[]): void {
  server.onRequest((line) => {
    const isServed = versions.some((version) => line.includes(clusterPolicies(version)));
    if (line.includes("/clusternetworkpolicies") && !isServed) throw new Refusal(404, "not found");
  });
  server.endWatches();
}

async function untilAskedOften(resource: string): Promise<void> {
  const asked = () => server.requests.filter((line) => line.includes(`/${resource}?`)).length;
  const before = asked();
  await eventually("some attempts", () => asked() >= before + 4);
}

function remove(path: string): void {
  server.store.delete(path);
  there.delete(keys.get(path) as string);
  keys.delete(path);
}

test.each([
  ["networkpolicies", 403],
  ["networkpolicies", 404],
  ["clusternetworkpolicies", 403],
  ["clusternetworkpolicies", 503],
])("nothing is told while the list of %s fails with %i, and then all at once", async (resource, status) => {
  let mayList = false;
  server.onRequest((line) => {
    if (!mayList && line.includes(`/${resource}?`)) throw new Refusal(status, "no");
  });
  for (const namespace of ["shop", "bank"]) putNamespace(namespace);
  putPod("shop", "web");
  putPolicy("shop", "deny");
  putClusterPolicy("guard");
  startAgent(50);
  await untilAskedOften(resource);
  expect(said[0]?.event).toBe("policy-unknown");
  expect(said[0]?.facts["reason"]).toMatch(new RegExp(`rejected .*/${resource}.* with status ${status}`));
  expect(router.requests).toEqual([]);
  mayList = true;
  await untilSame();
  expect(router.requests).toEqual(["PUT 5"]);
});

test("the CRD of ClusterNetworkPolicy may be absent, come, change its version and go, without a warning", async () => {
  serveClusterPolicies();
  putNamespace("shop");
  startAgent(500);
  await untilSame();
  const isQuiet = async () => {
    const before = server.requests.length;
    // Longer than the longest back-off.
    await sleep(200);
    return server.requests.length === before;
  };
  await expect.poll(isQuiet, { timeout: timeoutMs }).toBe(true);
  expect(router.requests.filter(isNews)).toEqual(["PUT 1"]);

  const metadata = { name: "clusternetworkpolicies.policy.networking.k8s.io" };
  server.store.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", { metadata });
  await untilAskedOften("clusternetworkpolicies");
  serveClusterPolicies("v1alpha2");
  putClusterPolicy("guard", 1, "v1alpha2");
  await untilSame();
  putClusterPolicy("guard", 2, "v1alpha2");
  await untilSame();

  putClusterPolicy("guard", 3, "v1beta1");
  serveClusterPolicies("v1beta1");
  await untilSame();

  serveClusterPolicies();
  there.delete("clusterPolicies guard");
  await untilSame();
  expect(said).toEqual([]);
});

test("cluster policies stay in force while the API server refuses to list them", async () => {
  putClusterPolicy("guard");
  startAgent(100);
  await untilSame();
  let status = 410;
  server.onRequest((line) => {
    if (!line.includes("/clusternetworkpolicies")) return;
    // The watch fails first, so that the agent lists again.
    if (!line.includes("watch=")) status = 403;
    throw new Refusal(status, "no");
  });
  server.endWatches();
  await untilAskedOften("clusternetworkpolicies");
  putNamespace("shop");
  await untilSame();
  expect(said[0]?.event).toBe("policy-unknown");
});

test("a node is told when its labels or addresses change, and not for its conditions", async () => {
  putNode("h1", { zone: "a" }, "10.32.0.1");
  startAgent();
  await untilSame();
  putNode("h1", { zone: "b" }, "10.32.0.1");
  await untilSame();
  server.store.patch("/api/v1/nodes/h1", { status: { conditions: [{ type: "Ready", status: "True" }] } }, true);
  putNode("h2", {}, "10.32.0.2");
  await untilSame();
  expect(router.requests.filter(isNews)).toEqual(["PUT 1", "PATCH 1", "PATCH 1"]);
});

test("a single change is told at once and alone, and after a list that is repeated only what differs", async () => {
  for (let at = 0; at < 50; at++) putPod("shop", `web-${at}`);
  startAgent();
  await untilSame();
  await sleep(100);
  const before = performance.now();
  putPod("shop", "web-1", { address: "10.32.0.1" });
  await untilSame();
  expect(performance.now() - before).toBeLessThan(1_000);
  server.setAway(true);
  remove("/api/v1/namespaces/shop/pods/web-2");
  putPod("shop", "web-3", { address: "10.32.0.3" });
  server.store.compact();
  server.setAway(false);
  await untilSame();
  expect(router.requests.filter(isNews)).toEqual(["PUT 50", "PATCH 1", "PATCH 1"]);
});

test("the barrier sends a change without the pause between requests, and reports a refusal", async () => {
  // The agent's own pauses outlast the test, so only the barrier sends changes.
  const barrier = new Barrier(systemClock);
  barrier.track(startAgent(0.000_1));
  const settledWith = async (name: string) => {
    putPod("shop", name);
    const hasArrived = () => router.known.has(`pods shop/${name}`) || barrier.failures().length > 0;
    for (const deadline = performance.now() + timeoutMs; !hasArrived() && performance.now() < deadline; await sleep(1))
      await barrier.settled(timeoutMs);
    return { hasPod: router.known.has(`pods shop/${name}`), failed: barrier.failures().map(({ reason }) => reason) };
  };
  expect(await settledWith("web-1")).toEqual({ hasPod: true, failed: [] });
  expect(await settledWith("web-2")).toEqual({ hasPod: true, failed: [] });
  router.mood = "refusing";
  expect(await settledWith("web-3")).toEqual({ hasPod: false, failed: ["not now"] });
});

test("a roll-out of 1,000 pods costs some dozen requests", async () => {
  startAgent();
  putNamespace("shop");
  await untilSame();
  for (let at = 0; at < 1_000; at++) {
    putPod("shop", `web-${at}`);
    if (at >= 10) putPod("shop", `web-${at - 10}`, { address: `10.32.${at >> 8}.${at & 255}` });
    if (at % 10 === 0) await sleep(5);
  }
  await untilSame();
  expect(router.requests.length).toBeLessThan(40);
});

test("pods that together exceed the size of an answer do not keep policies from the router", async () => {
  // JSON takes six characters for some bytes, so a pod can be several times as large as etcd's limit.
  const spec = { hostNetwork: true, containers: [{ args: ["x".repeat(7_000_000)] }] };
  for (let at = 0; at < 10; at++)
    server.store.create("/api/v1/namespaces/bank/pods", { metadata: { namespace: "bank", name: `large-${at}` }, spec });
  putPod("shop", "web");
  putPolicy("shop", "deny");
  startAgent();
  await expect.poll(() => router.requests.length + said.length, { timeout: 100_000 }).toBeGreaterThan(0);
  expect(said).toEqual([]);
  await untilSame();
});

/** One random change to the cluster. */
function changeCluster(pick: Pick): void {
  const namespace = pick(["shop", "bank"]);
  const name = pick(["a", "b", "c", "d"]);
  const labels = { app: pick(["x", "y"]) };
  const gone = pick([undefined, ...keys.keys()]);
  pick([
    () => putNamespace(namespace, labels),
    () => putPolicy(namespace, name, { podSelector: { matchLabels: labels } }),
    () => putClusterPolicy(name, pick([1, 2])),
    () => putNode(name, labels, pick(["10.32.0.3", "10.32.0.4"])),
    () => gone && remove(gone),
    () => {
      const address = pick([undefined, "10.32.0.1", "10.32.0.2"]);
      const phase = pick(["Pending", "Running", "Running", "Succeeded", "Failed"]);
      putPod(namespace, name, { labels, phase, hostNetwork: pick([true, false, false]), ...(address && { address }) });
    },
  ])();
}

/** One random problem, or the end of one. */
function problem(pick: Pick): void {
  pick([
    () => server.drop(),
    () => server.store.compact(),
    () => server.setAway(pick([true, false])),
    () => {
      router.mood = pick(["well", "refusing", "cut"]);
    },
  ])();
}

type Pick = <T>(of: readonly T[]) => T;

test.each([1, 2, 3, 4])("whatever fails, in the end the router has what there is (seed %i)", async (seed) => {
  const random = seededRandom(seed);
  const pick: Pick = (of) => of[randomBelow(random, of.length)] as (typeof of)[number];
  startAgent(100, random);
  for (let round = 0; round < 4; round++) {
    for (let step = 0; step < 60; step++) {
      pick([changeCluster, changeCluster, changeCluster, problem])(pick);
      await sleep(pick([0, 1, 5]));
    }
    server.setAway(false);
    router.mood = "well";
    await untilSame();
  }
});
