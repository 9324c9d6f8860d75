/** A cluster with the nodes h2 and h3 joins the mesh of the ordinary hosts h1 and h4, with the small API server. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ConfigMap } from "../../kube/objects.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 4, containers: 0 });
const server = "http://10.99.0.1:8001";
const patient = { timeout: 60_000, interval: 300 };
const limit = { timeout: 120_000 };
let folder: string;
let controller: LabProgram;
const routers: Record<string, LabProgram> = {};

async function ask<T>(method: string, path: string, body?: object): Promise<T> {
  const words = ["curl", "-sS", "--fail-with-body", "--max-time", "10", "-X", method, server + path];
  return JSON.parse(await lab.ok("h1", ...words, ...(body ? ["-d", JSON.stringify(body)] : []))) as T;
}

const createNode = (name: string) => ask("POST", "/api/v1/nodes", { metadata: { name } });

/** As kubelet updates the router's volume. Returns when the controller has written another token than `former`. */
async function mountToken(former?: string): Promise<string> {
  const read = async () =>
    (await ask<ConfigMap>("GET", "/api/v1/namespaces/weave/configmaps/weave-mesh")).data?.["join"];
  const token = await until(() => read().then((one) => (one === former ? undefined : one)), {
    what: "the routers' token",
  });
  await writeFile(join(folder, "join"), token);
  return token;
}

function launch(host: string): void {
  const variables = [`WEAVE_KUBE_SERVER=${server}`, `NODE_NAME=node-${host}`, `WEAVE_CNI_ROOT=${join(folder, host)}`];
  const flags = ["--foreground", "--kubernetes=secondary", `--join=${join(folder, "join")}`];
  routers[host] = lab.start(host, "env", ...variables, "weave", "launch", ...flags);
}

/** Puts a new token into the Secret. Returns the invitation's id. */
async function invite(): Promise<string> {
  const printed = await lab.ok("h1", "weave", "invite", "--cluster=shop", "--address=10.99.0.1");
  await writeFile(join(folder, "secret"), /--set join=(\S+)/.exec(printed)?.[1] ?? "");
  return /invitation (\w+)/.exec(printed)?.[1] ?? "";
}

async function members(): Promise<readonly string[]> {
  const view = await lab.client("h1").call("GET /v1/members");
  return view.members.flatMap(({ name, state, cluster }) => (cluster ? `${name} ${state} ${cluster}` : []));
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-kube-"));
  const program = fileURLToPath(new URL("../kube/program.ts", import.meta.url));
  await lab.start("h1", process.execPath, program, "10.99.0.1", "8001").printed(/pid=\d+/);
  await ask("POST", "/api/v1/namespaces/weave/configmaps", { metadata: { name: "weave-mesh" } });
  await ask("POST", "/apis/coordination.k8s.io/v1/namespaces/weave/leases", { metadata: { name: "weave-controller" } });
  await Promise.all(["h2", "h3"].map((host) => lab.ok(host, "weave", "reset", "--force")));
});

afterAll(async () => {
  await lab.lab("down");
  await rm(folder, { recursive: true, force: true });
});

test("the cluster joins with a token, also after one of another mesh, and gets no admin's power", limit, async () => {
  await writeFile(join(folder, "secret"), "x".repeat(32));
  const flags = [`--server=${server}`, `--secret-file=${join(folder, "secret")}`, "--reclaim-after=1"];
  controller = lab.start("h2", "weave", "kube-controller", ...flags);
  const wrong = await mountToken();
  launch("h2");
  await expect.poll(() => routers["h2"]?.stderr(), patient).toContain(" ready ");
  await invite();
  await mountToken(wrong);
  launch("h3");
  for (const name of ["node-h2", "node-h3"]) await createNode(name);
  expect(await routers["h2"]?.ended).toBe(0);
  launch("h2");
  await expect.poll(members, patient).toEqual(["node-h2 member shop", "node-h3 member shop"]);
  await lab.ok("h3", "weave", "status", "--ready", "--wait=60");
  expect((await lab.exec("h2", "weave", "host", "rm", "h4")).stderr).toContain("not an admin");
  expect((await lab.exec("h1", "weave", "invite", "--cluster=shop")).stderr).toContain(
    "the cluster shop has an invitation",
  );
});

test(
  "a cancelled token is replaced as the log says, and the new one ejects a deleted Node and no other host",
  limit,
  async () => {
    const { invitations } = await lab.client("h1").call("GET /v1/members");
    await lab.ok("h1", "weave", "invite", `--cancel=${invitations.find(({ cluster }) => cluster)?.id}`);
    await ask("DELETE", "/api/v1/nodes/node-h3");
    await expect
      .poll(() => controller.stderr(), patient)
      .toContain("run `weave invite --cluster shop` on an admin host");
    expect(await members()).toContain("node-h3 member shop");
    await invite();
    await expect.poll(members, patient).toEqual(["node-h2 member shop", "node-h3 ejected shop"]);
    const view = await lab.client("h1").call("GET /v1/members");
    expect(view.members.find(({ name }) => name === "h4")?.state).toBe("member");
  },
);

test("a second cluster with the same token admits and ejects nothing", limit, async () => {
  await controller.stop();
  // The second cluster has one Node, and node-h2 keeps running.
  await ask("DELETE", "/api/v1/nodes/node-h2");
  await routers["h3"]?.stop();
  await lab.ok("h3", "weave", "reset", "--force");
  launch("h3");
  await createNode("node-h3");
  const flags = [`--server=${server}`, `--secret-file=${join(folder, "secret")}`, "--reclaim-after=0"];
  controller = lab.start("h3", "weave", "kube-controller", ...flags);
  await expect.poll(() => controller.stderr(), patient).toContain("another cluster uses this token: node-h2");
  expect(await members()).toContain("node-h2 member shop");
});
