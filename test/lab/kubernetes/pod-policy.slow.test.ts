/**
 * Policies from Kubernetes, with real packets between pods on two nodes. Random policies mean what the API's text says, and there is no
 * moment in which too much passes, or too little: whatever happens to pods, policies, routers and rules.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import type { PodObject, PolicyObjects, PolicySpec } from "../../../api/policy-types.ts";
import { ipOf } from "../../../base/ip.ts";
import { seededRandom } from "../../../base/random.ts";
import type { ScratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { drawObjects, drawProbe } from "../../policy/draw.ts";
import { ports } from "../../policy/draw-policy.ts";
import { withTiers } from "../../policy/draw-tiers.ts";
import { isAllowed } from "../../policy/judge.ts";
import { containerLab, isFull, selecting, soon } from "../support/container-lab.ts";
import { type LabPod, policyGround, uidOf } from "../support/policy/policy-ground.ts";
import { answersTo, startProber } from "../support/policy/policy-prober.ts";
import { heardOfAll, startConnections } from "../support/policy/policy-streams.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
const { sh } = lab;
const ground = policyGround(lab, 4);
/** The pod `target` and its neighbour are on h1. Each pod's label `app` is its uid. */
const [target, neighbour, stranger] = [0, 1, 4].map((at) => () => ground.pods[at] as LabPod) as [Pod, Pod, Pod];
type Pod = () => LabPod;

const pod = (uid: string, addresses: readonly string[] = [], app = uid): PodObject => {
  return { namespace: "n", name: uid, uid, labels: { app }, addresses, ports: [] };
};
const quietPod = (uid: string, addresses: readonly string[] = []) => pod(uid, addresses, "quiet");
const quiet: PolicySpec = { ...selecting("quiet"), policyTypes: ["Egress"] };
const closed: PolicySpec = { podSelector: {} };

/** The pods of the ground, more of them, and policies. */
function objects(more: readonly PodObject[], ...specs: readonly PolicySpec[]): PolicyObjects {
  const policies = specs.map((spec, at) => ({ metadata: { namespace: "n", name: `p${at}` }, spec }));
  const pods = [...ground.pods.map(({ uid, place }) => pod(uid, place)), ...more];
  return { namespaces: [{ name: "n", labels: {} }], pods, policies };
}

/** How many of the new connections arrive that `from` makes during `work`, and shortly after it. */
async function heard(from: ScratchNamespace, work: () => Promise<unknown> = async () => {}, to = target()) {
  const end = await startConnections(from, to.namespace, to.place[0], 7_000);
  await work();
  return (await end()).received;
}

const add = async (uid: string, namespace: ScratchNamespace) =>
  expect(await ground.add("h1", uid, namespace)).toMatchObject({ status: 0 });

test("random policies of all tiers allow and refuse connections as the API's text says", async () => {
  const places = ground.pods.map(({ place }) => place);
  const ends = ground.pods.map(({ namespace, place }) => ({ netns: namespace.name, addresses: [...place], ipv6: [] }));
  const prober = await startProber(ends, ports);
  onTestFinished(() => prober.stop());
  const [rounds, all] = [isFull ? 40 : 6, [] as boolean[]];
  for (let round = 0; round < rounds; round++) {
    const random = seededRandom(round);
    const plain = drawObjects(random, { namespaces: 3, pods: places.length, policies: 6 }, places);
    const drawn = round % 2 === 1 ? withTiers(random, plain, places) : plain;
    // One that has no address yet has none here.
    const inLab = ground.ofLab({ ...drawn, pods: drawn.pods.filter(({ addresses }) => addresses.length > 0) });
    await ground.handIn(inLab);
    const known = inLab.pods.flatMap(({ addresses }) => addresses);
    const probes = Array.from({ length: 500 }, () => drawProbe(random, inLab, known));
    const answers = await answersTo(prober, probes, (probe) => isAllowed(inLab, probe));
    expect(probes.filter((probe, at) => answers[at] !== isAllowed(inLab, probe))).toEqual([]);
    all.push(...answers);
  }
  for (const answer of [true, false])
    expect(all.filter((one) => one === answer).length).toBeGreaterThan(all.length / 5);
});

