/**
 * The Kubernetes agents and the controller beside real routers: three hosts without configured peers. Those with a Node object
 * become one mesh; pods can start when packets pass; a deleted node is ejected, and joins again when it returns.
 */
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { MembersView } from "../../api/members.ts";
import type { IpamView, StatusView } from "../../api/status.ts";
import type { ConfigMap, Node } from "../../kube/objects.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";
import { startsPrograms } from "./started-programs.ts";

const hosts = ["h1", "h2", "h3"] as const;
const lab = meshLab({ hosts: 3, containers: 1 });
const server = "http://10.99.0.1:8001";
const own = "/api/v1/namespaces/weave/configmaps";
const program = fileURLToPath(new URL("../kube/program.ts", import.meta.url));
/** A verdict takes half a minute. */
const patienceMs = 90_000;

let folder: string;
let apiServerPid: number;
/** Names the mesh. */
let token: string | undefined;
let controller: LabProgram;
const routers: Record<string, LabProgram> = {};

async function ask<T>(method: string, path: string, body?: object): Promise<T> {
  const words = ["curl", "-sS", "--fail-with-body", "--max-time", "10", "-X", method, server + path];
  if (method === "PATCH") words.push("-H", "content-type: application/merge-patch+json");
  return JSON.parse(await lab.ok("h1", ...words, ...(body ? ["-d", JSON.stringify(body)] : []))) as T;
}

const networkFileOf = (host: string) => join(folder, host, "etc/cni/net.d", "10-weave.conflist");

async function networkUnavailable(host: string): Promise<string | undefined> {
  const { status } = await ask<Node>("GET", `/api/v1/nodes/${host}`);
  return status?.conditions?.find(({ type }) => type === "NetworkUnavailable")?.status;
}

async function createNode(host: string): Promise<void> {
  const address = `10.99.0.${host.slice(1)}`;
  const conditions = [{ type: "Ready", status: "True" }];
  const status = { addresses: [{ type: "InternalIP", address }], conditions };
  await ask("POST", "/api/v1/nodes", { metadata: { name: host }, status });
}

async function ownedBy(host: string, asSeenBy: string): Promise<number> {
  const { owners } = await lab.json<IpamView>(asSeenBy, "status", "ipam");
  return owners.find(({ name }) => name === host)?.addresses ?? 0;
}

/** The path of the container that a host's pod is. */
function podOf(host: string): string {
  const netns = lab.containers().find(({ name }) => name === `${host}c1`)?.netns;
  return `/run/netns/${netns}`;
}

function startController(host: string): LabProgram {
  const flags = [`--server=${server}`, `--secret-file=${join(folder, "secret")}`, "--reclaim-after=2"];
  return lab.start(host, "weave", "kube-controller", ...flags);
}

async function startRouter(host: string, role = "primary"): Promise<void> {
  const variables = [`WEAVE_KUBE_SERVER=${server}`, `NODE_NAME=${host}`, `WEAVE_CNI_ROOT=${join(folder, host)}`];
  const flags = ["--foreground", `--name=${host}`, `--join=${token}`, "--fast-path=trusted=10.99.0.0/24"];
  const router = lab.start(host, "env", ...variables, "weave", "launch", ...flags, `--kubernetes=${role}`);
  routers[host] = router;
  await soon(`the router of ${host}`, async () => / ready /.test(router.stderr()));
}

/** The states of all keys that the host had, as h1 knows them. */
async function statesOf(host: string): Promise<readonly string[]> {
  const { members } = await lab.json<MembersView>("h1", "host", "ls");
  return members.filter(({ name }) => name === host).map(({ state }) => state);
}

async function soon(what: string, holds: () => Promise<boolean>): Promise<void> {
  await until(holds, { what, timeoutMs: patienceMs, everyMs: 500 }).catch((cause: unknown) => {
    const logs = [controller, ...Object.values(routers)].map((one) => one.stderr());
    throw new Error(`waited for ${what}:\n${logs.join("\n")}`, { cause });
  });
}

const networkWorks = (host: string) =>
  soon(`the network of ${host}`, async () => (await networkUnavailable(host)) === "False");

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-kube-"));
  const started = lab.start("h1", process.execPath, program, "10.99.0.1", "8001");
  await started.printed(/pid=\d+/);
  apiServerPid = Number(/pid=(\d+)/.exec(started.stdout())?.[1]);
  await ask("POST", own, { metadata: { name: "weave-mesh" } });
  await ask("POST", "/apis/coordination.k8s.io/v1/namespaces/weave/leases", { metadata: { name: "weave-controller" } });
  await writeFile(join(folder, "secret"), "x".repeat(32));
  // End the lab's own mesh: from here on the pods run weave.
  for (const host of hosts) await lab.ok(host, "weave", "reset", "--force");
  controller = startController("h1");
  await soon("the mesh's key", async () => {
    token = (await ask<ConfigMap>("GET", `${own}/weave-mesh`)).data?.["join"];
    return token !== undefined;
  });
  await Promise.all(hosts.map((host) => startRouter(host)));
});

