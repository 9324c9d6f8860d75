/** Stale subjects against the compiled rules: every connection that a random change forbids has a stale end. */
import { expect, test } from "vitest";
import type { ClusterPeerObject, PolicyObjects } from "../../api/policy-types.ts";
import type { Ip } from "../../base/ip.ts";
import { seededRandom } from "../../base/random.ts";
import type { EndpointRow } from "../../features/containers/endpoint-row.ts";
import { rowOf } from "../../features/containers/testing/memory-mesh.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { readIp } from "../../features/policy/objects/ip.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { StaleSubjects } from "../../features/policy/stale-subjects.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import { drawObjects, drawProbe } from "./draw.ts";
import { drawChange } from "./draw-change.ts";
import { withTiers } from "./draw-tiers.ts";
import { changesBetween, place } from "./hosts.ts";
import { lets } from "./interpret.ts";

const nothing = async () => {};
const none: PolicyObjects = { namespaces: [], pods: [], policies: [] };

function launch() {
  const [cluster, compiler, stale] = [new Objects("kubernetes", () => []), new Compiler(), new StaleSubjects()];
  return {
    cluster,
    stale,
    enforce: async (write = nothing, rows: readonly EndpointRow[] = []) => {
      const compiled = compiler.compile(cluster);
      await stale.follow(cluster, rows, compiled, write);
      return compiled;
    },
    take: async (check = nothing) => {
      let taken: readonly string[] = [];
      await stale.take(nothing, (addresses) => {
        taken = [...addresses];
        return check();
      });
      return taken;
    },
  };
}

test.each([false, true])("a connection that a change forbids has a stale end; with all tiers: %s", async (hasTiers) => {
  let forbidden = 0;
  for (let seed = 0; seed < (process.env["WEAVE_TEST_FULL"] ? 150 : 15); seed++) {
    const random = seededRandom(seed);
    const { cluster, enforce, take } = launch();
    const advance = async (before: PolicyObjects, after: PolicyObjects) => {
      cluster.change(changesBetween(before, after));
      place(cluster, after, 0);
      const here = new Set([...cluster.here].flatMap(({ addresses }) => addresses.map(({ text }) => text)));
      return { objects: after, here, rules: wholeOf((await enforce()).rules.values()), stale: await take() };
    };
    const drawn = drawObjects(random, { namespaces: 2, pods: 6, policies: 4 });
    let before = await advance(none, hasTiers ? withTiers(random, drawn) : drawn);
    for (let round = 0; round < 12; round++) {
      const after = await advance(before.objects, drawChange(random, before.objects));
      for (let count = 0; count < 60; count++) {
        const probe = drawProbe(random, count % 2 === 0 ? before.objects : after.objects);
        const ends = [probe.from, probe.to].flatMap((address) => readIp(address)?.text ?? []);
        // A pod that has just started or stopped on this host has no connections.
        if (ends.some((end) => before.here.has(end) !== after.here.has(end))) continue;
        if (lets(after.rules, probe) || !lets(before.rules, probe)) continue;
        forbidden++;
        if (!ends.some((end) => after.stale.includes(end)))
          expect.fail(`seed ${seed}, round ${round}: ${JSON.stringify(probe)}`);
      }
      before = after;
    }
  }
  expect(forbidden).toBeGreaterThan(15);
});

const db = "10.32.0.1";

/** A host whose only subject, `db`, has just been checked. */
async function checkedHost() {
  const host = launch();
  const pod = { namespace: "n", name: "db", uid: "db", labels: {}, addresses: [db], ports: [] };
  const admit = (port: number) => {
    const policies = [{ metadata: { namespace: "n", name: "db" }, spec: { ingress: [{ ports: [{ port }] }] } }];
    host.cluster.replace({ namespaces: [{ name: "n", labels: {} }], pods: [pod], policies });
    return host.enforce();
  };
  host.cluster.place(new Map([[recordTag("db"), [db]]]));
  await admit(80);
  expect([await host.take(), await host.take()]).toEqual([[db], []]);
  return { ...host, admit };
}

const fail = () => Promise.reject(new Error("refused"));

test("a subject stays stale until a check succeeds", async () => {
  const { admit, take, stale } = await checkedHost();
  for (const change of [() => admit(81), async () => stale.invalidate()]) {
    await change();
    await expect(take(fail)).rejects.toThrow("refused");
    expect([await take(), await take()]).toEqual([[db], []]);
  }
});

test("a change during a check is left for the next check", async () => {
  const { admit, take } = await checkedHost();
  await admit(81);
  await take(async () => {
    await admit(82);
  });
  expect(await take()).toEqual([db]);
});

test("a rule that is changed and restored between two checks makes its subject stale", async () => {
  const { admit, take } = await checkedHost();
  await admit(81);
  await admit(80);
  expect(await take()).toEqual([db]);
});

test("a failed write makes all subjects stale", async () => {
  const { enforce, take } = await checkedHost();
  await expect(enforce(fail)).rejects.toThrow("refused");
  expect(await take()).toEqual([db]);
});

test.each([
  ["open", [db]],
  ["plugged", []],
] as const)("an endpoint that is %s when it joins the policy domain makes %j stale", async (phase, expected) => {
  const { cluster, enforce, take } = await checkedHost();
  cluster.place(new Map());
  await enforce(nothing, [rowOf("db", db, { phase })]);
  cluster.place(new Map([[recordTag("db"), [db]]]));
  await enforce();
  expect(await take()).toEqual(expected);
});

test("a subject becomes stale when an address of a permitted name expires, and not when it resolves another", async () => {
  const { stale, take } = launch();
  const cluster = new Objects("mesh", () => []);
  const egress = [{ action: "Accept", to: [{ domainNames: ["example.com"] } as ClusterPeerObject] }] as const;
  cluster.replace({
    namespaces: [{ name: "n", labels: {} }],
    pods: [{ namespace: "n", name: "db", uid: "db", labels: {}, addresses: [db], ports: [] }],
    policies: [{ metadata: { namespace: "n", name: "shut" }, spec: { policyTypes: ["Egress"] } }],
    clusterPolicies: [
      { metadata: { name: "out" }, spec: { tier: "Admin", priority: 1, subject: { namespaces: {} }, egress } },
    ],
  });
  cluster.place(new Map([["db", [db]]]));
  const resolve = async (...addresses: readonly string[]) => {
    cluster.resolved = new Map([[db, addresses.map((address) => ({ name: "example.com", address: address as Ip }))]]);
    await stale.follow(cluster, [], new Compiler().compile(cluster), nothing);
    return take();
  };
  await resolve("8.8.8.8");
  expect([await resolve("8.8.8.8", "9.9.9.9"), await resolve("9.9.9.9")]).toEqual([[], [db]]);
});
