/** Follows docs/guides/kubernetes-sites.md on a real Kubernetes whose nodes are behind NATs. The flags and commands come from that page. */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import type { DatapathView } from "../../../api/status.ts";
import { run } from "../../../host/run.ts";
import { netnsOf } from "../../lab/support/datapath/fast-path-lab.ts";
import { until } from "../../lab/support/mesh-lab.ts";
import { busyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { blocksOf } from "../../markdown.ts";
import { cluster, type List, nodes, outside, type Pod } from "./cluster.ts";
import { root } from "./images.ts";
import { installMetricsServer, metricsServerImage } from "./metrics-server.ts";
import { installAcrossSites, privateAddresses, siteNetwork, sites } from "./sites.ts";
import { exporterObjects, exporterPort, nodePorts, servicePort, webClient, webObjects } from "./web.ts";
import { webhookObjects } from "./webhook.ts";

const guide = readFileSync(join(root, "docs/guides/kubernetes-sites.md"), "utf8")
  .replaceAll(/^ {3}/gm, "")
  .replaceAll("203.0.113.1", "10.99.0.4")
  .replaceAll("sites.server", `sites.${outside}`);
const [apiServerFlags = "", kubeletFlags = "", helmLine = ""] = blocksOf(guide).map(({ text }) => text.trim());
const across = cluster({
  families: "ipv4",
  layout: sites,
  images: async (directory) => [await metricsServerImage(directory)],
  kubelet: { serverTLSBootstrap: true },
  proxy: {
    clusterCIDR: /`clusterCIDR: (\S+)`/.exec(guide)?.[1],
    nodePortAddresses: [/`nodePortAddresses: \[(\S+)\]`/.exec(guide)?.[1]],
  },
  flags: {
    "kube-apiserver": apiServerFlags.split("\n"),
    // Every test cluster sets --node-ip.
    kubelet: kubeletFlags.split("\n").filter((flag) => flag !== "--node-ip=ADDRESS"),
  },
});
const { lab, kubectl, get, apply, routerPodOf } = across;
const { webPods, ask, askAll } = webClient(across);
const all = [...nodes, outside];
const longWait = { timeoutMs: 240_000, everyMs: 2_000 };
const eventually = (check: () => Promise<unknown>) =>
  vi.waitFor(check, { timeout: longWait.timeoutMs, interval: longWait.everyMs });

const inRouter = async (node: string, ...command: string[]) =>
  await kubectl("--namespace=weave", "exec", await routerPodOf(node), "--container=router", "--", ...command);
const podOn = async (node: string) => (await webPods()).find(({ spec }) => spec.nodeName === node);

const podsOf = async (app: string) => (await get<List<Pod>>("pods", `--selector=app=${app}`)).items;
const nodeField = (node: string, path: string) => kubectl("get", "node", node, `--output=jsonpath={${path}}`);
const internalIpOf = (node: string) => nodeField(node, '.status.addresses[?(@.type=="InternalIP")].address');

afterEach(async ({ task }) => {
  if (task.result?.state !== "fail") return;
  console.log(await kubectl("get", "nodes,pods", "--all-namespaces", "--output=wide"));
  console.log(await kubectl("--namespace=weave", "logs", "deployment/weave-controller", "--tail=50").catch(String));
});

/** A kubelet asks for a certificate whenever its Node has other addresses. */
async function approveCertificates(): Promise<void> {
  const requests = (await kubectl("get", "csr", "--output=name")).trim().split("\n");
  await kubectl("certificate", "approve", ...requests);
}

/** The API server, metrics-server and the pods of all sites reach each node at its InternalIP. */
async function expectAddressesToWork(): Promise<void> {
  await eventually(async () => {
    await approveCertificates();
    for (const node of all) {
      const log = await kubectl("--namespace=weave", "logs", await routerPodOf(node), "--request-timeout=10s");
      expect(log, node).toContain(" ready ");
    }
  });
  await eventually(async () => {
    const [clients, exporters] = [await webPods(), await podsOf("exporter")];
    expect([clients.length, exporters.length]).toEqual([all.length, all.length]);
    for (const { spec, status } of exporters) expect(status.podIP).toBe(await internalIpOf(spec.nodeName));
    for (const { spec, status } of exporters)
      for (const { metadata } of clients)
        expect((await ask(`${status.podIP}:${exporterPort}`, metadata.name)).node).toBe(spec.nodeName);
  });
  const service = await kubectl("get", "service", "exporter", "--output=jsonpath={.spec.clusterIP}");
  for (const { metadata } of await webPods()) await askAll(`${service}:${exporterPort}`, metadata.name);
  const since = Date.now();
  await eventually(async () => {
    const { items } = await get<List<{ readonly timestamp: string }>>("nodes.metrics.k8s.io");
    expect(items.filter(({ timestamp }) => Date.parse(timestamp) > since)).toHaveLength(all.length);
  });
  expect((await kubectl("top", "nodes")).match(/^h\d +\d+m /gm)).toHaveLength(all.length);
}

test("with one value, nodes behind NATs join and get their addresses on the mesh", { timeout: 900_000 }, async () => {
  await apply(exporterObjects);
  await kubectl("rollout", "status", "daemonset/exporter", "--timeout=300s");
  // The former key of h2 is ejected during these tests.
  const values = [`options.fast-path=trusted=${siteNetwork}`, "controller.reclaimAfter=60s"];
  await installAcrossSites(across, /--set (sites\S+)/.exec(helmLine)?.[1] ?? "", ...values);
  for (const node of all)
    expect(await internalIpOf(node)).toBe(
      (await nodeField(node, ".metadata.annotations.weave/mesh-addresses")).split(",")[0],
    );
  await installMetricsServer(across);
  await eventually(async () => {
    await approveCertificates();
    for (const node of all) await inRouter(node, "true");
  });
});

test("pods reach pods, Services and the API server from all sites", { timeout: 900_000 }, async () => {
  await apply(webObjects.filter(({ metadata }) => metadata.name !== "web-ipv6"));
  await until(async () => (await webPods()).length === all.length, { what: "a pod of each node", ...longWait });
  await kubectl("rollout", "status", "daemonset/web", "--timeout=300s");
  const pods = await webPods();
  const { spec: service } = await get<{ readonly spec: { readonly clusterIP: string } }>("service", "web");
  for (const { metadata, status: from } of pods) {
    for (const { spec, status } of pods)
      expect(await ask(status.podIP, metadata.name)).toEqual({ node: spec.nodeName, client: from.podIP });
    await askAll(`${service.clusterIP}:${servicePort}`, metadata.name);
    await kubectl("exec", metadata.name, "--", "nc", "-w", "10", "10.96.0.1", "443", "-e", "true");
  }
  await askAll(`${privateAddresses[outside]}:${nodePorts.anyNode}`);
});

test("a NodePort at a node's InternalIP leads from the mesh to the pods of all nodes", {
  timeout: 600_000,
}, async () => {
  const place = `${await internalIpOf("h1")}:${nodePorts.anyNode}`;
  // From a pod of h1's site, a pod of another site, and the public node itself.
  for (const node of ["h3", "h2"]) await askAll(place, (await podOn(node))?.metadata.name);
  await askAll(place);
});

test("logs, metrics and pods in the nodes' networks work from all sites", { timeout: 900_000 }, expectAddressesToWork);

test("the controller's token changes no more than its part", async () => {
  const asController = ["--as=system:serviceaccount:weave:weave-controller", "--dry-run=server"];
  const patch = async (path: string, body: object) => {
    const token = (await kubectl("--namespace=weave", "create", "token", "weave-controller")).trim();
    const headers = [`authorization: Bearer ${token}`, "content-type: application/merge-patch+json"];
    const url = `https://${across.addressOf(outside)}:6443/api/v1/${path}?dryRun=All`;
    const flags = [...headers.flatMap((header) => ["-H", header]), "-d", JSON.stringify(body)];
    return await lab.ok(outside, "curl", "-sSk", "-X", "PATCH", ...flags, url);
  };
  await kubectl("taint", "node", "h1", "dedicated:PreferNoSchedule");
  for (const spec of [
    { unschedulable: true },
    { taints: null },
    { taints: [{ key: "dedicated", effect: "NoExecute" }] },
  ])
    expect(await patch("nodes/h1", { spec })).toContain("the spec, except");
  await kubectl("taint", "node", "h1", "dedicated-");
  expect(await patch("nodes/h1", { metadata: { labels: { trusted: "" } } })).toContain("any metadata except");
  expect(await patch("nodes/h1/status", { status: { conditions: null } })).toContain("any status except");
  for (const { metadata } of [...(await podsOf("exporter")).slice(0, 1), ...(await webPods()).slice(0, 1)])
    await expect(kubectl("delete", "pod", metadata.name, ...asController)).rejects.toThrow("may delete only");
});

test("the API server calls a webhook behind a NAT", { timeout: 600_000 }, async () => {
  await apply(await webhookObjects(across.directory(), "h2"));
  const metadata = { generateName: "any-", labels: { refused: "" } };
  const file = join(across.directory(), "refused.json");
  await writeFile(file, JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata }));
  // Only the webhook's own answer names its node. An API server that cannot reach the webhook refuses with another text.
  await eventually(() => expect(kubectl("create", `--filename=${file}`)).rejects.toThrow("refused on h2"));
});