afterAll(async () => {
  await lab.lab("down");
  await rm(folder, { recursive: true, force: true });
});

test("a single node becomes ready, and a host without a Node is refused although it has all that nodes have", {
  timeout: 2 * patienceMs,
}, async () => {
  await createNode("h1");
  await networkWorks("h1");
  const { members } = await lab.json<MembersView>("h1", "host", "ls");
  expect(members).toMatchObject([{ name: "h1", state: "admin", cluster: "kubernetes" }]);
  const doctor = await lab.exec("h1", "weave", "doctor", "--verbose");
  expect(doctor.stdout).toMatch(/ok +peers/);
  await soon("h1 to refuse h3", async () => {
    const { router } = await lab.json<StatusView>("h3", "status");
    return router.excluded?.includes("waits for an admin") === true;
  });
  expect(await statesOf("h3")).toEqual([]);
});

test("hosts with a Node join the mesh, find each other, and admit pods", { timeout: 2 * patienceMs }, async () => {
  for (const host of ["h2", "h3"]) await createNode(host);
  for (const host of hosts) {
    await networkWorks(host);
    expect(existsSync(networkFileOf(host))).toBe(true);
  }
  const meshes = await Promise.all(hosts.map((host) => lab.json<StatusView>(host, "status")));
  expect(new Set(meshes.map(({ ipam }) => ipam.meshId)).size).toBe(1);
  await Promise.all(hosts.map((host) => lab.ok(host, "weave", "attach", podOf(host))));
});

/** As the API server calls webhooks: from the host's own network. */
const reaches = async (host: string, address: string) =>
  (await lab.exec(host, "ping", "-c1", "-W2", address)).status === 0;

test("an idle router starts no program", async () => {
  expect(await startsPrograms(lab, "h1", 6_000)).toBe(false);
});

test("a configuration that is deleted comes back", async () => {
  await rm(networkFileOf("h1"));
  await until(async () => existsSync(networkFileOf("h1")), { what: "the configuration" });
});

test("a node reaches pods though no runtime ever made one on it, and still does after a restart of its router", {
  timeout: patienceMs,
}, async () => {
  const pod = (await lab.ok("h1", "weave", "attach", podOf("h1"))).trim();
  for (const host of ["h2", "h3"]) expect(await reaches(host, pod), host).toBe(true);
  // As kube-proxy without a `clusterCIDR`: the connection starts with the node's address outside the mesh.
  const service = "10.99.0.200";
  const chain = `chain out { type nat hook output priority -100; ip daddr ${service} dnat to ${pod}; }`;
  await lab.ok("h3", "nft", `table ip service { ${chain}; }`);
  expect(await reaches("h3", service), "by a Service").toBe(true);
  const { metadata } = await ask<Node>("GET", "/api/v1/nodes/h2");
  const told = metadata.annotations?.["weave/mesh-addresses"] ?? "";
  expect(await lab.ok("h2", "ip", "-4", "-o", "address", "show", "dev", "weave")).toContain(` ${told.split(",")[0]}/`);
  await lab.ok("h2", "weave", "detach", podOf("h2"));
  await lab.lab("kill", "h2");
  await lab.ok("h2", "ip", "address", "flush", "dev", "weave");
  await startRouter("h2");
  await networkWorks("h2");
  await until(() => reaches("h2", pod), { what: "h2 to reach the pod again", timeoutMs: patienceMs, everyMs: 300 });
  await lab.ok("h2", "weave", "attach", podOf("h2"));
});

