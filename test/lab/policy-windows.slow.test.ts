/** NetworkPolicy has no moment in which too much passes, or too little: whatever happens to pods, policies, routers and rules. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import type { PodObject, PolicyObject, PolicyObjects, PolicySpec } from "../../api/policy-types.ts";
import type { StatusView } from "../../api/status.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { policyGround, uidOf } from "./policy-ground.ts";
import { startConnections } from "./policy-streams.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 0 });
const ground = policyGround(lab, 2);

const pod = (name: string, uid: string, labels: PodObject["labels"]): PodObject => ({
  namespace: "n",
  name,
  uid,
  labels,
  addresses: ground.pods.find((one) => one.uid === uid)?.place ?? [],
  ports: [],
});
const policy = (name: string, spec: PolicySpec): PolicyObject => ({ metadata: { namespace: "n", name }, spec });
const quiet = policy("quiet", { podSelector: { matchLabels: { app: "quiet" } }, policyTypes: ["Egress"] });

/** The pods of the ground, more of them, and policies. */
function objects(more: readonly PodObject[], ...policies: readonly PolicyObject[]): PolicyObjects {
  const pods = ground.pods.map(({ uid }, at) => pod(`p${at}`, uid, { app: `a${at}` }));
  return { namespaces: [{ name: "n", labels: {} }], pods: [...pods, ...more], policies };
}

const status = async (host = "h1") => lab.client(host).call("GET /v1/policy");

test("a pod's first packet meets its policies", async () => {
  const [target] = ground.pods.filter(({ host }) => host === "h1");
  const uids = [uidOf(100), uidOf(101)];
  await ground.handIn(
    objects([pod("quiet", uids[0]!, { app: "quiet" }), pod("loud", uids[1]!, { app: "loud" })], quiet),
  );
  const heard: number[] = [];
  for (const uid of uids) {
    await using namespace = await scratchNamespace("first");
    const end = await startConnections(namespace, target!.namespace, target!.place[0], 7_000);
    expect((await ground.add("h1", uid, namespace)).status).toBe(0);
    await sleep(500);
    const { sent, received } = await end();
    expect(sent).toBeGreaterThan(10);
    heard.push(received);
  }
  expect(heard).toEqual([0, expect.any(Number)]);
  expect(heard[1]).toBeGreaterThan(0);
});

test("a pod without a Pod object waits for its labels, and is refused after a while", async () => {
  await using early = await scratchNamespace("early");
  await using unknown = await scratchNamespace("unknown");
  await lab.client("h1").call("PUT /v1/policy/kubernetes", objects([]));
  const [waiting, refused] = [ground.add("h1", uidOf(110), early), ground.add("h1", uidOf(111), unknown)];
  await expect(Promise.race([waiting, sleep(1_000, "waits")])).resolves.toBe("waits");
  const set = { namespaces: [], pods: [pod("early", uidOf(110), {})], policies: [] };
  const removed = { namespaces: [], pods: [], policies: [] };
  await lab.client("h1").call("PATCH /v1/policy/kubernetes", { set, removed });
  expect((await waiting).status).toBe(0);
  expect(await refused).toMatchObject({ status: 1, output: { code: 11, msg: expect.stringMatching(/labels/) } });
  expect((await unknown.run("ip", "-br", "link")).stdout).not.toContain("eth0");
});

test("a static pod, whose id the API server does not know, starts at once and has its policies by its address", async () => {
  const staticId = "0123456789abcdef0123456789abcdef";
  const target = ground.pods.find(({ host }) => host === "h1")!;
  await ground.handIn(objects([], quiet));
  await using namespace = await scratchNamespace("static");
  const { status, output } = await ground.add("h1", staticId, namespace);
  expect(status).toBe(0);
  const addresses = output?.ips?.map(({ address }) => address.split("/")[0]!) ?? [];
  const heard = async () => {
    const end = await startConnections(namespace, target.namespace, target.place[0], 7_000);
    await sleep(500);
    return (await end()).received;
  };
  expect(await heard()).toBeGreaterThan(0);
  await ground.handIn(objects([{ ...pod("mirror", uidOf(112), { app: "quiet" }), addresses }], quiet));
  expect(await heard()).toBe(0);
  await ground.remove({ ...target, uid: staticId });
});

test("what old and new policies allow always passes, and what both forbid never does, though routers are killed on the way", async () => {
  const [from, to] = ground.pods.filter(({ host }) => host === "h1");
  const ports = [{ protocol: "UDP" as const, port: 7_001 }];
  const only = (spec: PolicySpec) => objects([], policy("p", { podSelector: { matchLabels: { app: "a1" } }, ...spec }));
  const variants = [
    only({ ingress: [{ from: [{ podSelector: { matchLabels: { app: "a0" } } }], ports }] }),
    only({ ingress: [{ ports }, { from: [{ ipBlock: { cidr: "192.0.2.0/24" } }] }] }),
    only({ ingress: [{ from: [{ namespaceSelector: {} }], ports: [{ ...ports[0]!, endPort: 7_005 }] }] }),
  ];
  const client = lab.client("h1");
  await client.call("PUT /v1/policy/kubernetes", variants[0]!);
  const ends = await Promise.all(
    [7_001, 7_006].map((port) => startConnections(from!.namespace, to!.namespace, to!.place[0], port)),
  );
  for (let kill = 0; kill < 4; kill++) {
    const updates = (async () => {
      for (let at = 0; ; at++) await client.call("PUT /v1/policy/kubernetes", variants[at % variants.length]!);
    })().catch(() => {});
    await sleep(300 + 100 * Math.random());
    await labKill(lab.name, "h1", "router");
    await updates;
    await labStart(lab.name, "h1");
  }
  const [allowed, forbidden] = await Promise.all(ends.map((end) => end()));
  expect(allowed!.sent).toBeGreaterThan(1_000);
  expect(allowed!.sent - allowed!.received).toBe(0);
  expect(forbidden!.received).toBe(0);
});

