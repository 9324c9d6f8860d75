/** The controller's writes to Nodes, with an API server. `test/kubernetes/real-cluster/sites.test.ts` shows their effect on a real Kubernetes. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { ExplainView } from "../../../api/diagnosis.ts";
import { seededRandom } from "../../../base/random.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { NodeKeeper, type NodeKeeperOptions } from "../../../kube/controller/node-keeper.ts";
import { nodeFacts } from "../../../kube/nodes.ts";
import type { Node } from "../../../kube/objects.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { Refusal } from "./store.ts";

const uninitialized = { key: "node.cloudprovider.kubernetes.io/uninitialized" };
const provided = "alpha.kubernetes.io/provided-node-ip";
const keyOf = (letter: string) => letter.repeat(64);
const ring: Readonly<Record<string, string>> = {
  "10.32.0.1": keyOf("a"),
  "fd00::a20:1": keyOf("a"),
  "10.32.0.2": keyOf("b"),
  "10.32.0.3": keyOf("c"),
};

let api: TestApiServer;
let ending: AbortController;
let log: string[];
let now: number;
let rounds: number;
let hasLease: boolean;

beforeEach(async () => {
  api = await startApiServer();
  ending = new AbortController();
  [log, now, rounds, hasLease] = [[], 0, 0, true];
});
afterEach(async () => {
  ending.abort();
  await api.close();
});

async function start(options: Pick<NodeKeeperOptions, "routers" | "sites">): Promise<void> {
  const server = new ApiServer({ url: api.url, authority: undefined, token: () => undefined });
  const report = (event: object) => void log.push(JSON.stringify(event));
  void new NodeKeeper(
    { ...options, server, namespace: "weave", now: () => now, report },
    {
      async sleep() {
        rounds++;
        await sleep(5);
      },
      random: seededRandom(1),
      failed: report,
      signal: ending.signal,
      mayAct: () => hasLease,
      explain: async (about) =>
        ({ peer: { id: about }, address: { claims: [{ id: ring[about] }] } }) as unknown as ExplainView,
    },
  ).run();
  await vi.waitUntil(() => api.requests.some((line) => line.includes("/nodes?watch")), { timeout: 10_000 });
  await settle();
}

async function settle(afterMs = 0): Promise<void> {
  now += afterMs;
  const enough = rounds + 40;
  await vi.waitUntil(() => rounds >= enough, { timeout: 10_000 });
}

const node = (name: string) => api.store.get(`/api/v1/nodes/${name}`) as Node;
const addressesOf = (name: string) => node(name).status?.addresses?.map(({ type, address }) => `${type} ${address}`);

async function annotate(name: string, annotations: object): Promise<void> {
  api.store.patch(`/api/v1/nodes/${name}`, { metadata: { annotations } }, true);
  await settle();
}
const claim = (name: string, key: string, addresses: string) =>
  annotate(name, { "weave/router-key": keyOf(key), "weave/mesh-addresses": addresses });

/** As kubelet registers it. */
function register(name: string, annotations: object = { [provided]: "192.168.1.2" }): void {
  const addresses = [
    { type: "InternalIP", address: "192.168.1.2" },
    { type: "Hostname", address: name },
  ];
  const spec = { taints: [{ key: "dedicated" }, uninitialized] };
  api.store.create("/api/v1/nodes", { metadata: { name, annotations }, spec, status: { addresses } });
}

const sites = new Map([["server", "203.0.113.1"]]);

test("a Node gets its public address at once, and loses its taint when it has its address on the mesh", async () => {
  register("server", { [provided]: "192.168.1.2,2001:db8::2" });
  await start({ sites });
  expect(nodeFacts(node("server")).external).toEqual(["203.0.113.1"]);
  expect(node("server").spec?.taints).toContainEqual(uninitialized);
  await claim("server", "a", "fd00::a20:1,10.32.0.1");
  const onMesh = ["InternalIP 10.32.0.1", "InternalIP fd00::a20:1"];
  expect(addressesOf("server")).toEqual([...onMesh, "ExternalIP 203.0.113.1", "Hostname server"]);
  expect(node("server").spec?.taints).toEqual([{ key: "dedicated" }]);
  const { internal, underlay } = nodeFacts(node("server"));
  expect(internal).toEqual(["192.168.1.2", "2001:db8::2"]);
  expect(underlay).toEqual([...internal, "203.0.113.1"]);
  const { version } = api.store;
  await settle();
  expect(api.store.version).toBe(version);
});

test("a node gets no address but those of its own router", async () => {
  for (const name of ["server", "home"]) register(name);
  await start({ sites });
  await claim("server", "a", "10.32.0.1");
  await claim("home", "b", "10.32.0.1");
  await annotate("home", { "weave/node-ips": "10.32.0.1" });
  await claim("home", "a", "10.32.0.1");
  expect(log.join()).toContain("refer to the same router");
  expect(addressesOf("home")).toContain("InternalIP 192.168.1.2");
  expect(node("home").spec?.taints).toContainEqual(uninitialized);
  expect(addressesOf("server")).toContain("InternalIP 10.32.0.1");
  await claim("home", "b", "10.32.0.2");
  await claim("home", "c", "10.32.0.3");
  expect(addressesOf("home")).toEqual(["InternalIP 10.32.0.3", "Hostname home"]);
});

