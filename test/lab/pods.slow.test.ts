/**
 * The image and the manifests as they are: on two hosts the containers of our pods, run by podman with the mounts, environment
 * and rights that the DaemonSets give them. Only with WEAVE_TEST_FULL=1, since making the image takes minutes.
 */
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { StatusView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import { makeCertificate } from "../kube/certificate.ts";
import { cniCaller } from "./cni-calls.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { type Node, placeOn, startContainer } from "./node-pods.ts";
import { startPing, stopPings } from "./ping-stream.ts";
import { podmanClear, podmanConfigure } from "./podman-host.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const imageMsMax = 1_200_000;
const hosts = ["h1", "h2"] as const;
const apiServer = { address: "10.99.0.1", port: "6443" };

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("the pods of our manifests", () => {
  const lab = meshLab({ hosts: 2, containers: 1 });
  let folder: string;
  let nodes: readonly Node[];
  /** The addresses of the containers that CNI attached. */
  const addresses: Record<string, string> = {};
  const attached: MeshLab = { ...lab, address: (container) => addresses[container] ?? "" };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "weave-pods-"));
    const image = process.env["WEAVE_TEST_ROOTFS"] ?? join(folder, "image");
    if (!existsSync(image)) await run("sh", [`${root}deploy/image/rootfs.sh`, image], { timeoutMs: imageMsMax });
    await run("sh", [`${root}deploy/helm/clients.sh`], { timeoutMs: imageMsMax });
    nodes = hosts.map((host) => ({ host, folder, image, mesh: "", apiServer }));
    for (const { host } of nodes) {
      // End the lab's own mesh: from here on the pods run weave.
      await lab.ok(host, "weave", "reset", "--force");
      await podmanConfigure(lab, host, folder);
    }
    await startCluster();
  }, imageMsMax);

  afterAll(async () => {
    for (const host of hosts) await podmanClear(lab, host);
    await lab.lab("down");
    await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  });

  async function startCluster(): Promise<void> {
    const account = join(folder, "serviceaccount");
    await mkdir(account);
    const { key, cert } = await makeCertificate(folder, apiServer.address);
    await run("cp", [cert, join(account, "ca.crt")]);
    await writeFile(join(account, "token"), "a token");
    await writeFile(join(account, "namespace"), "weave");
    const server = [`${root}test/kube/program.ts`, apiServer.address, apiServer.port, key, cert];
    await lab.start("h1", process.execPath, ...server).printed(/ready/);
    const conditions = [{ type: "Ready", status: "True" }];
    const objects = hosts.map((host, at) => ({
      apiVersion: "v1",
      kind: "Node",
      metadata: { name: host },
      status: { conditions, addresses: [{ type: "InternalIP", address: `10.99.0.${at + 1}` }] },
    }));
    const list = join(folder, "nodes.json");
    await writeFile(list, JSON.stringify({ apiVersion: "v1", kind: "List", items: objects }));
    const place = [
      `--server=https://${apiServer.address}:${apiServer.port}`,
      `--certificate-authority=${cert}`,
      "--token=any",
    ];
    const files = [`--filename=${list}`, `--filename=${root}deploy/kubernetes/weave.yaml`];
    await lab.ok("h1", `${root}build/kubernetes-clients/kubectl`, ...place, "apply", "--validate=false", ...files);
    await writeFile(join(folder, "secret"), "x".repeat(32));
    await startContainer(lab, nodes[0] as Node, "controller");
    const get = ["get", "--namespace=weave", "configmap/weave-mesh", "--output=jsonpath={.data.join}"];
    const published = () => lab.ok("h1", `${root}build/kubernetes-clients/kubectl`, ...place, ...get);
    await until(async () => (await published()) !== "", { what: "the mesh's key", timeoutMs: 60_000, everyMs: 500 });
    const mesh = await published();
    nodes = nodes.map((node) => ({ ...node, mesh }));
  }

  test("they make a network that containers join by CNI", { timeout: 180_000 }, async () => {
    for (const node of nodes) for (const name of ["datapath", "router"]) await startContainer(lab, node, name);
    for (const node of nodes) {
      const configuration = join(placeOn(node, "/etc/cni/net.d"), "10-weave.conflist");
      await until(async () => existsSync(configuration), {
        what: `${configuration}: ${(await lab.exec(node.host, "podman", "logs", "router")).stderr}`,
        timeoutMs: 90_000,
      });
      const call = cniCaller(() => lab.name, node.host, placeOn(node, "/opt/cni/bin"));
      const netns = `/run/netns/${lab.containers().find(({ name }) => name === `${node.host}c1`)?.netns}`;
      const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net" };
      const { output } = await call({ command: "ADD", container: node.host, netns, config });
      addresses[`${node.host}c1`] = output?.ips?.[0]?.address.split("/")[0] ?? "";
    }
    for (const [from, to] of [
      ["h1c1", "h2c1"],
      ["h2c1", "h1c1"],
    ] as const)
      await lab.ok(from, "ping", "-c1", "-W5", attached.address(to));
  });

  test("their probes and commands answer", async () => {
    for (const { host } of nodes) {
      await lab.ok(host, "curl", "-sS", "--fail-with-body", "--max-time", "5", "http://127.0.0.1:6782/ready");
      await lab.ok(host, "curl", "-sS", "--fail-with-body", "--max-time", "5", "http://127.0.0.1:6782/metrics");
    }
    const status = JSON.parse(
      await lab.ok("h1", "podman", "exec", "router", "weave", "status", "--json"),
    ) as StatusView;
    expect(status.router.name).toBe("h1");
    expect(status.connections).toContainEqual(expect.objectContaining({ state: "established", name: "h2" }));
  });

  const replace = async (node: Node, name: string) => {
    await lab.ok(node.host, "podman", "rm", "--force", "--time=15", name);
    await startContainer(lab, node, name);
  };
  const isReady = async (host: string) =>
    (await lab.exec(host, "curl", "-sS", "--fail", "--max-time", "5", "http://127.0.0.1:6782/ready")).status === 0;

  test("a router that is replaced costs no packet", { timeout: 120_000 }, async () => {
    const pings = [await startPing(attached, "h1c1", "h2c1"), await startPing(attached, "h2c1", "h1c1")];
    const [node] = nodes as [Node];
    await replace(node, "router");
    await until(() => isReady(node.host), { what: "the router to be ready", timeoutMs: 60_000 });
    for (const { lost } of await stopPings(pings)) expect(lost).toEqual([]);
  });

  test("a datapath process that is replaced is given everything again", { timeout: 120_000 }, async () => {
    const [node] = nodes as [Node];
    await replace(node, "datapath");
    const again = async () => (await lab.exec("h1c1", "ping", "-c1", "-W1", attached.address("h2c1"))).status === 0;
    await until(again, { what: "packets to pass again", timeoutMs: 30_000 });
  });
});
