/**
 * A launch in another role is refused before it changes anything, so the policies in force stay
 * (docs/design/router.md#a-hosts-role).
 */
import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { type Box, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { type SmallCluster, startCluster } from "../support/runtimes/small-cluster.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh } = lab;
let cluster: SmallCluster;
/** The policy lets only `api` reach `db`, which runs on h2. */
let [db, api, stranger] = [] as unknown as [Box, Box, Box];

const manifests = readFileSync(new URL("../../../deploy/kubernetes/weave.yaml", import.meta.url), "utf8");
const [, probePort, probePath] = /readinessProbe:.*?port: (\d+), path: (\S+) \}/s.exec(manifests) ?? [];
/** The HTTP status that kubelet gets; 000: no answer. */
const probe = () => sh("h2", `curl -s -o /dev/null -w '%{http_code}' 127.0.0.1:${probePort}${probePath} || true`);
const clientsOfDb = () => Promise.all([api, stranger].map((client) => lab.pings(client, db.address)));
const clusterToken = async (name: string) =>
  (await lab.json<{ token: string }>("h1", "invite", "--cluster", name)).token;

/** `timeout` ends a router that was not refused. */
async function expectRefusal(host: string, flags: string, text: RegExp): Promise<void> {
  const words = ["timeout", "60", "weave", "launch", "--foreground", ...flags.split(" ").filter(Boolean)];
  const { status, stderr } = await lab.exec(host, "env", "WEAVE_KUBE_SERVER=http://10.99.0.1:8001", ...words);
  expect({ status, stderr }).toEqual({ status: 73, stderr: expect.stringMatching(text) });
}

const hostIsNoNode = /cannot run as a Kubernetes node: .* run `weave reset`/;
let token: string;

beforeAll(async () => {
  cluster = await startCluster(lab, 8001);
  token = await clusterToken("shop");
  db = await lab.attach("h2", "--label=app=db");
  api = await lab.attach("h1", "--label=app=api");
  stranger = await lab.attach("h1", "--label=app=stranger");
  await lab.apply(networkPolicy("default/db", { ...selecting("db"), ingress: [{ from: [selecting("api")] }] }));
  await lab.settled();
});

test("beside another pod network, the router's pod is refused on a member or an admin, whose router does not pass the pod's probe", async () => {
  await soon(clientsOfDb).toEqual([true, false]);
  for (const host of ["h1", "h2"]) await expectRefusal(host, `--kubernetes=secondary --join=${token}`, hostIsNoNode);
  expect(await probe()).toBe("000");
});

test("the pod does not take the host over after weave stop, or with another state directory, and the policy holds", async () => {
  await sh("h2", "weave stop");
  // The kernel changes a link's state up to a second after the loss of its carrier (net/core/link_watch.c).
  await soon(() => sh("h2", "ip -brief link show weave-tap")).toContain("NO-CARRIER");
  // Without the elements of sets, because the kernel adds and expires those of rate limits and flows by itself.
  const snapshot = () => sh("h2", "sha256sum /var/lib/weave/*; nft --stateless --terse list ruleset; ip -brief link");
  const before = await snapshot();
  for (const flags of [`--join=${token}`, `--join=${token} --state-dir=${lab.directory}/other-state`]) {
    await expectRefusal("h2", `${flags} --kubernetes=secondary`, hostIsNoNode);
    const agent = await cluster.startRouter("h2", `${flags} --kubernetes=primary`, "beside-host");
    await soon(agent.stderr).toContain("API_UNREACHABLE");
    expect(await probe()).toBe("503");
    await agent.stop();
  }
  expect(await snapshot()).toBe(before);
  await sh("h2", "weave launch");
  await soon(clientsOfDb).toEqual([true, false]);
});

test("a host that takes Kubernetes' policies through the API keeps the mesh's for its containers", async () => {
  await lab.client("h2").call("PUT /v1/policy/kubernetes", { namespaces: [], pods: [], policies: [] });
  expect(await clientsOfDb()).toEqual([true, false]);
});

test("after weave reset the machine becomes a node, which restarts as a node and in no other role", async () => {
  await sh("h2", "weave reset --force");
  await cluster.createNode("h2");
  const startNode = () => cluster.startRouter("h2", `--kubernetes=primary --join=${token}`);
  const first = await startNode();
  await soon(probe).toBe("200");
  await first.stop();
  await expectRefusal("h2", "", /cannot run without --kubernetes: .* belongs to a Kubernetes node/);
  await expectRefusal("h2", `--kubernetes=secondary --join=${token}`, /was installed as primary/);
  await startNode();
  await soon(probe).toBe("200");
});