test("the log names a kubelet without the flags, and a site without a Node, once", async () => {
  register("home", {});
  await start({ sites });
  await claim("home", "b", "10.32.0.2");
  expect(log).toEqual([
    expect.stringMatching(/refers to server.*The Nodes are home/),
    expect.stringContaining("--cloud-provider=external"),
  ]);
});

test("only a workload's pod with a former address of its node is deleted", async () => {
  const create = (namespace: string, name: string, kind: string, podIP: string, hostNetwork = true) =>
    api.store.create(`/api/v1/namespaces/${namespace}/pods`, {
      metadata: { name, ownerReferences: [{ kind }] },
      spec: { hostNetwork },
      status: { podIP, hostIP: "10.32.0.1" },
    });
  create("shop", "stale", "DaemonSet", "192.168.1.2");
  create("shop", "fresh", "DaemonSet", "10.32.0.1");
  create("shop", "static", "Node", "192.168.1.2");
  create("shop", "usual", "ReplicaSet", "10.32.0.9", false);
  create("weave", "datapath", "DaemonSet", "192.168.1.2");
  await start({ sites });
  const names = api.store.list("/api/v1/pods").map(({ metadata }) => metadata.name);
  expect(names).toEqual(["fresh", "static", "usual", "datapath"]);
});

const routerPods = "/api/v1/namespaces/weave/pods";
const readiness = (status: string) => ({ status: { conditions: [{ type: "Ready", status }] } });
const reasons = () => api.store.list("/api/v1/nodes").map((one) => nodeFacts(one as Node).network?.reason);

function createNode(name: string, reason: string, routerIsReady?: string, isReady = "True"): void {
  const network = { type: "NetworkUnavailable", status: reason === "WeaveDown" ? "True" : "False", reason };
  const conditions = [{ type: "Ready", status: isReady }, network];
  api.store.create("/api/v1/nodes", { metadata: { name }, status: { conditions } });
  if (routerIsReady)
    api.store.create(routerPods, { metadata: { name }, spec: { nodeName: name }, ...readiness(routerIsReady) });
}

test("a node is marked after 30 seconds without a ready router, unless it needs none or takes no pods", async () => {
  createNode("a-crashes", "WeaveWorks", "False");
  createNode("b-missing", "WeaveWorks");
  createNode("c-ready", "WeaveWorks", "True");
  createNode("d-reported", "WeaveDown", "False");
  createNode("e-other-network", "FlannelIsUp");
  createNode("f-no-kubelet", "WeaveWorks", "False", "Unknown");
  createNode("g-updated", "WeaveWorks", "False");
  const before = reasons();
  await start({ routers: "any" });
  await settle(29_000);
  api.store.patch(`${routerPods}/g-updated`, readiness("True"), true);
  await settle();
  expect(reasons()).toEqual(before);
  hasLease = false;
  await settle(1_000);
  expect(reasons()).toEqual(before);
  hasLease = true;
  await settle();
  expect(reasons()).toEqual(["WeaveRouterNotReady", "WeaveRouterNotReady", ...before.slice(2)]);
});

test("no node is marked while the routers' pods cannot be listed", async () => {
  createNode("a", "WeaveWorks", "True");
  api.onRequest((line) => {
    if (line.includes("/pods")) throw new Refusal(403, "forbidden");
  });
  await start({ routers: "any" });
  await settle(60_000);
  expect(reasons()).toEqual(["WeaveWorks"]);
});

test("a router that is ready for a moment between two crashes has not recovered", async () => {
  createNode("a-crashes", "WeaveWorks", "False");
  createNode("b-recovers", "WeaveWorks", "False");
  const set = async (name: string, isReady: string, forMs: number) => {
    api.store.patch(`${routerPods}/${name}`, readiness(isReady), true);
    await settle();
    await settle(forMs);
  };
  await start({ routers: "any" });
  await set("b-recovers", "True", 20_000);
  await set("a-crashes", "True", 5_000);
  await set("b-recovers", "False", 0);
  await set("a-crashes", "False", 5_000);
  expect(reasons()).toEqual(["WeaveRouterNotReady", "WeaveWorks"]);
});

test("after the agent has reset the mark, an update of the router has its 30 seconds again", async () => {
  createNode("a", "WeaveWorks", "False");
  await start({ routers: "any" });
  await settle(30_000);
  expect(reasons()).toEqual(["WeaveRouterNotReady"]);
  const conditions = [{ type: "NetworkUnavailable", status: "False", reason: "WeaveWorks" }];
  api.store.patch(
    "/api/v1/nodes/a",
    { status: { conditions: [{ type: "Ready", status: "True" }, ...conditions] } },
    true,
  );
  await settle();
  await settle(29_000);
  expect(reasons()).toEqual(["WeaveWorks"]);
});