test("link-local addresses and broadcasts lead around no policy", async () => {
  const { namespace, place } = target();
  const linkLocal = /inet6 (fe80[^/]+)/.exec(await sh(namespace, "ip address show eth0"))?.[1];
  const senders = [neighbour().namespace, stranger().namespace];
  const answers = () => Promise.all(senders.map((sender) => lab.pings(sender, `${linkLocal}%eth0`)));
  const shouted = (from: ScratchNamespace) =>
    heardOfAll(from, namespace, { broadcast: "10.39.255.255", ipv6: place[1], port: 7_030 });
  await ground.handIn(objects([]));
  await soon(answers).toEqual([true, true]);
  for (const sender of senders) expect(await shouted(sender)).toBeGreaterThan(25);
  await ground.handIn(objects([], closed));
  expect(await answers()).toEqual([false, false]);
  for (const sender of senders) expect(await shouted(sender)).toBe(0);
  // A LAN device could send from the neighbour's link-local address.
  await ground.handIn(objects([], { ingress: [{ from: [closed] }] }));
  await lab.reaches(neighbour().namespace, place[0]);
  expect(await answers()).toEqual([false, false]);
});

test("a pod of another host whose address is not reported yet does not get past a Deny rule", async () => {
  const ingress = [{ action: "Deny", from: [{ namespaces: { matchLabels: { tenant: "other" } } }] }] as const;
  const spec = { tier: "Admin", priority: 1, subject: { namespaces: {} }, ingress } as const;
  const answersWith = async (reported: readonly string[]) => {
    const pods = [pod(target().uid, target().place), pod(stranger().uid, reported)];
    await ground.handIn({ ...objects([]), pods, clusterPolicies: [{ metadata: { name: "tenants" }, spec }] });
    return Promise.all(target().place.map((to) => lab.pings(stranger().namespace, to)));
  };
  await soon(() => answersWith(stranger().place)).toEqual([true, true]);
  expect(await answersWith([])).toEqual([false, false]);
});

test("a pod's own node reaches it, and a cluster's new policy does not end a connection that it forbids", async () => {
  await ground.handIn(objects([], { ingress: [{}] }));
  const ping = lab.start(neighbour().namespace, "ping", "-i0.05", target().place[0]);
  onTestFinished(() => ping.stop());
  await ping.printed("icmp_seq=3 ");
  await ground.handIn(objects([], { policyTypes: ["Ingress", "Egress"] }));
  await ping.printed(`icmp_seq=${ping.stdout().split("\n").length + 20} `);
  expect(await lab.pings(neighbour().namespace, target().place[0])).toBe(false);
  await lab.reaches("h1", target().place[0]);
});

test("a pod's first packet meets its policies", async () => {
  await ground.handIn(objects([quietPod(uidOf(100)), pod(uidOf(101))], quiet));
  const [first, second] = [await lab.newPod(), await lab.newPod()];
  expect(await heard(first, () => add(uidOf(100), first))).toBe(0);
  expect(await heard(second, () => add(uidOf(101), second))).toBeGreaterThan(0);
});

test("a pod without a Pod object waits for its labels, and is refused after a while", async () => {
  const [early, unknown] = [await lab.newPod(), await lab.newPod()];
  const [waiting, refused] = [add(uidOf(110), early), ground.add("h1", uidOf(111), unknown)];
  await expect(Promise.race([waiting, sleep(1_000, "waits")])).resolves.toBe("waits");
  const removed = { namespaces: [], pods: [], policies: [] };
  await lab.client("h1").call("PATCH /v1/policy/kubernetes", { set: { ...removed, pods: [pod(uidOf(110))] }, removed });
  await waiting;
  expect(await refused).toMatchObject({ status: 1, output: { code: 11, msg: expect.stringMatching(/labels/) } });
  expect(await sh(unknown, "ip -br link")).not.toContain("eth0");
});

test("a static pod, whose id the API server does not know, starts at once and has its policies by its address", async () => {
  const namespace = await lab.newPod();
  const { output } = await ground.add("h1", "0123456789abcdef0123456789abcdef", namespace);
  expect(await heard(namespace)).toBeGreaterThan(0);
  await ground.handIn(
    objects(
      [
        quietPod(
          uidOf(112),
          output?.ips?.map(({ address }) => ipOf(address)),
        ),
      ],
      quiet,
    ),
  );
  expect(await heard(namespace)).toBe(0);
});

