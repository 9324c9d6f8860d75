/**
 * A real Kubernetes whose pods are on the mesh by nothing but the manifests: `./test/run --kubernetes`. kube-proxy runs beside
 * it, on one node in its iptables mode and on the others in its nftables mode.
 */
import { describe, expect, test } from "vitest";
import { until } from "../../lab/support/mesh-lab.ts";
import { adminTests } from "./admins.ts";
import { cluster, manifests, nodes, outside, type Pod } from "./cluster.ts";
import { root } from "./images.ts";
import { metalLbTests } from "./metallb.ts";
import { hostPort, nodePorts, servicePort, singleObjects, webClient, webObjects } from "./web.ts";

/** Where the API server answers on its own host without a password, meanwhile. */
const proxyPort = 8_001;
const running = cluster();
const { lab, kubectl, startKubectl, get, apply, restartApiServer } = running;
const { install, addressOf, conditionOf, routerPodOf } = running;
const { webPods, ask, askAll } = webClient(running);

test("without a control-plane node the controller runs nowhere, and Helm says what to do", async () => {
  const label = "node-restriction.kubernetes.io/weave-controller";
  const chart = [`${root}build/kubernetes-clients/helm`, "template", "weave", `${root}deploy/helm/weave`];
  const helm = (...words: string[]) =>
    lab.exec(outside, ...chart, `--kubeconfig=${running.kubeconfig()}`, "--dry-run=server", ...words);
  expect(await helm()).toMatchObject({ status: 0, stderr: "" });
  await kubectl("label", "nodes", "--all", `${label}-`);
  expect(await helm()).toMatchObject({ status: 1, stderr: expect.stringContaining(`label node NODE ${label}=true`) });
  expect((await helm("--set=controller.nodeSelector.pool=trusted")).stdout).toContain("pool: trusted");
  await kubectl("apply", `--filename=${manifests}`);
  const pod = ["--namespace=weave", "get", "pods", "--selector=app.kubernetes.io/name=weave-controller"];
  const why = () => kubectl(...pod, "--output=jsonpath={.items[*].status.conditions[*].message}");
  await until(async () => (await why()).includes("3 node(s) didn't match Pod's node affinity"), {
    what: "the scheduler to refuse all nodes",
    everyMs: 1_000,
  });
  await kubectl("label", "nodes", "--all", `${label}=true`);
});

test("nodes become ready by the manifests and the Secret, and no router runs without it", {
  timeout: 600_000,
}, async () => {
  expect(await conditionOf("Ready")).toEqual(nodes.map(() => "False"));
  await kubectl("apply", `--filename=${manifests}`);
  await expect.poll(running.controllerLog, { timeout: 180_000, interval: 2_000 }).toContain("create secret generic");
  const waiting = "--output=jsonpath={.items[*].status.containerStatuses[?(@.name=='router')].state.waiting.reason}";
  expect((await kubectl("--namespace=weave", "get", "pods", waiting)).split(" ")).toEqual(
    nodes.map(() => "ContainerCreating"),
  );
  await install();
  for (const name of nodes)
    expect(await kubectl("--namespace=weave", "logs", await routerPodOf(name)), name).not.toContain("forbidden");
});

