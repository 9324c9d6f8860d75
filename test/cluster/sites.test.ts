/** Follows docs/kubernetes-sites.md on a real Kubernetes whose nodes are behind NATs. The flags and commands come from that page. */
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { DatapathView } from "../../api/status.ts";
import { until } from "../lab/mesh-lab.ts";
import { blocksOf } from "../markdown.ts";
import { cluster, nodes, outside } from "./cluster.ts";
import { root } from "./images.ts";
import { privateAddresses, siteNetwork, sites } from "./sites.ts";
import { nodePorts, servicePort, webClient, webObjects } from "./web.ts";
import { webhookObjects } from "./webhook.ts";

const guide = readFileSync(join(root, "docs/kubernetes-sites.md"), "utf8")
  .replaceAll(/^ {3}/gm, "")
  .replaceAll("203.0.113.1", "10.99.0.4")
  .replaceAll("node server", `node ${outside}`);
const [apiServerFlags = "", kubeletFlags = "", addPublicAddress = "", addMeshAddresses = ""] = blocksOf(guide).map(
  ({ text }) => text.trim(),
);
const across = cluster({
  families: "ipv4",
  layout: sites,
  proxy: { clusterCIDR: /`clusterCIDR: (\S+)`/.exec(guide)?.[1] },
  flags: {
    "kube-apiserver": apiServerFlags.split("\n"),
    // Every test cluster sets --node-ip.
    kubelet: kubeletFlags.split("\n").filter((flag) => flag !== "--node-ip=ADDRESS"),
  },
});
const { lab, kubectl, get, apply, routerPodOf } = across;
const { webPods, ask, askAll } = webClient(across);
const all = [...nodes, outside];
const patient = { timeoutMs: 240_000, everyMs: 2_000 };

/** @returns the script's standard error */
async function follow(script: string): Promise<string> {
  const path = `PATH=${join(root, "build/kubernetes-clients")}:${process.env["PATH"]}`;
  const environment = [path, `KUBECONFIG=${across.kubeconfig()}`, `KUBECACHEDIR=${join(across.folder(), "kubectl")}`];
  const shell = lab.start(outside, "env", ...environment, "sh", "-c", script);
  await shell.ended;
  return shell.stderr();
}

const inRouter = async (node: string, ...command: string[]) =>
  await kubectl("--namespace=weave", "exec", await routerPodOf(node), "--container=router", "--", ...command);
const podOn = async (node: string) => (await webPods()).find(({ spec }) => spec.nodeName === node);

test("nodes behind NATs join through the server's ExternalIP", { timeout: 900_000 }, async () => {
  expect(await follow(addPublicAddress)).toBe("");
  const file = join(across.folder(), "weave.yaml");
  const values = [
    `options.fast-path=trusted=${siteNetwork}`,
    `controller.nodeSelector.kubernetes\\.io/hostname=${outside}`,
  ];
  const helm = [join(root, "build/kubernetes-clients/helm"), "template", "weave", join(root, "deploy/helm/weave")];
  await writeFile(file, await lab.ok(outside, ...helm, "--namespace=weave", ...values.map((one) => `--set=${one}`)));
  await kubectl("create", "namespace", "weave");
  await across.install(file);
});

test("the API server reaches kubelets after they have their addresses on the mesh", { timeout: 600_000 }, async () => {
  const logOf = async (node: string) =>
    await kubectl("--namespace=weave", "logs", await routerPodOf(node), "--container=router", "--request-timeout=30s");
  await expect(logOf("h2")).rejects.toThrow("192.168.1.2");
  expect(await follow(addMeshAddresses)).toBe("");
  for (const node of all) expect(await logOf(node)).toContain("node-condition-set");
  const addresses = () => kubectl("get", "nodes", "--output=jsonpath={.items[*].status.addresses}");
  const before = await addresses();
  expect(await follow(addMeshAddresses)).toMatch(/duplicate/i);
  expect(await addresses()).toBe(before);
});

test("pods reach pods, Services and the API server from all sites", { timeout: 900_000 }, async () => {
  await apply([
    ...webObjects.filter(({ metadata }) => metadata.name !== "web-ipv6"),
    ...(await webhookObjects(across.folder(), "h2")),
  ]);
  await until(async () => (await webPods()).length === all.length, { what: "a pod of each node", ...patient });
  await kubectl("rollout", "status", "daemonset/web", "--timeout=300s");
  const pods = await webPods();
  const { spec: service } = await get<{ readonly spec: { readonly clusterIP: string } }>("service", "web");
  for (const { metadata, status: from } of pods) {
    for (const { spec, status } of pods)
      expect(await ask(status.podIP, metadata.name)).toEqual({ node: spec.nodeName, asker: from.podIP });
    await askAll(`${service.clusterIP}:${servicePort}`, metadata.name);
    await kubectl("exec", metadata.name, "--", "nc", "-w", "10", "10.96.0.1", "443", "-e", "true");
  }
  await askAll(`${privateAddresses[outside]}:${nodePorts.anyNode}`);
});

test("the API server calls a webhook behind a NAT", async () => {
  const metadata = { generateName: "any-", labels: { refused: "" } };
  const file = join(across.folder(), "refused.json");
  await writeFile(file, JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata }));
  const isRefused = async () =>
    (await kubectl("create", `--filename=${file}`).catch((error: Error) => error.message)).includes("refused on h2");
  await until(isRefused, { what: "the webhook's answer", ...patient });
});

test("packets take the fast path within a site, and go directly and encrypted between sites", async () => {
  const pathsAre = async () => {
    const { peers } = await across.statusOf<DatapathView>("datapath", "h3");
    const paths = peers.map(({ name, path }) => `${name} ${path}`).toSorted();
    return paths.join();
  };
  const [from, to] = [await podOn("h3"), await podOn("h2")];
  const ping = across.startKubectl("exec", from?.metadata.name ?? "", "--", "ping", to?.status.podIP ?? "");
  await expect.poll(pathsAre, { timeout: patient.timeoutMs, interval: 2_000 }).toBe("h1 fast,h2 sleeve,h4 sleeve");
  await ping.stop();
});

test("no router warns of the other sites' addresses", async () => {
  for (const node of all) {
    const warnings = async () =>
      (await inRouter(node, "weave", "status"))
        .split("\n")
        .filter((line) => / ! (?!this router was held up)/.test(line));
    await expect.poll(warnings, { timeout: patient.timeoutMs, interval: 2_000, message: node }).toEqual([]);
  }
});

test("full-size packets pass a path between sites that has a small MTU", async () => {
  await lab.lab("mtu", "h1", "h2", "1300");
  const [from, to] = [await podOn("h3"), await podOn("h2")];
  const ping = ["exec", from?.metadata.name ?? "", "--", "ping", "-c1", "-W2", "-s1348", to?.status.podIP ?? ""];
  await until(() => kubectl(...ping).then(Boolean, () => false), { what: "an answer", ...patient });
});