test("pods are kept away while packets do not pass, and what runs can be stopped", {
  timeout: 2 * patienceMs,
}, async () => {
  await lab.ok("h3", "weave", "detach", podOf("h3"));
  // The router brings an interface up again at once, but not one with another name.
  const rename = async (from: string, to: string) => {
    const script = `while ip link set ${from} down; do ip link set ${from} name ${to}; done; true`;
    for (const host of ["h2", "h3"]) await lab.ok(host, "sh", "-c", script);
  };
  await rename("weave-tap", "away");
  // As kubelet does.
  const probe = (host: string) => lab.ok(host, "curl", "-sS", "--max-time", "10", "http://127.0.0.1:6782/ready");
  for (const host of ["h2", "h3"])
    await soon("the probe to fail", async () => (await probe(host)).includes('"ready":false'));
  await until(async () => !existsSync(networkFileOf("h3")), { what: "the network to go", timeoutMs: patienceMs });
  for (const host of ["h2", "h3"])
    await until(async () => (await networkUnavailable(host)) === "True", { what: "the condition", everyMs: 500 });
  expect(existsSync(networkFileOf("h2"))).toBe(true);
  await rename("away", "weave-tap");
  await until(async () => existsSync(networkFileOf("h3")), { what: "the network to come", timeoutMs: patienceMs });
  await until(async () => (await networkUnavailable("h2")) === "False", { what: "the condition", everyMs: 500 });
});

test("without controller and API server a router restarts and gives addresses", {
  timeout: 2 * patienceMs,
}, async () => {
  await controller.stop();
  process.kill(apiServerPid, "SIGSTOP");
  try {
    await lab.ok("h2", "weave", "detach", podOf("h2"));
    await lab.lab("kill", "h2");
    await startRouter("h2");
    const pod = (await lab.ok("h2", "weave", "attach", podOf("h2"))).trim();
    await soon("h3 to reach the pod", () => reaches("h3", pod));
  } finally {
    process.kill(apiServerPid, "SIGCONT");
  }
});

test("a controller on another host ejects a node that was deleted meanwhile, and takes its addresses", {
  timeout: 2 * patienceMs,
}, async () => {
  const pod = (await lab.ok("h3", "weave", "attach", podOf("h3"))).trim();
  await soon("h1 to reach the pod", () => reaches("h1", pod));
  await soon("the kernel to carry its packets", async () => {
    const { connections } = await lab.json<StatusView>("h1", "status");
    return connections.some(({ name, path }) => name === "h3" && path === "fast");
  });
  const owned = (await ownedBy("h3", "h1")) + (await ownedBy("h2", "h1"));
  await ask("DELETE", "/api/v1/nodes/h3");
  controller = startController("h2");
  await soon("the addresses of h3", async () => (await ownedBy("h2", "h1")) === owned);
  expect(await statesOf("h3")).toEqual(["ejected"]);
  expect(await reaches("h1", pod)).toBe(false);
  await soon("its target to go", async () => (await lab.json<StatusView>("h1", "status")).targets.length === 1);
});

test("a node that returns joins with a new key", { timeout: 2 * patienceMs }, async () => {
  await createNode("h3");
  // As kubelet does.
  expect(await routers["h3"]?.ended).toBe(0);
  await startRouter("h3");
  await soon("its new key", async () => (await statesOf("h3")).join() === "member,ejected");
  // The admin knows of the admission before the node does.
  await lab.ok("h3", "weave", "status", "--ready", "--wait=60");
  const pod = (await lab.ok("h3", "weave", "attach", podOf("h3"))).trim();
  await soon("h1 to reach its pod", () => reaches("h1", pod));
});

test("the controller's host is cut off: its successor dismisses that admin, and takes its addresses", {
  timeout: 2 * patienceMs,
}, async () => {
  expect(await ownedBy("h2", "h1")).toBeGreaterThan(0);
  await lab.ok("h2", "ip", "route", "add", "blackhole", "10.99.0.0/25");
  await ask("DELETE", "/api/v1/nodes/h2");
  const former = controller;
  controller = startController("h3");
  await soon("the successor", async () => controller.stderr().includes("lease-taken"));
  expect(former.stderr()).toMatch(/lease-lost.*waiting.*the Lease/s);
  await soon("the addresses of h2", async () => (await ownedBy("h2", "h1")) === 0);
  const { owners } = await lab.json<IpamView>("h1", "status", "ipam");
  expect(owners.reduce((sum, { addresses }) => sum + addresses, 0)).toBe(2 ** 20);
});

test("beside another pod network the agent enrols its node and installs the plugins, but no configuration", {
  timeout: patienceMs,
}, async () => {
  await lab.lab("kill", "h1");
  await rm(join(folder, "h1"), { recursive: true });
  await ask("PATCH", "/api/v1/nodes/h1/status", { metadata: { annotations: { "weave/router-key": "" } } });
  await startRouter("h1", "secondary");
  await soon("its key", async () => routers["h1"]?.stderr().includes("router-admitted") === true);
  expect(existsSync(join(folder, "h1", "opt/cni/bin", "weave-net"))).toBe(true);
  expect(existsSync(networkFileOf("h1"))).toBe(false);
});