test("an agent's token changes only weave's part of its own Node", { timeout: 180_000 }, async () => {
  const file = "/var/run/secrets/kubernetes.io/serviceaccount/token";
  const token = await kubectl(
    "--namespace=weave",
    "exec",
    await routerPodOf("h1"),
    "--container=router",
    "--",
    "cat",
    file,
  );
  // Not by kubectl, which would read the object first.
  const patch = (path: string, body: object, bearer = token) => {
    const headers = [
      "-H",
      `authorization: Bearer ${bearer.trim()}`,
      "-H",
      "content-type: application/strategic-merge-patch+json",
    ];
    const url = `https://${addressOf(outside)}:6443/api/v1/${path}?dryRun=All`;
    return lab.ok(outside, "curl", "-sSk", "-X", "PATCH", ...headers, "-d", JSON.stringify(body), url);
  };
  const key = { metadata: { annotations: { "weave/router-key": "another" } } };
  expect(JSON.parse(await patch("nodes/h1/status", key))).toMatchObject(key);
  expect(await patch("nodes/h2/status", key)).toContain("only its own Node");
  const unbound = await kubectl("--namespace=weave", "create", "token", "weave");
  expect(await patch("nodes/h1/status", key, unbound)).toContain("only its own Node");
  for (const metadata of [
    { labels: { "node-role.kubernetes.io/control-plane": "" } },
    { labels: null },
    { annotations: { other: "" } },
    { finalizers: ["example.com/never-deleted"] },
  ])
    expect(await patch("nodes/h1/status", { metadata })).toContain("any metadata except");
  for (const status of [
    { addresses: [{ type: "ExternalIP", address: addressOf("h2") }] },
    { conditions: [{ type: "Ready", status: "False" }] },
  ])
    expect(await patch("nodes/h1/status", { status })).toContain("any status except");
  for (const path of ["nodes/h1", "namespaces/weave/configmaps/weave-mesh", "namespaces/weave/secrets/weave-admin"])
    expect(await patch(path, key)).toContain("cannot patch");
});

test("a namespace's users cannot capture other pods' traffic with externalIPs", { timeout: 180_000 }, async () => {
  await kubectl("create", "rolebinding", "tenant", "--clusterrole=edit", "--user=tenant");
  await kubectl("--as=tenant", "create", "service", "clusterip", "capture", "--tcp=80");
  const setTo = (externalIPs: readonly string[], ...flags: string[]) =>
    kubectl(...flags, "patch", "service/capture", `--patch=${JSON.stringify({ spec: { externalIPs } })}`);
  await setTo(["192.0.2.1", "192.0.2.2"]);
  await setTo(["192.0.2.1"], "--as=tenant");
  await expect(setTo(["10.32.0.2"], "--as=tenant")).rejects.toThrow("externalIPs can capture");
  await kubectl("delete", "service/capture", "rolebinding/tenant");
});

test("the agent's client gets on with this API server", { timeout: 180_000 }, async () => {
  await restartApiServer();
  const proxy = startKubectl("proxy", `--port=${proxyPort}`);
  await proxy.printed("Starting to serve");
  const server = `WEAVE_TEST_API_SERVER=http://127.0.0.1:${proxyPort}`;
  const vitest = [process.execPath, `${root}node_modules/vitest/vitest.mjs`, "run", `--root=${root}`, "--project=unit"];
  console.log(
    await lab.ok(
      outside,
      "env",
      server,
      ...vitest,
      "--reporter=verbose",
      "test/kubernetes/fake-api/conformance.test.ts",
    ),
  );
  await proxy.stop();
});

test("a node without a pod reaches pods of others, and leads its NodePort to them; a block names it", {
  timeout: 300_000,
}, async () => {
  await apply(singleObjects("h2"));
  await kubectl("wait", "--for=condition=Ready", "pod/single", "--timeout=180s");
  const { status } = await get<Pod>("pod", "single");
  const page = `http://${status.podIP}/cgi-bin/who`;
  const reaches = async (host: string) =>
    (await lab.exec(host, "timeout", "3", "busybox", "wget", "-q", "-O", "-", page)).status === 0;
  for (const host of ["h1", "h3"]) {
    expect(await reaches(host), host).toBe(true);
    const place = `${addressOf(host)}:${nodePorts.single}`;
    await until(() => ask(place).then(Boolean, () => false), { what: `an answer by ${place}`, timeoutMs: 60_000 });
  }
  const from = [{ ipBlock: { cidr: `${addressOf("h1")}/32` } }];
  const spec = { podSelector: { matchLabels: { app: "single" } }, ingress: [{ from }] };
  const metadata = { name: "one-node", namespace: "default" };
  await apply([{ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec }]);
  await until(async () => !(await reaches("h3")), { what: "the policy", timeoutMs: 60_000, everyMs: 300 });
  expect(await reaches("h1")).toBe(true);
  await kubectl("delete", "networkpolicy/one-node", "pod/single", "service/single");
});

