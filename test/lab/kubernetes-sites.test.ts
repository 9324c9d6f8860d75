/**
 * Agents, controller and routers in the three sites of test/cluster/sites.ts, with the small API server. They become one mesh
 * through the server's ExternalIP, and keep only the targets that work.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ConfigMap } from "../../kube/objects.ts";
import { privateAddresses, siteNetwork, sites } from "../cluster/sites.ts";
import { meshLab, until } from "./mesh-lab.ts";

const hosts = Object.keys(privateAddresses);
const lab = meshLab({ hosts: hosts.length, containers: 0, words: sites.words });
const publicAddress = "10.99.0.4";
const server = `http://${publicAddress}:8001`;
const patient = { timeout: 240_000, interval: 1_000 };
let folder: string;

async function ask<T>(path: string, body?: object): Promise<T> {
  const words = ["curl", "-sS", "--fail-with-body", "--max-time", "30", server + path];
  return JSON.parse(await lab.ok("h4", ...words, ...(body ? ["-d", JSON.stringify(body)] : []))) as T;
}

const statusOf = (host: string) => lab.client(host).call("GET /v1/status");

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-kube-"));
  await Promise.all(hosts.map((host) => lab.ok(host, "weave", "reset", "--force")));
  await sites.connect(lab);
  const program = fileURLToPath(new URL("../kube/program.ts", import.meta.url));
  await lab.start("h4", process.execPath, program, publicAddress, "8001").printed(/pid=\d+/);
  const configMaps = "/api/v1/namespaces/weave/configmaps";
  await ask(configMaps, { metadata: { name: "weave-mesh" } });
  await ask("/apis/coordination.k8s.io/v1/namespaces/weave/leases", { metadata: { name: "weave-controller" } });
  for (const name of hosts) {
    const external = name === "h4" ? [{ type: "ExternalIP", address: publicAddress }] : [];
    const addresses = [{ type: "InternalIP", address: privateAddresses[name] }, ...external];
    await ask("/api/v1/nodes", { metadata: { name }, status: { addresses } });
  }
  await writeFile(join(folder, "secret"), "x".repeat(32));
  lab.start("h4", "weave", "kube-controller", `--server=${server}`, `--secret-file=${join(folder, "secret")}`);
  const token = await until(async () => (await ask<ConfigMap>(`${configMaps}/weave-mesh`)).data?.["join"], {
    what: "the mesh's key",
    everyMs: 500,
  });
  for (const host of hosts) {
    const flags = [`--name=${host}`, `--join=${token}`, `--fast-path=trusted=${siteNetwork}`];
    const variables = [`WEAVE_KUBE_SERVER=${server}`, `NODE_NAME=${host}`, `WEAVE_CNI_ROOT=${join(folder, host)}`];
    lab.start(host, "env", ...variables, "weave", "launch", "--foreground", "--kubernetes=primary", ...flags);
  }
});

afterAll(async () => {
  await lab.lab("down");
  await rm(folder, { recursive: true, force: true });
});

test("each router keeps the targets that work, and warns of no other", async () => {
  const expected = {
    h1: [publicAddress, "192.168.1.3"],
    h2: [publicAddress],
    h3: [publicAddress, "192.168.1.2"],
    h4: [],
  };
  const targets = async () => {
    const statuses = await Promise.all(hosts.map(statusOf));
    return statuses.map((status) => status.targets.map(({ target }) => target).toSorted());
  };
  await expect.poll(targets, patient).toEqual(Object.values(expected));
  // On a busy machine a router also warns that it was held up.
  for (const host of hosts)
    await expect.poll(() => lab.ok(host, "weave", "status"), patient).not.toMatch(/ ! (?!this router was held up)/);
});

test("the server reaches each node at its address on the mesh, as the API server must", async () => {
  for (const host of hosts) {
    const { addresses } = await lab.client(host).call("POST /v1/gateway");
    const ping = ["ping", "-c1", "-W2", addresses[0]?.split("/")[0] ?? ""];
    for (const from of ["h4", "h3"])
      await expect.poll(async () => (await lab.exec(from, ...ping)).status, patient).toBe(0);
  }
});

test("only packets within a site take the fast path, although both sites have the trusted network", async () => {
  const paths = async () => (await statusOf("h3")).datapath.peers.map(({ name, path }) => `${name} ${path}`).toSorted();
  await expect.poll(paths, patient).toEqual(["h1 fast", "h2 sleeve", "h4 sleeve"]);
});