test("packets take the fast path within a site, and go directly and encrypted between sites", async () => {
  const pathsAre = async () => {
    const { peers } = await across.statusOf<DatapathView>("datapath", "h3");
    const paths = peers.map(({ name, path }) => `${name} ${path}`).toSorted();
    return paths.join();
  };
  const [from, to] = [await podOn("h3"), await podOn("h2")];
  const ping = across.startKubectl("exec", from?.metadata.name ?? "", "--", "ping", to?.status.podIP ?? "");
  await expect.poll(pathsAre, { timeout: longWait.timeoutMs, interval: 2_000 }).toBe("h1 fast,h2 sleeve,h4 sleeve");
  await ping.stop();
});

test("no router warns of the other sites' addresses", async () => {
  for (const node of all) {
    const warnings = async () =>
      (await inRouter(node, "weave", "status")).split("\n").filter((line) => / ! (?!this router stalled)/.test(line));
    await expect.poll(warnings, { timeout: longWait.timeoutMs, interval: 2_000, message: node }).toEqual([]);
  }
});

test("full-size packets pass a path between sites that has a small MTU", async () => {
  await lab.lab("mtu", "h1", "h2", "1300");
  const [from, to] = [await podOn("h3"), await podOn("h2")];
  const ping = ["exec", from?.metadata.name ?? "", "--", "ping", "-c1", "-W2", "-s1348", to?.status.podIP ?? ""];
  await until(() => kubectl(...ping).then(Boolean, () => false), { what: "an answer", ...longWait });
});

