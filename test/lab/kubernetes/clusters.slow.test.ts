/**
 * The clusters red and blue, with the nodes h2 and h3, join the mesh of the plain host h1. Each policy domain has a `db` and a `web` with the same
 * namespace and labels, and its own policies. Each test builds on the ones before it.
 */
import { randomUUID } from "node:crypto";
import { beforeAll, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, clusterPolicy, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { type SmallCluster, startCluster } from "../support/runtimes/small-cluster.ts";

const lab = containerLab({ hosts: 3, containers: 0 });
const { sh, says } = lab;
let [red, blue] = [] as unknown as [SmallCluster, SmallCluster];
const routers: Record<string, LabProgram> = {};
/** By `NAME@SIDE`. */
const ends = new Map<string, Box>();
const at = (end: string) => ends.get(end) as Box;
const pods = "/api/v1/namespaces/shop/pods";
const policies = "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies";

async function domainsWhere(holds: (domain: string) => Promise<boolean>): Promise<string> {
  return (await Promise.all(["h1", "red", "blue"].map(async (domain) => ((await holds(domain)) ? [domain] : []))))
    .flat()
    .join();
}
/** The policy domains whose `web` reaches this end. */
const clientsOf = (end: string) =>
  soon(() => domainsWhere((domain) => lab.pings(at(`web@${domain}`), at(end).address)));
const web = (owner: object = {}) => ({ podSelector: { matchLabels: { app: "web", ...owner } } });
const admitting = (...from: readonly object[]) => networkPolicy("shop/db", { ...selecting("db"), ingress: [{ from }] });

async function startNode(name: string, host: string): Promise<SmallCluster> {
  const [cluster] = await Promise.all([startCluster(lab, 8000 + Number(host[1])), sh(host, "weave reset --force")]);
  await cluster.createNode(host);
  await cluster.ask("POST", "/api/v1/namespaces", { metadata: { name: "shop", labels: { team: "sales" } } });
  const { token } = await lab.json<{ token: string }>("h1", "invite", "--cluster", name);
  routers[host] = await cluster.startRouter(host, `--kubernetes=primary --name=${host} --join=${token}`);
  await sh(host, "weave status --ready --wait=60s");
  return cluster;
}

beforeAll(async () => {
  [red, blue] = await Promise.all([startNode("red", "h2"), startNode("blue", "h3")]);
});

test("a policy that was written for one policy domain admits no endpoint of another, whatever that claims, and protects only its own", async () => {
  const forged = { "weave.host": "h1", "weave.cluster": "red" };
  const rejection = "weave sets this label itself";
  await expect(lab.attach("h1", "--label=weave.cluster=red")).rejects.toThrow(rejection);
  const forger = { name: "forger", uid: randomUUID(), labels: forged };
  await red.ask("POST", pods, { metadata: forger, spec: { nodeName: "h2", containers: [] } });
  await expect(lab.addPod("h2", forger.name, forger.uid)).rejects.toThrow(rejection);
  for (const name of ["db", "web"]) {
    ends.set(`${name}@h1`, await lab.attach("h1", `--namespace=shop --label=app=${name}`));
    for (const [domain, cluster, nodeName] of [["red", red, "h2"] as const, ["blue", blue, "h3"] as const]) {
      const metadata = { name, uid: randomUUID(), labels: { app: name } };
      await cluster.ask("POST", pods, { metadata, spec: { nodeName, containers: [] } });
      ends.set(`${name}@${domain}`, await lab.addPod(nodeName, name, metadata.uid));
      // A pod that runs already can still claim another owner.
      await cluster.ask("PATCH", `${pods}/${name}`, { metadata: { labels: { app: name, ...forged } } });
    }
  }
  for (const host of ["h2", "h3"])
    await soon(() => says(host, "weave status")).toMatch(/pod\s+shop\/web:\s+weave\.host\s+has\s+no\s+effect/);
  await clientsOf("db@h1").toBe("h1,red,blue");
  await lab.apply(admitting(web(), { namespaceSelector: {} }));
  await red.ask("POST", policies, admitting(web(), { namespaceSelector: {} }));
  await Promise.all([
    clientsOf("db@h1").toBe("h1"),
    clientsOf("db@red").toBe("red"),
    clientsOf("db@blue").toBe("h1,red,blue"),
  ]);
});

test("a container admits the pods of one cluster, a pod the containers of one host, and only its own node is exempt", async () => {
  await lab.apply(
    admitting({ ...web({ "weave.cluster": "red" }), namespaceSelector: { matchLabels: { team: "sales" } } }),
  );
  await red.ask("PATCH", `${policies}/db`, admitting(web({ "weave.host": "h1" })));
  await blue.ask("POST", policies, admitting(web({ "weave.cluster": "red" })));
  await Promise.all([clientsOf("db@h1").toBe("red"), clientsOf("db@red").toBe("h1"), clientsOf("db@blue").toBe("red")]);
  const reaching = (end: string) =>
    soon(() => Promise.all(["h1", "h2", "h3"].map((host) => lab.pings(host, at(end).address))));
  await reaching("web@red").toEqual([true, true, true]);
  await reaching("db@red").toEqual([false, true, false]);
});

test("the commands name the other policy domains, and say which one decides", async () => {
  const explain = (host: string, from: string) => says(host, `weave policy explain ${from} ${at("db@h1").address}:80`);
  expect(await explain("h1", "shop/web@red")).toMatch(
    /^it is unknown whether .*\(cluster_policies\): .* cluster red,/s,
  );
  expect(await explain("h2", "shop/web")).toMatch(/may connect to \S+@h1 .* shop\/db ingress 1 allows it/s);
  expect(await says("h2", `weave dns add db ${at("db@red").address}`)).toContain("cannot have mesh DNS names");
  expect(await says("h1", `weave trace ${at("web@h1").path} ${at("db@blue").address}:80`)).toContain(
    "is subject to the policies of cluster blue",
  );
  expect(await sh("h2", `weave trace shop/web ${at("db@h1").address}`)).toContain("responded");
  expect(await sh("h1", "weave flows")).toMatch(/^shop\/web@blue .* denied by \S+ \(policy_ingress\)$/m);
});

test("an invitation names the Deny rules that will match all pods of the cluster", async () => {
  const denied = [
    { networks: ["192.0.2.0/24"] },
    { pods: { namespaceSelector: {}, ...web({ "weave.host": "h9" }) } },
    { namespaces: {} },
  ];
  const egress = denied.map((peer) => ({ action: "Deny", to: [peer] }));
  await lab.apply(clusterPolicy("guard", { subject: { namespaces: { matchLabels: { team: "none" } } }, egress }));
  expect(await says("h1", "weave invite --cluster=green")).toContain(
    "all pods of green, whatever their labels: guard egress 3.",
  );
});

test("a pod's new labels hold on the other policy domains, also without its router, and over a restart", async () => {
  await red.ask("PATCH", `${pods}/web`, { metadata: { labels: { app: "other" } } });
  await Promise.all([clientsOf("db@h1").toBe(""), clientsOf("db@blue").toBe("")]);
  await red.ask("PATCH", `${pods}/web`, { metadata: { labels: { app: "web" } } });
  await clientsOf("db@h1").toBe("red");
  await routers["h2"]?.stop("SIGKILL");
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1");
  await clientsOf("db@h1").toBe("red");
});
