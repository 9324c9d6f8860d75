/**
 * A suggestion never allows what the existing policies deny. The judge of these tests, which shares no code with the
 * product, tries containers that were never recorded too.
 */
import { expect, test } from "vitest";
import type { FlowEndView, RecordedFlowView } from "../../api/mesh-map.ts";
import {
  type Labels,
  type PolicyName,
  type PolicyObjects,
  type PolicySpec,
  policyIdOf,
} from "../../api/policy-types.ts";
import { hiddenValue } from "../../base/labels.ts";
import { type Random, seededRandom } from "../../base/random.ts";
import { buildNamespaceObject } from "../../features/policy/objects/read-objects.ts";
import { chance, pick } from "../simulation/draw.ts";
import { isFull } from "../simulation/expect-seeds.ts";
import { drawObjects, drawProbe, placesFor } from "./draw.ts";
import { drawLabels } from "./draw-labels.ts";
import { drawPolicySpec } from "./draw-policy.ts";
import { withTiers } from "./draw-tiers.ts";
import { isAllowed } from "./judge.ts";
import { podRanges } from "./judge-tiers.ts";
import { container, flow, inForce, outside, suggest } from "./suggestions.ts";

/** Returns the objects after the suggestion for these flows is applied. */
function withSuggestion(objects: PolicyObjects, flows: readonly RecordedFlowView[]): PolicyObjects {
  const { policies, clusterPolicies } = suggest(flows, [], undefined, [], inForce(objects, podRanges));
  const replacing = <Item extends { readonly metadata: PolicyName }>(old: readonly Item[], added: readonly Item[]) => [
    ...new Map([...old, ...added].map((item) => [policyIdOf(item.metadata), item])).values(),
  ];
  return {
    ...objects,
    policies: replacing(objects.policies, policies),
    clusterPolicies: replacing(objects.clusterPolicies ?? [], clusterPolicies),
  };
}

/** Draws a mesh in which the label `tier` stands for `weave.host` half of the time, and some values are hidden. */
function drawMesh(random: Random, seed: number): PolicyObjects {
  const drawn = drawObjects(random, { namespaces: 2, pods: 24, policies: seed % 4 });
  const tiered = seed % 3 === 0 ? drawn : withTiers(random, drawn);
  const clusterPolicies = (tiered.clusterPolicies ?? [])
    .filter(({ spec }) => !spec.egress?.some(({ to }) => to.some(({ nodes }) => nodes)))
    .map((policy) =>
      chance(random, 0.5) ? { ...policy, spec: { ...policy.spec, tier: "Baseline" as const } } : policy,
    );
  // Users edit earlier suggestions, so any policy may have the name of a suggested one.
  const earlier = ["a", "b"]
    .filter(() => chance(random, 0.4))
    .map((name) => ({
      metadata: { namespace: "n0", name: `suggested-${name}` },
      spec: drawPolicySpec(random, placesFor(24).flat()),
    }));
  const [first] = clusterPolicies;
  const renamed = first && chance(random, 0.3) ? [{ ...first, metadata: { name: "suggested-a.n0" } }] : [];
  const all = {
    ...tiered,
    nodes: [],
    policies: [...tiered.policies, ...earlier],
    clusterPolicies: [...clusterPolicies, ...renamed],
  };
  return seed % 2 === 0
    ? all
    : JSON.parse(JSON.stringify(all).replaceAll(/(?<="key":)"tier"|"tier"(?=:"[ab]?")/g, '"weave.host"'));
}

test("under random policies of all tiers, no connection of any container goes from denied to allowed", {
  timeout: 900_000,
}, () => {
  const counts = { denied: 0, kept: 0, closed: 0 };
  for (let seed = 0; seed < (isFull ? 300 : 24); seed++) {
    const random = seededRandom(seed);
    const before = drawMesh(random, seed);
    const hiding = (labels: Labels) => (chance(random, 0.1) ? { ...labels, constructor: hiddenValue } : labels);
    // Only a third of the containers are recorded. The others stand for those that start later.
    const recorded = { ...before, pods: before.pods.slice(0, 8) };
    const endAt = (address: string): FlowEndView => {
      const pod = before.pods.find(({ addresses }) => addresses.includes(address));
      if (pod === undefined) return outside("route", address);
      return { ...outside("container", address, pod.name), namespace: pod.namespace, labels: hiding(pod.labels) };
    };
    // The flows are older than the policies, so these may deny them.
    const probes = Array.from({ length: 40 }, () => drawProbe(random, recorded));
    const flows = probes.map(({ from, to, protocol, port }) =>
      flow(
        chance(random, 0.1) ? outside("internet", null) : endAt(from),
        endAt(to),
        `${protocol.toLowerCase()}/${port}`,
      ),
    );
    const site = { name: outside("name", "192.0.2.1", "api.example.com"), client: pick(random, probes).from };
    const after = withSuggestion(before, [...flows, flow(endAt(site.client), site.name, "tcp/80")]);
    // The judge knows no DNS, so give it the address of the name.
    const resolved: PolicyObjects = JSON.parse(
      JSON.stringify(after).replaceAll('"domainNames":["api.example.com"]', '"networks":["192.0.2.1/32"]'),
    );
    const others = before.pods.flatMap(({ addresses }) => addresses.slice(0, 1));
    const tried = [
      ...probes.flatMap((probe) => [
        probe,
        ...[...others, "192.0.2.1"].flatMap((other) => [
          { ...probe, from: other },
          { ...probe, to: other },
        ]),
      ]),
      ...others.map((from) => ({ from, to: "192.0.2.1", protocol: "TCP" as const, port: 80 })),
    ].filter(({ from, to }) => from.includes(":") === to.includes(":"));
    for (const probe of tried.filter((_, at) => at % 3 === seed % 3 || at >= tried.length - others.length)) {
      const [was, is] = [isAllowed(before, probe), isAllowed(resolved, probe)];
      if (is && !was) expect.fail(`seed ${seed} opens ${JSON.stringify(probe)}`);
      counts[was ? (is ? "kept" : "closed") : "denied"]++;
    }
  }
  for (const count of Object.values(counts)) expect(count).toBeGreaterThan(500);
});

