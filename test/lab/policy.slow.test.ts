/**
 * Policies of all tiers by real packets between pods on two hosts: thousands of questions under random policies, each
 * compared with the API's specification; and no open window where there could be one.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { drawObjects, drawProbe } from "../policy/draw.ts";
import { drawChange } from "../policy/draw-change.ts";
import { ports } from "../policy/draw-policy.ts";
import { withTiers } from "../policy/draw-tiers.ts";
import { isAllowed, type Probe } from "../policy/judge.ts";
import { meshLab } from "./mesh-lab.ts";
import { policyGround } from "./policy-ground.ts";
import { answersTo, type PolicyProber, startProber } from "./policy-prober.ts";
import { heardOfAll } from "./policy-streams.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 0 });
const podsOnEach = 5;
const ground = policyGround(lab, podsOnEach);
const rounds = 20;
const probesARound = 500;
let prober: PolicyProber | undefined;

beforeAll(async () => {
  const containers = ground.pods.map(({ namespace, place: [ipv4, ipv6] }) => ({
    netns: namespace.name,
    addresses: [ipv4],
    ipv6: [ipv6],
  }));
  prober = await startProber(containers, ports);
});
afterAll(() => prober?.stop());

test(`${rounds * probesARound} connections are allowed and refused as the API's text says, while policies come and go`, async () => {
  const places = ground.pods.map(({ place }) => place);
  const wrong: string[] = [];
  const counts = { allowed: 0, refused: 0 };
  for (let round = 0; round < rounds; round++) {
    const random = seededRandom(round);
    let objects = drawObjects(random, { namespaces: 3, pods: places.length, policies: 6 }, places);
    for (let change = 0; change < round % 4; change++) {
      const next = drawChange(random, objects, places);
      // A pod without an object does not count as external on its own host.
      if (next.pods.length === objects.pods.length) objects = next;
    }
    if (round % 2 === 1) objects = withTiers(random, objects, places);
    // One that has no address yet has none here.
    const inLab = ground.ofLab({ ...objects, pods: objects.pods.filter(({ addresses }) => addresses.length > 0) });
    await ground.handIn(inLab);
    const known = inLab.pods.flatMap(({ addresses }) => addresses);
    const probes: Probe[] = Array.from({ length: probesARound }, () => drawProbe(random, inLab, known));
    const answers = await answersTo(prober!, probes, (probe) => isAllowed(inLab, probe));
    for (const [at, probe] of probes.entries()) {
      const due = isAllowed(inLab, probe);
      counts[due ? "allowed" : "refused"]++;
      if (answers[at] !== due) wrong.push(`round ${round}: ${JSON.stringify(probe)} is ${due ? "refused" : "allowed"}`);
    }
  }
  expect(wrong).toEqual([]);
  expect(Math.min(counts.allowed, counts.refused)).toBeGreaterThan((rounds * probesARound) / 5);
});

test("link-local addresses, by which any pod of the mesh reaches any other, lead around no policy", async () => {
  const [target, neighbour] = ground.pods.filter(({ host }) => host === "h1");
  const stranger = ground.pods.find(({ host }) => host === "h2");
  const shown = await target!.namespace.run("ip", "-6", "-o", "address", "show", "dev", "eth0", "scope", "link");
  const [, linkLocal] = /inet6 ([0-9a-f:]+)/.exec(shown.stdout) ?? [];
  const answers = () =>
    Promise.all(
      [neighbour, stranger].map(
        async (pod) => (await pod!.namespace.run("ping", "-c3", "-i0.3", "-W2", `${linkLocal}%eth0`)).status === 0,
      ),
    );
  const { uid, place } = target!;
  const pod = { namespace: "n", name: "target", uid, labels: {}, addresses: place, ports: [] };
  const open = { namespaces: [{ name: "n", labels: {} }], pods: [pod], policies: [] };
  await ground.handIn(open);
  expect(await answers()).toEqual([true, true]);
  const policies = [{ metadata: { namespace: "n", name: "deny" }, spec: { podSelector: {} } }];
  await ground.handIn({ ...open, policies });
  expect(await answers()).toEqual([false, false]);
  // A LAN device could send from the neighbour's link-local address.
  const friend = { ...pod, name: "friend", uid: neighbour!.uid, addresses: neighbour!.place };
  const spec = { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] };
  await ground.handIn({
    ...open,
    pods: [pod, friend],
    policies: [{ metadata: { namespace: "n", name: "own" }, spec }],
  });
  await neighbour!.namespace.run("ping", "-c1", "-W5", place[0]).then(({ status }) => expect(status).toBe(0));
  expect(await answers()).toEqual([false, false]);
});

test("a pod of another host whose address is not reported yet does not get past a Deny rule", async () => {
  const target = ground.pods.find(({ host }) => host === "h1")!;
  const sender = ground.pods.find(({ host }) => host === "h2")!;
  const podOf = ({ uid }: typeof target, addresses: readonly string[]) => {
    return { namespace: "n", name: uid, uid, labels: {}, addresses, ports: [] };
  };
  const ingress = [{ action: "Deny", from: [{ namespaces: { matchLabels: { tenant: "other" } } }] }] as const;
  const spec = { tier: "Admin", priority: 1, subject: { namespaces: {} }, ingress } as const;
  const answersWith = async (reported: readonly string[]) => {
    await ground.handIn({
      namespaces: [{ name: "n", labels: {} }],
      pods: [podOf(target, target.place), podOf(sender, reported)],
      policies: [],
      clusterPolicies: [{ metadata: { name: "tenants" }, spec }],
    });
    const ping = async (to: string) => (await sender.namespace.run("ping", "-c3", "-i0.3", "-W2", to)).status === 0;
    return await Promise.all(target.place.map(ping));
  };
  expect(await answersWith([])).toEqual([false, false]);
  expect(await answersWith(sender.place)).toEqual([true, true]);
});

test("a broadcast does not reach a pod that accepts no traffic", async () => {
  const target = ground.pods.find(({ host }) => host === "h1")!;
  const others = [ground.pods.findLast(({ host }) => host === "h1")!, ground.pods.find(({ host }) => host === "h2")!];
  const { uid, place } = target;
  const pod = { namespace: "n", name: "target", uid, labels: {}, addresses: place, ports: [] };
  const open = { namespaces: [{ name: "n", labels: {} }], pods: [pod], policies: [] };
  const to = { broadcast: "10.47.255.255", ipv6: place[1], port: 7_030 };
  const heard = async () => {
    const counts: number[] = [];
    for (const { namespace } of others) counts.push(await heardOfAll(namespace, target.namespace, to));
    return counts;
  };
  await ground.handIn(open);
  expect(Math.min(...(await heard()))).toBeGreaterThan(25);
  await ground.handIn({
    ...open,
    policies: [{ metadata: { namespace: "n", name: "deny" }, spec: { podSelector: {} } }],
  });
  expect(await heard()).toEqual([0, 0]);
});
