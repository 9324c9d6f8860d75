/**
 * The Kubernetes agents and the controller beside real routers: three hosts without configured peers. Those with a Node object
 * become one mesh; pods can start when packets pass; a deleted node is ejected, and joins again when it returns.
 */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import type { Node } from "../../../kube/objects.ts";
import { type Box, containerLab } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { type SmallCluster, startCluster } from "../support/runtimes/small-cluster.ts";

const hosts = ["h1", "h2", "h3"] as const;
const lab = containerLab({ hosts: 3, containers: 0 });
const routers: Record<string, LabProgram> = {};
let cluster: SmallCluster;
let controller: LabProgram;
let token: string;
/** On h1 and on h2. */
let [pod1, pod2] = [] as unknown as [Box, Box];

/** A verdict takes half a minute. */
const soon = <Answer>(probe: () => Answer) => expect.poll(probe, { timeout: 90_000, interval: 500 });
const statusOf = (host: string) => lab.client(host).call("GET /v1/status");
const networkFileOf = (host: string) => `${lab.directory}/${host}/etc/cni/net.d/10-weave.conflist`;
const nodeOf = (host: string) => cluster.ask<Node>("GET", `/api/v1/nodes/${host}`);
const isUnavailable = (host: string) =>
  soon(async () => (await nodeOf(host)).status?.conditions?.find(({ type }) => type === "NetworkUnavailable")?.status);
const ownedBy = async (host: string) =>
  (await statusOf("h1")).ipam.owners.find(({ name }) => name === host)?.addresses ?? 0;
/** The states of all keys that the host had, as h1 knows them. */
const statesOf = async (host: string) =>
  (await lab.client("h1").call("GET /v1/members")).members.flatMap(({ name, state }) => (name === host ? state : []));

async function startRouter(host: string, role = "primary"): Promise<void> {
  const flags = `--name=${host} --join=${token} --fast-path=trusted=10.99.0.0/24 --kubernetes=${role}`;
  routers[host] = await cluster.startRouter(host, flags);
}

beforeAll(async () => {
  // End the lab's own mesh: from here on the pods run weave.
  await Promise.all(hosts.map((host) => lab.sh(host, "weave reset --force")));
  cluster = await startCluster(lab, 8001);
  controller = cluster.startController("h1", 2);
  token = await cluster.token();
  await Promise.all(hosts.map((host) => startRouter(host)));
});

test("a single node becomes ready, and a host without a Node is refused although it has all that nodes have", async () => {
  await cluster.createNode("h1");
  await isUnavailable("h1").toBe("False");
  await soon(async () => (await statusOf("h3")).router.excluded).toContain("is waiting for an admin");
  expect([await statesOf("h1"), await statesOf("h3")]).toEqual([["admin"], []]);
});

test("hosts with a Node join the mesh and admit pods, and a configuration that is deleted comes back", async () => {
  for (const host of ["h2", "h3"]) await cluster.createNode(host);
  for (const host of hosts) await isUnavailable(host).toBe("False");
  [pod1, pod2] = await Promise.all([lab.attach("h1"), lab.attach("h2")]);
  await rm(networkFileOf("h1"));
  await soon(() => hosts.map(networkFileOf).every(existsSync)).toBe(true);
});

test("a node reaches pods though no runtime ever made one on it, also by a Service, and after a restart of its router", async () => {
  // As kube-proxy without a `clusterCIDR`: the connection starts with the node's address outside the mesh.
  const chain = `chain out { type nat hook output priority -100; ip daddr 10.99.0.200 dnat to ${pod1.address}; }`;
  await lab.sh("h3", `nft 'table ip service { ${chain}; }'`);
  for (const address of [pod1.address, "10.99.0.200"]) await lab.reaches("h3", address);
  const told = (await nodeOf("h3")).metadata.annotations?.["weave/mesh-addresses"] ?? "";
  expect(await lab.sh("h3", "ip -4 address show weave")).toContain(` ${told.split(",")[0]}/`);
  await lab.lab("kill", "h3");
  await lab.sh("h3", "ip address flush weave");
  await startRouter("h3");
  await lab.reaches("h3", pod1.address);
});

