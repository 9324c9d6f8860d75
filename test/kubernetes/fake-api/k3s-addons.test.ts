/** The controller's changes to k3s's own objects. test/kubernetes/k3s-guides/guide.test.ts shows their effect on real k3s. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { ApiServer } from "../../../kube/api-server.ts";
import { K3sAddons } from "../../../kube/controller/k3s-addons.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { Refusal } from "./store.ts";

const apps = "/apis/apps/v1/namespaces/kube-system";
const services = "/api/v1/namespaces/kube-system/services";
let api: TestApiServer;
let addons: K3sAddons;

const workload = (name: string, container: object) => ({
  metadata: { name },
  spec: { template: { spec: { containers: [{ name: "main", ...container }] } } },
});
const patches = () => api.requests.filter((line) => line.startsWith("PATCH"));
const stored = (path: string) => JSON.stringify(api.store.get(path));

beforeEach(async () => {
  api = await startApiServer();
  addons = new K3sAddons(new ApiServer({ url: api.url, authority: undefined, token: () => undefined }), () => {});
  api.store.create(`${apps}/deployments`, workload("coredns", { image: "coredns:2" }));
  api.store.create(services, { metadata: { name: "kube-dns" }, spec: {} });
});
afterEach(() => api.close());

test("each change is made once, and the copy of CoreDNS follows an upgrade of k3s", async () => {
  api.store.create(`${apps}/daemonsets`, workload("weave-coredns", { image: "coredns:1" }));
  api.store.create(`${apps}/deployments`, workload("metrics-server", { image: "metrics" }));
  await addons.reconcile();
  await addons.reconcile();
  expect(patches()).toHaveLength(3);
  expect(stored(`${apps}/daemonsets/weave-coredns`)).toContain("coredns:2");
  expect(stored(`${apps}/deployments/metrics-server`)).toContain("address-types=Hostname");
  expect(stored(`${services}/kube-dns`)).toContain("PreferSameNode");
});

test("a user's own command stays, and without CoreDNS on each node so does the Service", async () => {
  api.store.create(`${apps}/deployments`, workload("metrics-server", { command: ["own"] }));
  await addons.reconcile();
  expect(patches()).toEqual([]);
});

test("an older Kubernetes gets the traffic policy that it knows", async () => {
  api.store.create(`${apps}/daemonsets`, workload("weave-coredns", { image: "coredns:2" }));
  let isFirst = true;
  api.onRequest((line) => {
    if (!line.startsWith("PATCH") || !isFirst) return;
    isFirst = false;
    throw new Refusal(422, "unsupported value");
  });
  await addons.reconcile();
  expect(api.store.get(`${services}/kube-dns`)["spec"]).toEqual({ internalTrafficPolicy: "Local" });
});
