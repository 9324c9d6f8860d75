/**
 * The annotation `weave.route` with real packets. Two nodes are on one site, behind which is "the internet", so the address that a
 * server sees shows by which node a packet left. h1 is the admin and has the pods, and h2 is the gateway. Each test builds on the ones before it.
 */
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ipOf } from "../../base/ip.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { keepPod } from "../../kube/policy-objects.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { cniCaller } from "./cni-calls.ts";
import { nftablesRules, podPort } from "./kube-proxy-rules.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "./site.ts";

const internet = "203.0.113.7";
const office = "192.168.6.10";
const lab = meshLab({ hosts: 2, containers: 0, words: ["--flag=--expect-policy"] });
const site = siteOf(lab, [internet, office]);
const [own, gateway] = [siteAddressOf("h1"), siteAddressOf("h2")];
const services = { ofPod: "10.96.0.10", ofInternet: "10.96.0.1", ofOffice: "10.96.0.2" };
const pods = new Map<string, { readonly uid: string; readonly namespace: ScratchNamespace; address?: string }>();
let folder: string;

/** As the agent does. */
async function annotate(name: string, route: string, node = "h1"): Promise<void> {
  const metadata = { namespace: "shop", name, uid: pods.get(name)?.uid ?? "", annotations: { "weave.route": route } };
  const { object } = keepPod({ metadata, spec: { containers: [] } });
  const set = { namespaces: [], pods: object ? [object] : [], policies: [] };
  const removed = { namespaces: [], pods: [], policies: [] };
  expect(await lab.client(node).call("PATCH /v1/policy/kubernetes", { set, removed })).toEqual({ refused: [] });
}

/** Returns the plugin's error message, if it failed. */
async function start(name: string, route: string, node = "h1"): Promise<string | undefined> {
  const pod = { uid: randomUUID(), namespace: await scratchNamespace(name) };
  pods.set(name, pod);
  await annotate(name, route, node);
  const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net", isDefaultGateway: true, ipMasq: true };
  const environment = { CNI_ARGS: `K8S_POD_NAMESPACE=shop;K8S_POD_NAME=${name};K8S_POD_UID=${pod.uid}` };
  const call = cniCaller(() => lab.name, node, join(folder, node));
  const { output } = await call({ command: "ADD", container: name, netns: pod.namespace.path, config, environment });
  pods.set(name, { ...pod, address: ipOf(output?.ips?.[0]?.address ?? "") });
  return output?.msg;
}

const addressOf = (pod: string) => pods.get(pod)?.address ?? "";
const inPod = (pod: string) => ["nsenter", `--net=${pods.get(pod)?.namespace.path}`];
/** The address that each target sees. Empty: no answer. */
const seenAt = (pod: string, ...targets: string[]) =>
  Promise.all(
    targets.map(async (target) => {
      const curl = ["curl", "-s", "--noproxy", "*", "--connect-timeout", "2", "-m", "9", `http://${target}/`];
      return (await lab.exec("h1", ...inPod(pod), ...curl)).stdout;
    }),
  );
const patient = { timeout: 30_000, interval: 200 };

async function route(network: string, isApproved = true): Promise<void> {
  await lab.client("h2").call("PUT /v1/routes", { network });
  if (isApproved) await lab.client("h1").call("PUT /v1/routes/approvals", { network, host: "h2" });
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-pod-routes-"));
  for (const node of ["h1", "h2"]) {
    await site.connect(node);
    await lab.ok(node, "ip", "route", "replace", "default", "via", machine);
    await lab.ok(node, "weave", "setup-cni", "--bin-dir", join(folder, node), "--conf-dir", join(folder, `${node}.d`));
    await lab.client(node).call("PUT /v1/policy/kubernetes", { namespaces: [], pods: [], policies: [] });
  }
  await start("plain", "");
  await start("web", "", "h2");
  const servers = [
    lab.start("h2", ...inPod("web"), process.execPath, "-e", addressServer, String(podPort)),
    lab.start("h1", "nsenter", `--net=${site.netns()}`, process.execPath, "-e", addressServer, String(podPort)),
  ];
  await Promise.all(servers.map((server) => server.printed("listening")));
  const rules = nftablesRules([
    { name: "pod", clusterAddress: services.ofPod, nodePort: 30_000, endpoint: addressOf("web"), isLocal: false },
    { name: "api", clusterAddress: services.ofInternet, nodePort: 30_001, endpoint: internet, isLocal: false },
    { name: "office", clusterAddress: services.ofOffice, nodePort: 30_002, endpoint: office, isLocal: false },
  ]);
  await writeFile(join(folder, "rules"), rules);
  await lab.ok("h1", "nft", "-f", join(folder, "rules"));
});

