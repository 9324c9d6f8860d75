/** A cluster with the nodes h2 and h3 joins the mesh of the ordinary hosts h1 and h4. */
import { beforeAll, expect, test } from "vitest";
import { containerLab, soon } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { type SmallCluster, startCluster } from "../support/runtimes/small-cluster.ts";

const lab = containerLab({ hosts: 4, containers: 0 });
const { sh, says } = lab;
let cluster: SmallCluster;
let controller: LabProgram;
let third: LabProgram;

const launch = (host: string) => cluster.startRouter(host, `--kubernetes=secondary --join=${lab.directory}/join`);
const invite = async () =>
  cluster.setSecret(
    /--set join=(\S+)/.exec(await sh("h1", "weave invite --cluster=shop --address=10.99.0.1"))?.[1] ?? "",
  );
const view = () => lab.client("h1").call("GET /v1/members");
/** The lab's own former members keep their names, so the nodes have a suffix. */
const members = async () =>
  (await view()).members.flatMap((one) => (one.cluster ? `${one.name.split("-")[0]} ${one.state}` : []));

beforeAll(async () => {
  await Promise.all(["h2", "h3"].map((host) => sh(host, "weave reset --force")));
  cluster = await startCluster(lab, 8001);
});

test("the cluster joins with a token, also after one of another mesh, and gets no admin's power", async () => {
  controller = cluster.startController("h2", 1);
  const wrong = await cluster.token();
  await lab.file("join", wrong);
  const second = await launch("h2");
  await invite();
  // As kubelet updates the router's volume.
  await lab.file("join", await cluster.token(wrong));
  for (const host of ["h2", "h3"]) await cluster.createNode(host);
  expect(await second.ended).toBe(0);
  [third] = await Promise.all([launch("h3"), launch("h2")]);
  await soon(members).toEqual(["h2 member", "h3 member"]);
  await sh("h3", "weave status --ready --wait=60s");
  expect(await says("h2", "weave host rm h4")).toContain("not an admin");
  expect(await says("h1", "weave invite --cluster=shop")).toContain("cluster shop already has an invitation");
});

test("a cancelled token is replaced as the log says, and the new one ejects a deleted Node and no other host", async () => {
  await sh("h1", `weave invite rm ${(await view()).invitations.find((one) => one.cluster)?.id}`);
  await cluster.ask("DELETE", "/api/v1/nodes/h3");
  await soon(controller.stderr).toContain("run `weave invite --cluster shop` on an admin host");
  expect(await members()).toContain("h3 member");
  await invite();
  await soon(members).toEqual(["h2 member", "h3 removed"]);
  expect((await view()).members.find(({ name }) => name === "h4")?.state).toBe("member");
});

test("a second cluster with the same token admits and ejects nothing", async () => {
  await Promise.all([controller.stop(), third.stop()]);
  // The second cluster has one Node, and h2 keeps running.
  await cluster.ask("DELETE", "/api/v1/nodes/h2");
  await sh("h3", "weave reset --force");
  await Promise.all([launch("h3"), cluster.createNode("h3")]);
  await soon(cluster.startController("h3", 0).stderr).toContain("another cluster is using this token: h2");
  expect(await members()).toContain("h2 member");
});
