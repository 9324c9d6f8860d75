/**
 * The node h2 of the cluster red runs pods and Docker containers, and h1 is a plain host
 * (features/policy/README.md#policy-domains). Both policy domains have a `shop/db`, a `shop/web` and a policy
 * `shop/db`. Each test builds on the ones before it.
 */

import { randomUUID } from "node:crypto";
import { beforeAll, expect, test } from "vitest";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { outcomesOn } from "../support/policy/verdicts.ts";
import { type SmallCluster, startCluster } from "../support/runtimes/small-cluster.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, says } = lab;
let cluster: SmallCluster;
let router: LabProgram;
let flags: string;

type Kind = "pod" | "docker" | "remote";
const kinds: readonly Kind[] = ["pod", "docker", "remote"];
/** `netns`: the path of its network namespace. */
type End = { readonly address: string; readonly netns: string };
const ends = { db: {}, web: {} } as Record<"db" | "web", Record<Kind, End>>;
const { db, web } = ends;

const policies = "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies";
const webOf = (owner: object = {}) => ({ podSelector: { matchLabels: { app: "web", ...owner } } });
const [ofRed, ofH1, ofNode] = [
  webOf({ "weave.cluster": "red" }),
  webOf({ "weave.host": "h1" }),
  webOf({ "weave.host": "node" }),
];
const dbPolicy = (from: object, to: object) =>
  networkPolicy("shop/db", { ...selecting("db"), ingress: [{ from: [from] }], egress: [{ to: [to] }] });
const tables = async (host: string) => (await sh(host, "nft list tables")).match(/weave\w*_policy/g)?.toSorted() ?? [];
const pings = async (from: End, to: End) =>
  (await lab.attempt("h2", `nsenter --net=${from.netns} ping -c1 -W1 ${to.address}`)).status === 0;

/** The node's verdict must agree with the packets. */
async function passes(from: End, to: End): Promise<boolean> {
  const query = { from: from.address, to: to.address, protocol: "TCP", port: 80 } as const;
  const isAnswered = await pings(from, to);
  expect(await outcomesOn(lab, "h2", [query])).toMatchObject([{ verdict: isAnswered ? "allowed" : "denied" }]);
  return isAnswered;
}

/** The kinds of `web` that reach this end, and those that it reaches. */
async function peersOf(end: End): Promise<string> {
  const where = async (holds: (peer: End) => Promise<boolean>) =>
    (await Promise.all(kinds.map(async (kind) => ((await holds(web[kind])) ? [kind] : [])))).flat().join();
  const [clients, servers] = await Promise.all([
    where((peer) => passes(peer, end)),
    where((peer) => passes(end, peer)),
  ]);
  return `from ${clients} to ${servers}`;
}
const expectPeers = ({ pod, docker }: { readonly pod: string; readonly docker: string }) =>
  soon(() => Promise.all([db.pod, db.docker].map(peersOf))).toEqual([pod, docker]);

beforeAll(async () => {
  [cluster] = await Promise.all([startCluster(lab, 8002), sh("h2", "weave reset --force")]);
  await cluster.createNode("h2");
  await cluster.ask("POST", "/api/v1/namespaces", { metadata: { name: "shop" } });
  const { token } = await lab.json<{ token: string }>("h1", "invite", "--cluster", "red");
  // The former member h2 still has its name.
  flags = `--kubernetes=primary --name=node --join=${token}`;
  router = await cluster.startRouter("h2", flags);
  await sh("h2", "weave status --ready --wait=60s");
  await lab.startDocker("h2");
  for (const name of ["db", "web"] as const) {
    const metadata = { name, uid: randomUUID(), labels: { app: name } };
    await cluster.ask("POST", "/api/v1/namespaces/shop/pods", { metadata, spec: { nodeName: "h2", containers: [] } });
    const pod = await lab.addPod("h2", name, metadata.uid);
    const remote = await lab.attach("h1", `--namespace=shop --label=app=${name}`);
    const published = name === "db" ? "-p 8080:80" : "";
    await sh(
      "h2",
      `docker run -d --network weave --name ${name} -l weave.namespace=shop -l app=${name} ${published} nginx`,
    );
    const format = "{{.NetworkSettings.Networks.weave.IPAddress}} {{.NetworkSettings.SandboxKey}}";
    const [address = "", netns = ""] = (await sh("h2", `docker inspect -f '${format}' ${name}`)).split(" ");
    ends[name].pod = { address: pod.address, netns: pod.path };
    ends[name].remote = { address: remote.address, netns: remote.path };
    ends[name].docker = { address, netns };
  }
});

