/**
 * The member h2 becomes a node of the cluster shop and stops being one (decision 0187). h1 is the admin, and h3 a thief of the cluster's
 * token. The controller runs on h2. Each test builds on the ones before it. test/kubernetes/k3s-guides/guide.test.ts has a real cluster.
 */
import { randomUUID } from "node:crypto";
import { beforeAll, expect, test } from "vitest";
import type { Node } from "../../../kube/objects.ts";
import { type Box, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { type SmallCluster, startCluster } from "../support/runtimes/small-cluster.ts";

const lab = containerLab({ hosts: 3, containers: 0 });
const { sh, says } = lab;
let cluster: SmallCluster;
let agent: LabProgram;
let token: string;
let key: string;
/** `db` is on h2. The mesh's policy admits `web` of h1 and the cluster's pods `api` there, but not `stranger` of h1. */
let [db, web, stranger, api] = [] as unknown as [Box, Box, Box, Box];

const nodeOf = () => cluster.ask<Node>("GET", "/api/v1/nodes/h2");
const condition = async () => (await nodeOf()).status?.conditions?.find(({ type }) => type === "NetworkUnavailable");
const probe = () => sh("h2", "curl -s -w '%{http_code}' 127.0.0.1:6781/ready || true");
const invite = async (...flags: string[]) =>
  (await lab.json<{ token: string }>("h1", "invite", "--cluster=shop", "--address=10.99.0.1", ...flags)).token;
const memberNamed = async (name: string) =>
  (await lab.client("h1").call("GET /v1/members")).members.find((member) => member.name === name);
const connects = async (from: Box, address: string, port: number) =>
  (await lab.attempt(from, `busybox nc -w 1 ${address} ${port} -e true`)).status === 0;

async function addPod(name: string): Promise<Box> {
  const metadata = { name, uid: randomUUID(), labels: { app: name } };
  await cluster.ask("POST", "/api/v1/namespaces/shop/pods", { metadata, spec: { nodeName: "h2", containers: [] } });
  return lab.addPod("h2", name, metadata.uid);
}

/** The host keeps its key, and its container its address, its name and its policy. */
async function expectHostUnchanged(): Promise<void> {
  expect(await memberNamed("h2")).toMatchObject({ key, state: "member", cluster: null });
  expect(await lab.known("h1", "db")).toBe(db.address);
  await soon(() => Promise.all([web, stranger].map((client) => lab.pings(client, db.address)))).toEqual([true, false]);
}

async function takeRole(): Promise<void> {
  expect(await sh("h2", "weave cluster join shop")).toContain("weave cluster approve h2 shop");
  await lab.settled("h1", "h2");
  expect(await sh("h1", "weave cluster approve h2 shop")).toContain("h2 is a node of shop");
  await soon(condition).toMatchObject({ status: "False" });
}

beforeAll(async () => {
  [cluster] = await Promise.all([startCluster(lab, 8003), sh("h3", "weave reset --force")]);
  key = (await lab.client("h2").call("GET /v1/status")).router.key;
  db = await lab.attach("h2", "--name=db --namespace=shop --label=app=db");
  web = await lab.attach("h1", "--namespace=shop --label=app=web");
  stranger = await lab.attach("h1", "--namespace=shop --label=app=stranger");
  const ofCluster = { podSelector: { matchLabels: { "weave.cluster": "shop", app: "api" } } };
  await lab.apply(networkPolicy("shop/db", { ...selecting("db"), ingress: [{ from: [selecting("web"), ofCluster] }] }));
  token = await invite();
  await cluster.setSecret(token);
  await cluster.ask("POST", "/api/v1/namespaces", { metadata: { name: "shop" } });
  await cluster.createNode("h2");
  cluster.startController("h2", 1);
  const flags = `--kubernetes=primary --log-file=- --join=${await lab.file("join", await cluster.token())}`;
  agent = await cluster.startRouter("h2", flags, "beside-host");
});

test("the cluster's pod alone does not make the host a node, and the Node says who must do what", async () => {
  await soon(condition).toMatchObject({ status: "True", message: expect.stringContaining("weave cluster join shop") });
  expect(await probe()).toBe("503");
  expect(await says("h1", "weave cluster approve h2 shop")).toContain("First run this command as root on that host");
  expect(await says("h2", "weave cluster join shpo")).toContain("the mesh has no cluster shpo. Use shop");
  await sh("h1", "weave invite --cluster=bank");
  await lab.settled("h1", "h2");
  expect(await sh("h2", "weave cluster join bank")).toContain("has requested to become a node");
  await soon(condition).toMatchObject({ message: expect.stringContaining("but its kubelet belongs to cluster shop") });
  await sh("h2", "weave cluster leave && weave cluster join shop");
  await soon(condition).toMatchObject({ message: expect.stringContaining("weave cluster approve h2 shop") });
  expect(await says("h2", "weave cluster approve h2 shop")).toContain("NOT_AN_ADMIN");
  // Neither does the token.
  await lab.client("h2").call("POST /v1/members/vouch", { token, key, name: "h2" });
  await expect(addPod("early")).rejects.toThrow("is waiting for approval to become a node");
  await lab.settled("h1", "h2");
  expect(await sh("h1", "weave host ls")).toMatch(/^h2 .* shop \(not approved\)/m);
  await expectHostUnchanged();
});

test("with the approval, pods follow the cluster's policies and containers the mesh's", async () => {
  await takeRole();
  expect([await probe(), await sh("h2", "weave status")]).toEqual(["200", expect.stringContaining("a node of shop")]);
  api = await addPod("api");
  const other = await addPod("other");
  await soon(() => Promise.all([api, other].map((pod) => lab.pings(pod, db.address)))).toEqual([true, false]);
  const from = [{ podSelector: { matchLabels: { "weave.host": "h1", app: "web" } } }];
  const policy = networkPolicy("shop/api", { ...selecting("api"), ingress: [{ from }] });
  await cluster.ask("POST", "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies", policy);
  await soon(() => Promise.all([web, stranger, other].map((client) => lab.pings(client, api.address)))).toEqual([
    true,
    false,
    false,
  ]);
  await expectHostUnchanged();
});

test("other hosts reach the kubelet at the node's address, and no other port", async () => {
  for (const port of [10_250, 2_222]) lab.start("h2", "busybox", "httpd", "-f", "-p", String(port));
  const [node = "", own = ""] = ((await nodeOf()).metadata.annotations?.["weave/mesh-addresses"] ?? "").split(",");
  expect(own).toBe(await lab.hostAddress("h2"));
  await soon(() => connects(stranger, node, 10_250)).toBe(true);
  await soon(() => connects(api, node, 2_222)).toBe(true);
  expect(await Promise.all([connects(stranger, node, 2_222), connects(stranger, own, 10_250)])).toEqual([false, false]);
});

test("the agent follows a restart of the router", async () => {
  await sh("h2", "weave stop; weave launch");
  expect(await lab.pings(stranger, api.address)).toBe(false);
  await soon(async () => agent.stderr().match(/agent-started/g)).toHaveLength(2);
  await cluster.ask("DELETE", "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/api");
  await lab.reaches(stranger, api.address);
});

test("a thief of the token is reported on the admin and ejected, cannot eject the host, and ends with the token", async () => {
  await lab.client("h2").call("POST /v1/members/vouch", { token, key, name: "h2", ejects: true });
  lab.start("h3", "weave", "launch", "--foreground", "--expect-policy", "--name=thief", `--join=${token}`);
  await soon(() => memberNamed("thief")).toMatchObject({ state: "removed" });
  await soon(() => says("h1", "weave status")).toMatch(/the token for cluster shop has been stolen: thief joined/);
  expect(await sh("h1", "curl -sS 127.0.0.1:6782/metrics")).toContain('weave_cluster_intruders{cluster="shop"} 1');
  await cluster.setSecret(await invite("--replace"));
  expect(await says("h1", "weave status")).not.toContain("stolen:");
  await expectHostUnchanged();
});

test("a deleted Node ends only the role: pods lose their network, and the old approval is void", async () => {
  const [node = ""] = ((await nodeOf()).metadata.annotations?.["weave/mesh-addresses"] ?? "").split(",");
  await cluster.ask("DELETE", "/api/v1/nodes/h2");
  await soon(() => memberNamed("h2")).toMatchObject({ nodeRole: { state: "ended" } });
  await lab.settled("h1", "h2");
  expect(await sh("h2", "weave ps")).not.toContain("shop/");
  expect(await Promise.all([lab.pings(web, api.address), connects(stranger, node, 10_250)])).toEqual([false, false]);
  expect(await sh("h2", "nft list tables")).not.toContain("weave_pod_policy");
  await expect(addPod("late")).rejects.toThrow("without the node role");
  await cluster.createNode("h2");
  expect(await sh("h2", "weave cluster join shop")).toContain("has requested to become a node");
  await expectHostUnchanged();
});

test("an admin ends the role by withdrawing its approval, or suspends it by a confinement", async () => {
  await takeRole();
  const pod = await addPod("second");
  expect(await says("h1", "weave cluster revoke h2 bank")).toContain("has joined cluster shop, not bank");
  await sh("h1", "weave cluster revoke h2");
  await soon(condition).toMatchObject({ status: "True", reason: "WeaveNoNodeRole" });
  await lab.settled("h1", "h2");
  expect(await lab.pings("h2", pod.address)).toBe(false);
  await takeRole();
  await sh("h1", "weave host confine h2 weave");
  await soon(condition).toMatchObject({ message: expect.stringContaining("confined") });
  await sh("h1", "weave host unconfine h2");
  await soon(condition).toMatchObject({ status: "False" });
});

test("the chart's uninstall hook ends the role, and no Node claims a network, also one whose agent is off", async () => {
  await cluster.createNode("h9");
  const conditions = [{ type: "NetworkUnavailable", status: "False", reason: "WeaveWorks" }];
  await cluster.ask("PATCH", "/api/v1/nodes/h9/status", { status: { conditions } });
  await cluster.uninstall("h1");
  const { items } = await cluster.ask<{ items: Node[] }>("GET", "/api/v1/nodes");
  const networks = items.map(({ status }) => status?.conditions?.find(({ type }) => type === "NetworkUnavailable"));
  expect(networks.map((network) => network?.status)).toEqual(["True", "True"]);
  await soon(() => memberNamed("h2")).toMatchObject({ nodeRole: { state: "ended" } });
  await expectHostUnchanged();
});

test("a replaced token keeps its terms, and a mistyped replacement cancels nothing", async () => {
  const ofLab = async () =>
    (await lab.client("h1").call("GET /v1/members")).invitations.find(({ cluster }) => cluster === "lab");
  await sh("h1", "weave invite --cluster=lab --network=weave --uses=3 --expires=2d");
  const first = await ofLab();
  expect(await says("h1", "weave invite --cluster=lab --replace --network=typo")).toContain("NETWORK_UNKNOWN");
  expect(await ofLab()).toEqual(first);
  await sh("h1", "weave invite --cluster=lab --replace");
  const { id, expires = 0 } = first ?? {};
  expect(await ofLab()).toEqual({
    ...first,
    id: expect.not.stringMatching(id ?? ""),
    expires: expect.closeTo(expires, -2),
  });
});

test("an admin that becomes a node is told what it gives away, and no controller makes it a dedicated one", async () => {
  const own = { key: (await memberNamed("h1"))?.key ?? "", name: "h1", cluster: "shop" };
  await expect(lab.client("h1").call("POST /v1/members/nodes", own)).rejects.toThrow("has its own router");
  expect(await says("h1", "weave cluster join shop")).toMatch(/h1 is an admin .* have root access to all of its nodes/);
  expect(await sh("h1", "weave cluster leave")).toContain("has left the cluster");
});
