/** The controller with an API server and without routers: its Secret, first boot, and outages. No Node has an address to dial. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ApiServer } from "../../kube/api-server.ts";
import { Controller } from "../../kube/controller/controller.ts";
import { keysOf, publishMesh } from "../../kube/controller/keys.ts";
import { ControllerLease } from "../../kube/controller/lease.ts";
import { readConfig } from "../../router/config/config.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { Refusal } from "./store.ts";

vi.mock("../../mesh/members/statement.ts", async (original) => ({ ...(await original<object>()), admissionsMax: 3 }));

const keys = keysOf("x".repeat(32));
let api: TestApiServer;
let server: ApiServer;
let controller: Controller;
let running: Promise<void> | undefined;
/** As JSON. */
let events: string[];
let now: number;

beforeEach(async () => {
  api = await startApiServer();
  api.store.create("/api/v1/namespaces/weave/configmaps", { metadata: { name: "weave-mesh" } });
  server = new ApiServer({ url: api.url, authority: undefined, token: () => undefined });
  api.store.create("/apis/coordination.k8s.io/v1/namespaces/weave/leases", { metadata: { name: "weave-controller" } });
  events = [];
  now = 0;
  const config = readConfig({ arguments: [], environment: {}, file: "/dev/null" });
  controller = new Controller({
    server,
    keys,
    config,
    namespace: "weave",
    reclaimAfterMs: 0,
    now: () => now,
    report: (event) => events.push(JSON.stringify(event)),
  });
});

afterEach(async () => {
  controller.end();
  await running;
  await api.close();
});

function createNode(name: string, meshId = ""): void {
  const metadata = { name, annotations: { "weave/router-key": name.repeat(64), "weave/mesh-id": meshId } };
  api.store.create("/api/v1/nodes", { metadata });
}

const reported = (text: string, times = 1) =>
  vi.waitUntil(() => events.filter((one) => one.includes(text)).length >= times, { timeout: 20_000 });

test("a short secret is refused, and so is another one than the mesh has", async () => {
  expect(() => keysOf(`short${" ".repeat(32)}`)).toThrow("fewer than 32");
  await publishMesh(server, "weave", keysOf("y".repeat(32)));
  await expect(controller.run()).rejects.toThrow("another admin secret");
});

test("it founds no ring and admits no key while a Node has a ring that is out of reach", async () => {
  createNode("a", "a ring");
  createNode("b");
  running = controller.run();
  await reported("a router on a. ");
  expect(events.join()).not.toContain("ring-known");
  expect(events.join()).not.toContain("node-admitted");
  api.store.delete("/api/v1/nodes/a");
  await reported("node-admitted");
});

test("it ejects only after the API server confirmed that the Node is gone", async () => {
  createNode("a");
  running = controller.run();
  await reported("node-admitted");
  api.onRequest((line) => {
    if (line.includes("/nodes")) throw new Refusal(503, "overloaded");
  });
  api.store.delete("/api/v1/nodes/a");
  await reported("request-failed");
  expect(events.join()).not.toContain("node-ejected");
  api.onRequest(() => {});
  await reported("node-ejected");
});

test("it founds no ring before all agents had time to report theirs", async () => {
  api.store.create("/api/v1/nodes", { metadata: { name: "recreated" } });
  createNode("b");
  running = controller.run();
  await reported("the agents of recreated");
  now += 15_000;
  const before = api.requests.length;
  await vi.waitUntil(() => api.requests.length > before + 4, { timeout: 20_000 });
  expect(events.join()).not.toContain("admin-started");
  now += 15_000;
  await reported("admin-started");
});

test("it fills the ConfigMap again", async () => {
  const path = "/api/v1/namespaces/weave/configmaps/weave-mesh";
  const published = () => vi.waitUntil(() => api.store.get(path)["data"], { timeout: 20_000 });
  running = controller.run();
  const data = await published();
  api.store.replace(path, { metadata: { name: "weave-mesh" } });
  expect(await published()).toEqual(data);
});

test("it still ejects when it can admit no more keys", async () => {
  for (const name of "abcde") createNode(name);
  running = controller.run();
  await reported("mesh-full");
  api.store.delete("/api/v1/nodes/a");
  await reported("node-ejected");
});

test("it leaves the mesh while it cannot renew the Lease", async () => {
  createNode("a");
  running = controller.run();
  await reported("admin-started");
  api.setAway(true);
  now += 20_000;
  await reported("lease-lost");
  api.setAway(false);
  await reported("admin-started", 2);
});

test("the Lease has one holder, and passes on when it expired or was released", async () => {
  const leases = [0, 1].map(() => new ControllerLease(server, "weave", () => now));
  await Promise.allSettled(leases.map((lease) => lease.claim()));
  const [first, second] = (leases[0]?.term ? leases : leases.toReversed()) as [ControllerLease, ControllerLease];
  const holdersAfter = async (lease: ControllerLease, at: number) => {
    now = at;
    await lease.claim();
    return [first, second].map(({ term }) => term !== undefined);
  };
  const { term } = first;
  expect(await holdersAfter(second, 0)).toEqual([true, false]);
  await holdersAfter(first, 10_000);
  expect(first.term).toBe(term);
  await holdersAfter(second, 10_000);
  expect(await holdersAfter(second, 39_999)).toEqual([false, false]);
  expect(await holdersAfter(second, 40_000)).toEqual([false, true]);
  await second.release();
  expect(await holdersAfter(first, 40_000)).toEqual([true, false]);
  expect(first.term).not.toBe(term);
});