test("a router that lost its copy of the objects leaves the earlier rules in force while pods come and go", async () => {
  const deny = policy("deny", { podSelector: {}, policyTypes: ["Ingress", "Egress"] });
  await ground.handIn(objects([pod("leaving", uidOf(115), {})], deny));
  await using namespace = await scratchNamespace("leaving");
  expect(await ground.add("h1", uidOf(115), namespace)).toMatchObject({ status: 0 });
  const { router } = await lab.json<StatusView>("h1", "status");
  await labKill(lab.name, "h1", "router");
  const file = JSON.stringify(`${router.stateDirectory}/weave.db`);
  const forget = `new (require("node:sqlite").DatabaseSync)(${file}).exec("DELETE FROM state WHERE key LIKE 'policy/%'")`;
  await lab.ok("h1", process.execPath, "-e", forget);
  await labStart(lab.name, "h1");
  expect((await ground.remove({ ...ground.pods[0]!, uid: uidOf(115) })).status).toBe(0);
  const [from, to] = ground.pods.filter(({ host }) => host === "h1");
  const end = await startConnections(from!.namespace, to!.namespace, to!.place[0], 7_020);
  await sleep(500);
  expect((await end()).received).toBe(0);
});

test("nothing passes while nftables ignores bridged frames", async () => {
  await ground.handIn(objects([], policy("deny", { podSelector: {} })));
  const [from, to] = ground.pods.filter(({ host }) => host === "h1");
  const end = await startConnections(from!.namespace, to!.namespace, to!.place[0], 7_030);
  await lab.ok("h1", "sysctl", "-w", "net.bridge.bridge-nf-call-iptables=0");
  await sleep(1_000);
  expect((await end()).received).toBe(0);
});

test("flushed rules, and a host whose nftables ignores bridged frames, are repaired and reported", async () => {
  const deny = policy("deny", { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] });
  // So many that a check of all rules takes a while, and is not repeated soon.
  const others = Array.from({ length: 5_000 }, (_, at) => ({
    ...pod(`other${at}`, uidOf(1_000 + at), {}),
    addresses: [`10.47.${at >> 8}.${at & 255}`],
  }));
  await ground.handIn(objects(others, deny));
  await sleep(3_000);
  const isThere = async (...table: string[]) => (await lab.exec("h1", "nft", "list", "chain", ...table)).status === 0;
  await lab.ok("h1", "nft", "flush", "ruleset");
  await until(() => isThere("inet", "weave_policy", "forward"), { what: "the rules to be back", timeoutMs: 5_000 });
  await until(() => isThere("bridge", "weave", "arriving"), { what: "pods to be kept apart", timeoutMs: 5_000 });
  const setting = "net.bridge.bridge-nf-call-iptables";
  await lab.ok("h1", "sysctl", "-w", `${setting}=0`);
  await until(async () => (await lab.ok("h1", "sysctl", "-n", setting)).trim() === "1", {
    what: "bridged frames to be filtered again",
    timeoutMs: 5_000,
  });
  const logs = () => lab.ok("h1", "weave", "logs");
  expect(await logs()).toMatch(/kernel-restored.*owner=policy/);
  await until(async () => (await logs()).includes(`setting=${setting}`), { what: "a word of it in the log" });
});

// The last two: the pods of the first host are gone then.
test("after a reboot pods have their policies before the agent sends them again", async () => {
  await ground.handIn(objects([pod("quiet", uidOf(120), { app: "quiet" })], quiet));
  await labKill(lab.name, "h1", "host");
  await labStart(lab.name, "h1", { connected: true });
  expect((await status()).policies.map(({ name }) => name)).toEqual(["quiet"]);
  const target = ground.pods.find((one) => one.host === "h2")!;
  await using namespace = await scratchNamespace("reborn");
  const end = await startConnections(namespace, target.namespace, target.place[0], 7_010);
  expect((await ground.add("h1", uidOf(120), namespace)).status).toBe(0);
  await until(async () => ((await status()).dropped.egress ?? 0) > 10, {
    what: "the pod to be heard",
    timeoutMs: 20_000,
  });
  expect(await end()).toEqual({ sent: expect.any(Number), received: 0 });
});

test("with --expect-policy they wait for the agent, because policies may have changed while the host was off", async () => {
  const known = [pod("quiet", uidOf(121), { app: "quiet" })];
  await ground.handIn(objects(known));
  await lab.ok("h1", "sh", "-c", "echo 'expect-policy = true' >>/etc/weave/weave.conf");
  await labKill(lab.name, "h1", "host");
  await labStart(lab.name, "h1", { connected: true });
  expect((await status()).state).toBe("unused");
  await using namespace = await scratchNamespace("reborn");
  const adding = ground.add("h1", uidOf(121), namespace);
  await expect(Promise.race([adding, sleep(1_000, "waits")])).resolves.toBe("waits");
  await ground.handIn(objects(known, quiet));
  expect((await adding).status).toBe(0);
});