test("pods are kept away while packets do not pass, and those that run can be stopped", async () => {
  // The router brings an interface up again at once, but not one with another name.
  const rename = async (from: string, to: string) => {
    for (const host of ["h2", "h3"])
      await lab.sh(host, `while ip link set ${from} down; do ip link set ${from} name ${to} || true; done`);
  };
  await rename("weave-tap", "away");
  for (const host of ["h2", "h3"]) await isUnavailable(host).toBe("True");
  // As kubelet does.
  expect(await lab.sh("h3", "curl -sS -w '%{http_code}' http://127.0.0.1:6781/ready")).toBe("503");
  await soon(() => ["h2", "h3"].map(networkFileOf).map(existsSync)).toEqual([true, false]);
  await rename("away", "weave-tap");
  await soon(() => existsSync(networkFileOf("h3"))).toBe(true);
  await isUnavailable("h2").toBe("False");
});

test("without controller and API server a router restarts and gives addresses", async () => {
  await controller.stop();
  process.kill(cluster.serverPid, "SIGSTOP");
  onTestFinished(() => void process.kill(cluster.serverPid, "SIGCONT"));
  await lab.lab("kill", "h2");
  await startRouter("h2");
  await lab.reaches(pod2, (await lab.attach("h2")).address);
});

test("a controller on another host ejects a node that was deleted meanwhile, and takes its addresses", async () => {
  const { address } = await lab.attach("h3");
  await lab.reaches("h1", address);
  await soon(async () => (await statusOf("h1")).datapath.peers.find(({ name }) => name === "h3")?.path).toBe("fast");
  const owned = (await ownedBy("h3")) + (await ownedBy("h2"));
  await cluster.ask("DELETE", "/api/v1/nodes/h3");
  controller = cluster.startController("h2", 2);
  await soon(() => ownedBy("h2")).toBe(owned);
  expect([await statesOf("h3"), await lab.pings("h1", address)]).toEqual([["removed"], false]);
  await soon(async () => (await statusOf("h1")).targets).toHaveLength(1);
});

test("a node that returns joins with a new key", async () => {
  await cluster.createNode("h3");
  // As kubelet does.
  expect(await routers["h3"]?.ended).toBe(0);
  await startRouter("h3");
  await soon(() => statesOf("h3")).toEqual(["member", "removed"]);
  // The admin knows of the admission before the node does.
  await lab.sh("h3", "weave status --ready --wait=60s");
  await lab.reaches("h1", (await lab.attach("h3")).address);
});

test("the controller's host is cut off: its successor dismisses that admin, and takes its addresses", async () => {
  await lab.sh("h2", "ip route add blackhole 10.99.0.0/25");
  await cluster.ask("DELETE", "/api/v1/nodes/h2");
  cluster.startController("h3", 2);
  await soon(controller.stderr).toMatch(/lease-lost.*waiting.*the weave-controller Lease/s);
  await soon(async () => (await ownedBy("h1")) + (await ownedBy("h3"))).toBe(2 ** 19);
});

test("beside another pod network the agent enrols its node and installs the plugins, but no configuration", async () => {
  await lab.lab("kill", "h1");
  // A node keeps its role, so this one starts afresh.
  await lab.sh("h1", "weave reset --force");
  await rm(`${lab.directory}/h1`, { recursive: true });
  await cluster.ask("PATCH", "/api/v1/nodes/h1/status", { metadata: { annotations: { "weave/router-key": "" } } });
  await startRouter("h1", "secondary");
  await soon(() => routers["h1"]?.stderr()).toContain("router-admitted");
  expect([`${lab.directory}/h1/opt/cni/bin/weave-net`, networkFileOf("h1")].map(existsSync)).toEqual([true, false]);
});
