/**
 * Policies between three sides, with real packets: the plain host h1, and the nodes h2 and h3 of the clusters red and blue. Each node has
 * a real agent and a small API server. Each side has a `db` and a `web` with the same namespace and labels. Each test builds on the ones before it.
 */
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ipOf } from "../../base/ip.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { cniCaller } from "./cni-calls.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 3, containers: 0 });
const clusters = { red: { host: "h2", port: "8001" }, blue: { host: "h3", port: "8002" } };
type Cluster = keyof typeof clusters;
const patient = { timeout: 45_000, interval: 200 };
/** By `NAME@SIDE`. */
const ends = new Map<string, { readonly namespace: ScratchNamespace; readonly address: string }>();
const programs = new Map<string, LabProgram>();
const pods = "/api/v1/namespaces/shop/pods";
const policies = "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies";
let folder: string;

const serverOf = (cluster: Cluster) => `http://10.99.0.1:${clusters[cluster].port}`;
const addressOf = (end: string) => ends.get(end)?.address ?? "";

async function ask(cluster: Cluster, method: string, path: string, body?: object): Promise<void> {
  const words = ["-X", method, serverOf(cluster) + path, ...(body ? ["-d", JSON.stringify(body)] : [])];
  if (method === "PATCH") words.push("-H", "content-type: application/merge-patch+json");
  await lab.ok("h1", "curl", "-sS", "--fail-with-body", "--max-time", "10", ...words);
}

async function startNode(cluster: Cluster): Promise<void> {
  const { host, port } = clusters[cluster];
  const server = lab.start(
    "h1",
    process.execPath,
    fileURLToPath(new URL("../kube/program.ts", import.meta.url)),
    "10.99.0.1",
    port,
  );
  programs.set(cluster, server);
  await Promise.all([server.printed(/pid=\d+/), lab.ok(host, "weave", "reset", "--force")]);
  await ask(cluster, "POST", "/api/v1/nodes", { metadata: { name: host } });
  await ask(cluster, "POST", "/api/v1/namespaces", { metadata: { name: "shop", labels: { team: "sales" } } });
  const { token } = await lab.json<{ token: string }>("h1", "invite", "--cluster", cluster);
  const variables = [
    `WEAVE_KUBE_SERVER=${serverOf(cluster)}`,
    `NODE_NAME=${host}`,
    `WEAVE_CNI_ROOT=${join(folder, host)}`,
  ];
  const flags = ["--foreground", "--kubernetes=primary", `--name=${cluster}-node`, `--join=${token}`];
  const router = lab.start(host, "env", ...variables, "weave", "launch", ...flags);
  programs.set(host, router);
  await until(async () => / ready /.test(router.stderr()), {
    what: `the router of ${host}`,
    timeoutMs: patient.timeout,
  });
}

/** `claims`: labels beside `app`. */
async function startPod(cluster: Cluster, name: string, claims: object): Promise<void> {
  const { host } = clusters[cluster];
  const [uid, namespace] = [randomUUID(), await scratchNamespace(name)];
  const metadata = { name, uid, labels: { app: name, ...claims } };
  await ask(cluster, "POST", pods, { metadata, spec: { nodeName: host, containers: [] } });
  const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net", isDefaultGateway: true };
  const environment = { CNI_ARGS: `K8S_POD_NAMESPACE=shop;K8S_POD_NAME=${name};K8S_POD_UID=${uid}` };
  const call = cniCaller(() => lab.name, host, join(folder, host, "opt/cni/bin"));
  const { output } = await call({ command: "ADD", container: name, netns: namespace.path, config, environment });
  ends.set(`${name}@${cluster}`, { namespace, address: ipOf(output?.ips?.[0]?.address ?? "") });
  expect(output?.msg).toBeUndefined();
}

async function startContainer(name: string): Promise<void> {
  const namespace = await scratchNamespace(name);
  const labels = ["--namespace=shop", `--label=app=${name}`, "--label=weave.cluster=red"];
  const address = (await lab.ok("h1", "weave", "attach", ...labels, namespace.path)).trim();
  ends.set(`${name}@h1`, { namespace, address });
}

