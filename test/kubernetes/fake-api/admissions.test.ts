/** The controller's two steps that cannot be undone: founding and ejecting. The router only records the calls. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { WeaveClient } from "../../../api/client.ts";
import type { RouteName } from "../../../api/routes.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { Admissions } from "../../../kube/controller/admissions.ts";
import { MeshConfig } from "../../../kube/controller/mesh-config.ts";
import { nodeFacts } from "../../../kube/nodes.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";

const secret = { text: "", recoveryKey: "r" as PeerKey, invitation: undefined, forRouters: "" };
const keyOf = (name: string) => name.repeat(64) as PeerKey;
const node = (name: string, meshId = "") => ({
  metadata: { name, annotations: { "weave/router-key": keyOf(name), "weave/mesh-id": meshId } },
});
let api: TestApiServer;
let config: MeshConfig;
let admissions: Admissions;
let meshId: string | null;
let now: number;
let calls: RouteName[];

beforeEach(async () => {
  api = await startApiServer();
  api.store.create("/api/v1/namespaces/weave/configmaps", { metadata: { name: "weave-mesh" } });
  const server = new ApiServer({ url: api.url, authority: undefined, token: () => undefined });
  [meshId, now] = [null, 0];
  const members = ["a", "b"].map((name) => ({ key: keyOf(name), name, state: "member", cluster: "kubernetes" }));
  const call = async (name: RouteName) => {
    calls.push(name);
    if (name === "GET /v1/members") return { fingerprint: "r", admin: true, members };
    return { router: { key: keyOf("a") }, ipam: { meshId, state: "ready" }, connections: [] };
  };
  config = new MeshConfig(server, "weave");
  const router = { call } as unknown as WeaveClient;
  admissions = new Admissions({ server, router, reclaimAfterMs: 0, now: () => now, report: () => {} }, config);
});

afterEach(() => api.close());

/** Whether a round on the node `a` makes this call, `seconds` after the last one. */
async function makes(call: RouteName, seconds: number, ...others: Parameters<typeof nodeFacts>[0][]): Promise<boolean> {
  [calls, now] = [[], now + 1_000 * seconds];
  await admissions.reconcile(secret, [node("a"), ...others].map(nodeFacts));
  return calls.includes(call);
}

test("it founds no ring while a Node has one, or names a founder that crashed before it reported one", async () => {
  for (const seconds of [0, 600]) expect(await makes("POST /v1/found", seconds, node("b", "a mesh"))).toBe(false);
  await config.setFirst(keyOf("b"));
  for (const seconds of [0, 600]) expect(await makes("POST /v1/found", seconds, node("b"))).toBe(false);
  for (const seconds of [0, 90]) expect(await makes("POST /v1/found", seconds)).toBe(false);
  expect(await makes("POST /v1/found", 30)).toBe(true);
  expect(config.first).toBe(keyOf("a"));
});

test("it founds no ring before all agents had time to report theirs", async () => {
  const recreated = { metadata: { name: "b" } };
  for (const seconds of [0, 29]) expect(await makes("POST /v1/found", seconds, recreated)).toBe(false);
  expect(await makes("POST /v1/found", 1, recreated)).toBe(true);
});

test("it ejects only after the API server confirmed that the Node is gone", async () => {
  meshId = "a mesh";
  for (const name of ["a", "b"]) api.store.create("/api/v1/nodes", node(name));
  expect(await makes("POST /v1/members/eject", 0)).toBe(false);
  api.store.delete("/api/v1/nodes/b");
  expect(await makes("POST /v1/members/eject", 0)).toBe(true);
});