test.each([
  ["crashes at each start", "KILL"],
  ["hangs", "STOP"],
])(
  "a node whose router %s gets no new pods within a minute, until it is back",
  { timeout: 900_000 },
  async (_, signal) => {
    const running = await podOn("h2");
    const send = (name: string) => `for pid in $(ip netns pids ${basename(netnsOf(lab, "h2"))}); do
    if grep -qa 'kubernetes=[p]rimary' /proc/$pid/cmdline; then kill -${name} $pid; fi; done`;
    const killer = spawn("sh", ["-c", `while :; do ${send(signal)}; sleep 2; done`], { stdio: "ignore" });
    const taints = () => nodeField("h2", ".spec.taints[*].key");
    try {
      await expect.poll(taints, { timeout: 60_000, interval: 1_000 }).toBe("node.kubernetes.io/network-unavailable");
      await kubectl(
        "create",
        "deployment",
        "new",
        `--image=${busyboxImage}`,
        "--replicas=4",
        "--",
        "sh",
        "-c",
        "trap exit TERM; sleep 3600 & wait",
      );
      await kubectl("rollout", "status", "deployment/new", "--timeout=120s");
      expect((await podsOf("new")).map(({ spec }) => spec.nodeName)).not.toContain("h2");
    } finally {
      killer.kill();
      await run("sh", ["-c", send("CONT")]);
    }
    await kubectl("delete", "deployment", "new", "--cascade=foreground");
    await expect.poll(taints, { timeout: longWait.timeoutMs, interval: 1_000 }).toBe("");
    expect((await podOn("h2"))?.metadata.name).toBe(running?.metadata.name);
  },
);

test("a rolling update of the routers keeps no pods away", { timeout: 600_000 }, async () => {
  const conditions = () =>
    Promise.all(all.map((node) => nodeField(node, '.status.conditions[?(@.type=="NetworkUnavailable")]')));
  const before = await conditions();
  await kubectl("--namespace=weave", "rollout", "restart", "daemonset/weave");
  await kubectl("--namespace=weave", "rollout", "status", "daemonset/weave", "--timeout=400s");
  expect(await conditions()).toEqual(before);
});

const wipeH2 = () => rm(join(across.directory(), "h2/upper/var/lib/weave"), { recursive: true });

test("all works again on a Node that is created again, and on one with a new key", { timeout: 1_200_000 }, async () => {
  const former = await internalIpOf("h2");
  await kubectl("delete", "node", "h1");
  await across.node("h1").restartKubelet();
  await across.node("h2").reboot(wipeH2);
  await eventually(async () => expect(await internalIpOf("h2")).not.toBe(former));
  await expectAddressesToWork();
  expect(await kubectl("get", "nodes", "--output=jsonpath={..taints}")).toBe("");
  // h2's kube-proxy is in nftables mode, and has started with the address on the mesh.
  const page = `http://${privateAddresses["h2"]}:${nodePorts.ownNode}/cgi-bin/who`;
  const fromLan = await run("nsenter", [
    `--net=${netnsOf(lab, "h2")}n1`,
    "curl",
    "-sS",
    "--noproxy",
    "*",
    "-m10",
    page,
  ]);
  expect(fromLan.stdout).toMatch(/^h2 /);
});