test("what old and new policies allow always passes, and what both forbid never does, though the router is killed", async () => {
  const ports = [{ protocol: "UDP" as const, port: 7_001 }];
  const variants = [
    [{ from: [selecting(neighbour().uid)], ports }],
    [{ ports }, { from: [{ ipBlock: { cidr: "192.0.2.0/24" } }] }],
    [{ from: [{ namespaceSelector: {} }], ports: [{ ...ports[0]!, endPort: 7_005 }] }],
  ].map((ingress) => objects([], { ...selecting(target().uid), ingress }));
  const put = (at: number) => lab.client("h1").call("PUT /v1/policy/kubernetes", variants[at % variants.length]!);
  await put(0);
  const { namespace, place } = target();
  const ends = await Promise.all(
    [7_001, 7_006].map((port) => startConnections(neighbour().namespace, namespace, place[0], port)),
  );
  for (let kills = isFull ? 10 : 2; kills > 0; kills--) {
    const updates = (async () => {
      for (let at = 0; ; at++) await put(at);
    })().catch(String);
    await sleep(300 + 100 * Math.random());
    await labKill(lab.name, "h1", "router");
    await updates;
    await labStart(lab.name, "h1");
  }
  const [allowed, forbidden] = await Promise.all(ends.map((end) => end()));
  expect([allowed?.received, forbidden?.received]).toEqual([allowed?.sent, 0]);
});

test("a router that lost its copy of the objects leaves the earlier rules in force while pods come and go", async () => {
  await ground.handIn(objects([pod(uidOf(115))], closed));
  await add(uidOf(115), await lab.newPod());
  const { router } = await lab.client("h1").call("GET /v1/status");
  await labKill(lab.name, "h1", "router");
  const forget = `new (require("node:sqlite").DatabaseSync)(process.argv[1]).exec("DELETE FROM state WHERE key LIKE 'policy/%'")`;
  await lab.ok("h1", process.execPath, "-e", forget, `${router.stateDirectory}/weave.db`);
  await labStart(lab.name, "h1");
  expect((await ground.remove({ ...target(), uid: uidOf(115) })).status).toBe(0);
  expect(await heard(neighbour().namespace)).toBe(0);
});

test("policies hold without the sysctl of br_netfilter. The router restores its bridge's option, or says that it cannot", async () => {
  await ground.handIn(objects([], closed));
  expect(await heard(neighbour().namespace, () => sh("h1", "sysctl -w net.bridge.bridge-nf-call-iptables=0"))).toBe(0);
  await sh("h1", "ip link set weave type bridge nf_call_iptables 0");
  await soon(() => sh("h1", "ip -d link show weave")).toContain("nf_call_iptables 1");
  expect(await heard(neighbour().namespace)).toBe(0);
  const status = () => lab.says("h1", "weave status");
  // As without the module.
  await sh("h1", "mount -t tmpfs none /proc/sys/net/bridge");
  await soon(status).toContain("Policy: FAILING: policies and Services do not work");
  await sh("h1", "umount /proc/sys/net/bridge");
  await soon(status).toContain("Policy: enforced");
});

// The pods of h1 are gone from here on.
test("after a reboot pods have their policies before the agent sends them again", async () => {
  await ground.handIn(objects([quietPod(uidOf(120))], quiet));
  await labKill(lab.name, "h1", "host");
  await labStart(lab.name, "h1", { connected: true });
  const namespace = await lab.newPod();
  const dropped = async () => (await lab.client("h1").call("GET /v1/policy")).dropped.egress;
  const starting = () => add(uidOf(120), namespace).then(() => soon(dropped).toBeGreaterThan(10));
  expect(await heard(namespace, starting, stranger())).toBe(0);
});

test("with --expect-policy they wait for the agent, because policies may have changed while the host was off", async () => {
  await ground.handIn(objects([quietPod(uidOf(121))]));
  await sh("h1", "echo 'expect-policy = true' >>/etc/weave/weave.conf");
  await labKill(lab.name, "h1", "host");
  await labStart(lab.name, "h1", { connected: true });
  const adding = add(uidOf(121), await lab.newPod());
  await expect(Promise.race([adding, sleep(1_000, "waits")])).resolves.toBe("waits");
  await ground.handIn(objects([quietPod(uidOf(121))], quiet));
  await adding;
});