test("a policy protects and admits only the endpoints of its own domain, and only a domain in use has rules", async () => {
  const open = "from pod,docker,remote to pod,docker,remote";
  await expectPeers({ pod: open, docker: open });
  await cluster.ask("POST", policies, dbPolicy(webOf(), webOf()));
  await expectPeers({ pod: "from pod to pod", docker: open });
  expect(await tables("h2")).toEqual(["weave_pod_policy"]);
  await lab.apply(dbPolicy(webOf(), webOf()));
  await lab.settled();
  await expectPeers({ pod: "from pod to pod", docker: "from docker,remote to docker,remote" });
  expect([await tables("h1"), await tables("h2")]).toEqual([["weave_policy"], ["weave_pod_policy", "weave_policy"]]);
});

test("another host does not believe the labels of the node's container, and only pods exempt their node", async () => {
  expect([await pings(web.remote, db.remote), await pings(web.docker, db.remote)]).toEqual([true, false]);
  expect(await says("h2", "weave status")).toContain("policies on other hosts treat it as an unknown address");
  const reached = await Promise.all([db.pod, web.docker, db.docker].map(({ address }) => lab.pings("h2", address)));
  expect(reached).toEqual([true, true, false]);
});

test("each domain selects the other by its owner, for ingress and for egress", async () => {
  await Promise.all([cluster.ask("PATCH", `${policies}/db`, dbPolicy(ofH1, ofNode)), lab.apply(dbPolicy(ofH1, ofRed))]);
  await expectPeers({ pod: "from remote to docker", docker: "from remote to pod" });
  await Promise.all([cluster.ask("PATCH", `${policies}/db`, dbPolicy(ofNode, ofH1)), lab.apply(dbPolicy(ofRed, ofH1))]);
  await expectPeers({ pod: "from docker to remote", docker: "from pod to remote" });
});

test("the container's policy also judges a pod that calls its published port", async () => {
  const fetches = async (prefix: string) =>
    (await lab.attempt("h2", `${prefix} curl -s --noproxy '*' -m 3 10.99.0.2:8080`)).status === 0;
  expect([await fetches(`nsenter --net=${web.pod.netns}`), await fetches("")]).toEqual([true, false]);
  expect(await says("h2", "weave policy explain shop/web 10.99.0.2:8080")).toContain("may connect");
  expect(await says("h2", "weave policy explain 10.99.0.2 10.99.0.2:8080")).toContain("may not connect");
});

test("commands, metrics and flows show both domains", async () => {
  expect(await says("h2", "weave policy explain shop/web shop/db@node:80")).toMatch(
    /may connect to shop\/db@node .* shop\/db ingress 1 allows it/s,
  );
  expect(await sh("h2", "weave policy ls")).toMatch(
    /shop\/db +egress, ingress +[1-9]\d* +1 +[1-9].*node's containers:.*shop\/db +egress, ingress +[1-9]\d* +1 +[1-9]/s,
  );
  expect(
    (await sh("h2", "weave policy show shop/db")).match(/Selects: .*(\n {12}.*)*\n {12}shop\/db on node/g),
  ).toHaveLength(2);
  const metrics = await sh("h2", "curl -s --noproxy '*' 127.0.0.1:6782/metrics");
  for (const name of ["shop/db", "mesh:shop/db"]) expect(metrics).toContain(`{policy="${name}",rule="ingress 1"}`);
  const pairs = [
    [web.pod, db.docker],
    [web.docker, db.pod],
    [db.pod, web.docker],
    [db.docker, web.pod],
  ] as const;
  await Promise.all(
    pairs.map(([from, to]) =>
      lab.attempt("h2", `nsenter --net=${from.netns} curl --noproxy '*' -m 1 ${to.address}:81`),
    ),
  );
  await soon(async () => {
    const flows = (await lab.client("h2").call("GET /v1/flows", {})).flows.filter(({ port }) => port === 81);
    return pairs.map(([client]) => flows.find(({ from }) => from.address === client.address)?.verdict);
  }).toEqual(["allowed", "allowed", "denied", "denied"]);
  const { flows } = await lab.client("h2").call("GET /v1/flows", { ends: [web.pod.address] });
  expect(flows.find(({ from, port }) => port === 81 && from.address === web.pod.address)).toMatchObject({
    from: { type: "container", namespace: "shop", cluster: "red", labels: { app: "web", "weave.cluster": "red" } },
    to: { type: "container", namespace: "shop", labels: { app: "db", "weave.host": "node" } },
  });
});

test("after a restart without the API server both domains hold, and the mesh's policies still change", async () => {
  await router.stop("SIGKILL");
  process.kill(cluster.serverPid, "SIGKILL");
  router = await cluster.startRouter("h2", flags);
  await expectPeers({ pod: "from docker to remote", docker: "from pod to remote" });
  expect(await pings(web.pod, db.remote)).toBe(true);
  await lab.apply(dbPolicy(ofNode, ofRed));
  await lab.settled();
  await expectPeers({ pod: "from docker to remote", docker: "from docker to pod" });
});

test("the router restores the pods' table after another program deleted it", async () => {
  await sh("h2", "nft delete table inet weave_pod_policy");
  await expectPeers({ pod: "from docker to remote", docker: "from docker to pod" });
});