const ping = (to: string) => ["ping", "-c2", "-i0.2", "-W1", addressOf(to)] as const;
const reaches = async (from: string, to: string) => (await ends.get(from)?.namespace.run(...ping(to)))?.status === 0;

async function sidesWhere(holds: (side: string) => Promise<boolean>): Promise<string> {
  const each = await Promise.all(["h1", "red", "blue"].map(async (side) => ((await holds(side)) ? [side] : [])));
  return each.flat().join();
}
/** The sides whose `web` reaches this end. */
const clientsOf = (end: string) => expect.poll(() => sidesWhere((side) => reaches(`web@${side}`, end)), patient);

const web = (owner: object = {}) => ({ podSelector: { matchLabels: { app: "web", ...owner } } });
const admitting = (...from: readonly object[]) => ({
  metadata: { name: "db", namespace: "shop" },
  spec: { podSelector: { matchLabels: { app: "db" } }, ingress: [{ from }] },
});

async function applyToMesh(policy: object): Promise<void> {
  const file = join(folder, "policy.json");
  await writeFile(file, JSON.stringify({ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", ...policy }));
  const { status, stderr } = await lab.exec("h1", "weave", "policy", "apply", file);
  expect([status, stderr]).toEqual([0, expect.stringContaining("do not protect pods")]);
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-sides-"));
  await Promise.all([startNode("red"), startNode("blue")]);
  for (const name of ["db", "web"])
    await Promise.all([
      startContainer(name),
      startPod("red", name, { "weave.host": "h1" }),
      startPod("blue", name, { "weave.host": "h1", "weave.cluster": "red" }),
    ]);
});

afterAll(async () => {
  await lab.lab("down");
  for (const { namespace } of ends.values()) await namespace[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

test("a policy that was written for one side admits no endpoint of another, and protects only its own", async () => {
  await clientsOf("db@h1").toBe("h1,red,blue");
  const everybody = { namespaceSelector: {} };
  await applyToMesh(admitting(web(), everybody));
  await ask("red", "POST", policies, admitting(web(), everybody));
  await Promise.all([clientsOf("db@h1").toBe("h1"), clientsOf("db@red").toBe("red")]);
  await clientsOf("db@blue").toBe("h1,red,blue");
});

test("a container admits the pods of one cluster, and a pod the containers of one host", async () => {
  await applyToMesh(
    admitting({ ...web({ "weave.cluster": "red" }), namespaceSelector: { matchLabels: { team: "sales" } } }),
  );
  await ask("red", "PATCH", `${policies}/db`, admitting(web({ "weave.host": "h1" })));
  await ask("blue", "POST", policies, admitting(web({ "weave.cluster": "red" })));
  await Promise.all([clientsOf("db@h1").toBe("red"), clientsOf("db@red").toBe("h1"), clientsOf("db@blue").toBe("red")]);
  expect(await reaches("db@red", "db@h1")).toBe(false);
});

test("only a pod's own node is exempt from its policies", async () => {
  const hosts = ["h1", "h2", "h3"];
  const reaching = (end: string) =>
    Promise.all(hosts.map(async (host) => (await lab.exec(host, ...ping(end))).status === 0));
  await expect.poll(() => reaching("web@red"), patient).toEqual([true, true, true]);
  expect(await reaching("db@red")).toEqual([false, true, false]);
});

test("the commands name the other sides, and say which one decides", async () => {
  const explain = (host: string, from: string, to: string) =>
    lab.exec(host, "weave", "policy", "explain", from, `${to}:80`);
  const [onHost, onNode, refused, listed, all] = await Promise.all([
    explain("h1", "shop/web@red", addressOf("db@h1")),
    explain("h2", "shop/web", addressOf("db@h1")),
    explain("h1", "shop/web@blue", addressOf("db@h1")),
    lab.ok("h2", "weave", "policy", "ls"),
    lab.ok("h1", "weave", "ps", "--all"),
  ]);
  expect([onHost.status, onNode.status, refused.status]).toEqual([4, 0, 1]);
  expect(onHost.stdout).toMatch(/^the cluster red must decide .*\n.*Run this command on a node of the cluster red\n/);
  expect(onNode.stdout).toMatch(
    /@h1 +by the mesh's policies: isolated by shop\/db; the rule shop\/db ingress 1 allows it/,
  );
  expect(listed).toMatch(/follow the mesh's: shop\/db\n.*the pods of the cluster blue follow its own policies/);
  expect(all).toMatch(new RegExp(`shop/web.*${addressOf("web@blue")}`));
  expect((await lab.exec("h2", "weave", "dns", "add", addressOf("db@red"), "--name=db")).stderr).toContain(
    "has no names in the mesh",
  );
});

test("trace and flows name pods on a plain host, and trace names the cluster that may refuse", async () => {
  const trace = async (to: string) =>
    (await lab.exec("h1", "weave", "trace", ends.get("web@h1")?.namespace.path ?? "", to)).stdout;
  const [named, refused] = await Promise.all([trace("shop/web"), trace(`${addressOf("db@blue")}:80`)]);
  expect(named).toMatch(/-> shop\/web \(10\.\S+ on \w+-node\): reachable\n/);
  expect(refused).toContain("A policy of the cluster blue may forbid it. Run weave policy explain on blue-node");
  const flows = await lab.ok("h1", "weave", "flows");
  expect(flows).toMatch(/^shop\/web@red .* -$/m);
  expect(flows).toMatch(/^shop\/web@blue .* denied by \S+$/m);
});

test("trace sends from a pod, and status shows a node's address", async () => {
  expect(await lab.ok("h2", "weave", "trace", "shop/web", addressOf("db@h1"))).toContain("answered");
  const [address = ""] = (await lab.client("h2").call("POST /v1/gateway")).addresses;
  await expect.poll(() => lab.ok("h1", "weave", "status"), patient).toMatch(new RegExp(`red-node +${ipOf(address)} `));
});

test("an invitation names the Deny rules that will match all pods of the cluster", async () => {
  const denied = [
    { networks: ["192.0.2.0/24"] },
    { pods: { namespaceSelector: {}, ...web({ "weave.host": "h9" }) } },
    { namespaces: {} },
  ];
  const egress = denied.map((peer) => ({ action: "Deny", to: [peer] }));
  const spec = { tier: "Admin", priority: 1, subject: { namespaces: { matchLabels: { team: "none" } } }, egress };
  const policy = {
    apiVersion: "policy.networking.k8s.io/v1alpha2",
    kind: "ClusterNetworkPolicy",
    metadata: { name: "guard" },
    spec,
  };
  await lab.ok("h1", "sh", "-c", `echo '${JSON.stringify(policy)}' | weave policy apply -`);
  const { stderr } = await lab.exec("h1", "weave", "invite", "--cluster=green");
  expect(stderr).toContain("all pods of green, whatever their labels: guard egress 3.");
  await lab.ok("h1", "weave", "policy", "rm", "guard");
});

test("an egress rule selects another side too", async () => {
  const to = [{ podSelector: { matchLabels: { "weave.host": "h1" } } }];
  const spec = { ...web(), policyTypes: ["Egress"], egress: [{ to }] };
  await ask("blue", "POST", policies, { metadata: { name: "out" }, spec });
  await expect.poll(() => sidesWhere((side) => reaches("web@blue", `web@${side}`)), patient).toBe("h1,blue");
});

test("a pod's new labels hold on the other sides, also without its API server, its router, and over a restart", async () => {
  await ask("red", "PATCH", `${pods}/web`, { metadata: { labels: { app: "other" } } });
  await Promise.all([clientsOf("db@h1").toBe(""), clientsOf("db@blue").toBe("")]);
  await ask("red", "PATCH", `${pods}/web`, { metadata: { labels: { app: "web" } } });
  await clientsOf("db@h1").toBe("red");
  await programs.get("red")?.stop();
  await programs.get("h2")?.stop("SIGKILL");
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1");
  const question = { from: "shop/web@red", to: addressOf("db@h1"), port: 80 };
  expect((await lab.client("h1").call("GET /v1/policy/verdict", question)).ingressRule).toBe("shop/db ingress 1");
  await clientsOf("db@h1").toBe("red");
});