afterAll(async () => {
  await lab.lab("down");
  for (const { namespace } of pods.values()) await namespace[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

test("a pod with a bad annotation does not start", async () => {
  expect(await start("typo", "default, office")).toContain('"office" in the annotation weave.route is not a valid');
  expect(await start("long", `${" ".repeat(5_000)}default`)).toContain("more than 1024 characters");
});

test("without an approved route, the annotated networks are closed from the first packet on", async () => {
  await route("default", false);
  await start("hidden", "default");
  expect(await seenAt("hidden", internet, machine, office)).toEqual(["", "", ""]);
  await start("clerk", `${siteNetwork},192.168.6.0/24`);
  expect(await seenAt("clerk", internet, machine, office)).toEqual([own, "", ""]);
});

test("a pod takes the approved routes that it names, also to a network that its own node has too", async () => {
  for (const network of [siteNetwork, "192.168.6.0/24", "default"]) await route(network);
  await expect.poll(() => seenAt("hidden", internet, machine, office), patient).toEqual([gateway, gateway, gateway]);
  expect(await seenAt("clerk", internet, machine, office)).toEqual([own, gateway, gateway]);
  expect(await seenAt("plain", internet, machine, office)).toEqual([own, own, own]);
});

test("Services take the node's own routes, whatever the annotation says", async () => {
  for (const pod of ["hidden", "clerk", "plain"]) {
    const seen = await seenAt(pod, `${addressOf("web")}:${podPort}`, ...Object.values(services));
    expect(seen, pod).toEqual([addressOf(pod), addressOf(pod), own, gateway]);
  }
});

test("its node reaches the pod, as a kubelet's probe does", async () => {
  await lab.start("h1", ...inPod("hidden"), process.execPath, "-e", addressServer, "80").printed("listening");
  for (const node of ["h1", "h2"]) {
    const { addresses } = await lab.client(node).call("POST /v1/gateway");
    expect(await site.seenAs(node, addressOf("hidden"))).toBe(ipOf(addresses[0] ?? ""));
  }
});

test("the route holds when the annotation changes, while the router is down, and after its start", async () => {
  await annotate("hidden", "");
  await annotate("plain", "default");
  await labKill(lab.name, "h1", "router");
  expect(await seenAt("hidden", internet)).toEqual([gateway]);
  await labStart(lab.name, "h1");
  // The router has written its rules when a further pod has started.
  await start("late", "default");
  const seen = () => Promise.all(["hidden", "late", "plain"].map((pod) => seenAt(pod, internet)));
  await expect.poll(seen, patient).toEqual([[gateway], [gateway], [own]]);
});

test("a pod does not fall back to its node when another program removes the routing rule", async () => {
  const [router] = await processesOf(hostNamed(await readLab(lab.name), "h1"), "router");
  process.kill(router?.pid ?? Number.NaN, "SIGSTOP");
  try {
    await lab.ok("h1", "ip", "rule", "del", "pref", "6790", "from", addressOf("hidden"));
    expect(await seenAt("hidden", internet)).toEqual([""]);
  } finally {
    process.kill(router?.pid ?? Number.NaN, "SIGCONT");
  }
  await until(async () => (await seenAt("hidden", internet))[0] === gateway, { what: "the rule" });
});

test("without the approval, the gateway closes its network also to a pod that chooses its next hop", async () => {
  const [next = ""] = (await lab.client("h2").call("POST /v1/gateway")).addresses.map(ipOf);
  await lab.ok("h1", ...inPod("plain"), "ip", "route", "add", office, "via", next);
  expect(await seenAt("plain", office)).toEqual([gateway]);
  await lab.client("h1").call("DELETE /v1/routes/approvals", { network: "192.168.6.0/24", host: "h2" });
  await expect.poll(() => seenAt("clerk", office), patient).toEqual([""]);
  await expect.poll(() => seenAt("plain", office), patient).toEqual([""]);
});