const [site, db] = [container("site", 1, { app: "site" }), container("db", 2, { app: "db" })];
const [api, visitors] = [outside("name", "192.0.2.1", "api.example.com"), outside("internet", null)];
const selecting = (matchLabels: Labels) => ({ podSelector: { matchLabels } });
const existing = (name: string, spec: PolicySpec) =>
  inForce({ policies: [{ metadata: { namespace: "shop", name }, spec }] });
const suggestBeside = (policies: ReturnType<typeof inForce>, ...flows: RecordedFlowView[]) =>
  suggest(flows, [], undefined, [], policies);

test.each(["db", "suggested-db"])("a rule keeps the weave.host of the policy %s, and the file says so", (name) => {
  const from = [selecting({ app: "site", "weave.host": "h1" })];
  const policy = existing(name, { ...selecting({ app: "db" }), ingress: [{ from }] });
  const { policies, text } = suggestBeside(policy, flow(site, db, "tcp/6379"));
  expect(policies[0]).toMatchObject({
    metadata: { name: "suggested-db" },
    spec: { ingress: [{ from, ports: [{ port: 6_379 }] }] },
  });
  expect(text).toContain(`so that they allow nothing that is denied by shop/${name}.`);
});

test("visitors are limited to the networks that a policy admits", () => {
  const from = [{ ipBlock: { cidr: "198.51.100.0/24", except: ["198.51.100.0/26"] } }];
  const { policies } = suggestBeside(existing("all", { ingress: [{ from }] }), flow(visitors, site, "tcp/80"));
  expect(policies[0]?.spec.ingress?.[0]?.from).toEqual(
    ["198.51.100.64/26", "198.51.100.128/25"].map((cidr) => ({ ipBlock: { cidr } })),
  );
});

test("a name gets no rule if a policy denies some of the addresses that it could have", () => {
  const policy = existing("all", { egress: [{ to: [{ ipBlock: { cidr: "192.0.2.0/24" } }] }] });
  const { clusterPolicies, text } = suggestBeside(policy, flow(site, api, "tcp/443"));
  expect(clusterPolicies).toEqual([]);
  expect(text).toContain("tcp/443 to api.example.com, because a rule for it could allow something that an existing");
});

test("a policy for other containers takes no rule away", () => {
  const { policies } = suggestBeside(existing("vault", selecting({ role: "vault" })), flow(site, db, "tcp/1"));
  expect(policies[0]?.spec).toMatchObject({
    podSelector: {
      matchLabels: { app: "db" },
      matchExpressions: [{ key: "role", operator: "NotIn", values: ["vault"] }],
    },
    ingress: [{ from: [selecting({ app: "site" })] }],
  });
});

test("a suggestion that is applied is suggested again unchanged", () => {
  const random = seededRandom(1);
  for (let round = 0; round < 30; round++) {
    const ends = Array.from({ length: 5 }, (_, at) => container(`c${at}`, at + 1, drawLabels(random)));
    const flows = Array.from({ length: 12 }, () =>
      flow(pick(random, [...ends, visitors]), pick(random, [...ends, api]), pick(random, ["tcp/1", "udp/2"])),
    );
    const { policies, clusterPolicies } = suggest(flows);
    const applied = inForce({ namespaces: [buildNamespaceObject("shop")], policies, clusterPolicies });
    expect(suggestBeside(applied, ...flows)).toMatchObject({ policies, clusterPolicies });
  }
});

test("a host that cannot read a policy of the namespace suggests nothing", () => {
  const flows = [flow(container("web", 1, { app: "web" }), container("db", 2, { app: "db" }), "tcp/5432")];
  const suggestBeside = (namespace: string) => {
    const existing = inForce({});
    existing.setClosures([{ name: `policy/${namespace}/db`, namespace, isClosedHere: true, otherHosts: ["h2"] }]);
    return suggest(flows, [], undefined, [], existing);
  };
  expect(() => suggestBeside("shop")).toThrow("cannot read policy/shop/db");
  expect(suggestBeside("blog").policies).toHaveLength(2);
});