test("pods reach pods of other nodes", { timeout: 300_000 }, async () => {
  await apply(webObjects);
  // A rollout that has not begun yet counts as one that is over.
  await until(async () => (await webPods()).length === nodes.length, { what: "a pod of each node", timeoutMs: 60_000 });
  await kubectl("rollout", "status", "daemonset/web", "--timeout=180s");
  const pods = await webPods();
  for (const { metadata, status: from } of pods)
    for (const { spec, status } of pods)
      expect(await ask(status.podIP, metadata.name)).toEqual({ node: spec.nodeName, client: from.podIP });
});

test.each(["web", "web-ipv6"])(
  "the Service %s leads pods to every node's pods, themselves included",
  {
    timeout: 300_000,
  },
  async (name) => {
    const { spec } = await get<{ readonly spec: { readonly clusterIP: string } }>("service", name);
    const address = spec.clusterIP.includes(":") ? `[${spec.clusterIP}]` : spec.clusterIP;
    for (const { metadata } of await webPods()) await askAll(`${address}:${servicePort}`, metadata.name);
  },
);

test("NetworkPolicy decides who reaches pods, by themselves and by their Service", { timeout: 300_000 }, async () => {
  const [friend, ...others] = await webPods();
  const { spec } = await get<{ readonly spec: { readonly clusterIP: string } }>("service", "web");
  const target = others[0]?.status.podIP ?? "";
  const reaches = (pod: Pod | undefined, url: string) => ask(url, pod?.metadata.name).then(Boolean, () => false);
  await kubectl("label", "pod", friend?.metadata.name ?? "", "role=friend");
  await apply([
    {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { name: "friends", namespace: "default" },
      spec: {
        podSelector: { matchLabels: { app: "web" } },
        ingress: [{ from: [{ podSelector: { matchLabels: { role: "friend" } } }] }],
      },
    },
  ]);
  // Each node learns of the policy by itself, and the Service leads to all of them.
  for (const pod of [friend, ...others]) {
    const stranger = others.find((other) => other !== pod);
    const isClosed = async () => !(await reaches(stranger, pod?.status.podIP ?? ""));
    await until(isClosed, { what: "the policy", timeoutMs: 60_000, everyMs: 300 });
  }
  // The Service may choose the asking pod, which always reaches itself.
  const answer = await ask(`${spec.clusterIP}:${servicePort}`, others[1]?.metadata.name).catch(() => undefined);
  expect([undefined, others[1]?.spec.nodeName]).toContain(answer?.node);
  expect(await reaches(undefined, `${addressOf("h1")}:${nodePorts.ownNode}`)).toBe(false);
  await askAll(`${spec.clusterIP}:${servicePort}`, friend?.metadata.name);
  await kubectl("delete", "networkpolicy", "friends");
  await until(() => reaches(others[1], target), { what: "an end of it", timeoutMs: 60_000, everyMs: 300 });
});

test("from outside a NodePort leads to pods of all nodes", { timeout: 300_000 }, async () => {
  for (const name of nodes) await askAll(`${addressOf(name)}:${nodePorts.anyNode}`);
});

test("with externalTrafficPolicy Local the node's own pod sees who asks", async () => {
  for (const name of nodes)
    expect(await ask(`${addressOf(name)}:${nodePorts.ownNode}`)).toEqual({ node: name, client: addressOf(outside) });
});

test("a hostPort leads to the node's own pod", async () => {
  for (const name of nodes) expect((await ask(`${addressOf(name)}:${hostPort}`)).node).toBe(name);
});

describe("beside MetalLB", () => metalLbTests(running));

describe("admins", () => adminTests(running));
