/**
 * The compiler against the judge, which was written from the API's text and shares no code with it: random clusters, policies,
 * changes and packets.
 */
import { expect, test } from "vitest";
import type { PolicyObjects, PolicySpec } from "../../api/policy-types.ts";
import { seededRandom } from "../../base/random.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { addChanges, type RuleSet, type Whole, wholeOf } from "../../features/policy/compiler/rule-set.ts";
import type { Cluster } from "../../features/policy/objects/cluster.ts";
import { readIp } from "../../features/policy/objects/ip.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { endsMeant } from "../../features/policy/policy-view.ts";
import { openingsOf, relationOf, verdictOn } from "../../features/policy/verdict.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { drawObjects, drawProbe } from "./draw.ts";
import { drawChange } from "./draw-change.ts";
import { withTiers } from "./draw-tiers.ts";
import { changesBetween, clusterOnHost, place } from "./hosts.ts";
import { lets } from "./interpret.ts";
import { isAllowed } from "./judge.ts";

const isFull = process.env["WEAVE_TEST_FULL"] !== undefined;

function changesFrom(before: RuleSet, after: RuleSet): readonly string[] {
  const transaction = new Transaction({ family: "inet", name: "test" });
  addChanges(transaction, "a", before, after);
  return transaction.changes;
}

function rulesOf(cluster: Cluster, compiler = new Compiler()): Whole {
  return wholeOf(compiler.compile(cluster).rules.values());
}

const kinds = [
  { kind: "NetworkPolicy", extend: ((_, objects) => objects) as typeof withTiers },
  { kind: "all tiers", extend: withTiers },
];

/** Each kind with each of the first `count` seeds. */
const cases = (count: number) =>
  kinds.flatMap((kind) => Array.from({ length: count }, (_, seed) => ({ ...kind, seed })));

test.each(cases(isFull ? 100 : 25))(
  "$kind, seed $seed: the rules of both hosts together let pass just what the policies allow",
  ({ extend, seed }) => {
    const random = seededRandom(seed);
    let objects = drawObjects(random, { namespaces: 3, pods: 4 + (seed % 9), policies: 1 + (seed % 7) });
    for (let round = 0; round < 3; round++) {
      objects = extend(random, objects);
      const hosts = [0, 1].map((host) => rulesOf(clusterOnHost(objects, host)));
      const cluster = clusterOnHost(objects, 0);
      for (let n = 0; n < 60; n++) {
        const probe = drawProbe(random, objects);
        const due = isAllowed(objects, probe);
        const passes = hosts.every((rules) => lets(rules, probe));
        if (passes !== due) expect.fail(`round ${round}: ${JSON.stringify(probe)}`);
        const relation = relationOf(cluster, { from: readIp(probe.from)!, to: readIp(probe.to)! }, []);
        const isListed = openingsOf(relation).some(
          ({ protocol, first, last }) => protocol === probe.protocol && first <= probe.port && probe.port <= last,
        );
        if (verdictOn(relation, probe).isAllowed !== due || isListed !== due)
          expect.fail(`as told to people: round ${round}: ${JSON.stringify(probe)}`);
      }
      objects = drawChange(random, objects);
    }
  },
);

test.each(cases(isFull ? 30 : 10))(
  "$kind, seed $seed: whatever was compiled before, the same cluster gives the same rules",
  ({ extend, seed }) => {
    const random = seededRandom(seed);
    const [cluster, compiler] = [new Objects("kubernetes", () => []), new Compiler()];
    let objects: PolicyObjects = { namespaces: [], pods: [], policies: [] };
    for (let round = 0; round < 12; round++) {
      const changed =
        round === 0 ? drawObjects(random, { namespaces: 3, pods: 8, policies: 5 }) : drawChange(random, objects);
      const next = round % 2 === 0 ? extend(random, changed) : changed;
      cluster.change(changesBetween(objects, next));
      place(cluster, next, 0);
      objects = next;
      const { rules } = new Compiler().compile(clusterOnHost(objects, 0));
      expect(changesFrom(rules, compiler.compile(cluster).rules), `round ${round}`).toEqual([]);
    }
  },
);

test("ports that a Pass rule leaves to a NetworkPolicy are not accepted by a later rule of its tier", () => {
  const pod = (name: string, address: string) => {
    return { namespace: "n", name, uid: name, labels: {}, addresses: [address], ports: [] };
  };
  const from = [{ namespaces: {} }];
  const ingress = [
    { action: "Pass", from, protocols: [{ tcp: { destinationPort: { number: 80 } } }] },
    { action: "Accept", from },
  ] as const;
  const spec = { tier: "Admin", priority: 1, subject: { namespaces: {} }, ingress } as const;
  const objects: PolicyObjects = {
    namespaces: [{ name: "n", labels: {} }],
    pods: [pod("client", "10.32.0.1"), pod("server", "10.32.0.2")],
    policies: [{ metadata: { namespace: "n", name: "nothing" }, spec: { podSelector: {} } }],
    clusterPolicies: [{ metadata: { name: "delegate" }, spec }],
  };
  const hosts = [0, 1].map((host) => rulesOf(clusterOnHost(objects, host)));
  const passes = (port: number) =>
    hosts.every((rules) => lets(rules, { from: "10.32.0.1", to: "10.32.0.2", protocol: "TCP", port }));
  expect([79, 80, 81].map(passes)).toEqual([true, false, true]);
});

test("an address that two pods have, as while one of them ends, is the last one's; then the other's again", () => {
  const pod = (name: string, app: string, ...addresses: string[]) => {
    return { namespace: "n", name, uid: name, labels: { app }, addresses, ports: [] };
  };
  const from = [{ podSelector: { matchLabels: { app: "friend" } } }];
  const cluster = new Objects("kubernetes", () => []);
  const change = (...pods: PolicyObjects["pods"]) =>
    cluster.change({
      set: { namespaces: [], pods, policies: [] },
      removed: { namespaces: [], pods: [], policies: [] },
    });
  cluster.replace({
    namespaces: [{ name: "n", labels: {} }],
    pods: [pod("here", "server"), pod("friend", "friend", "10.32.0.2", "fd00::2")],
    policies: [{ metadata: { namespace: "n", name: "friends" }, spec: { podSelector: {}, ingress: [{ from }] } }],
  });
  cluster.place(new Map([[recordTag("here"), ["10.32.0.1"]]]));
  const compiler = new Compiler();
  const isLet = () =>
    lets(rulesOf(cluster, compiler), { from: "10.32.0.2", to: "10.32.0.1", protocol: "TCP", port: 80 });
  const seen = [isLet()];
  change(pod("other", "stranger", "10.32.0.2"));
  seen.push(isLet());
  change(pod("second", "friend", "10.32.0.2"));
  seen.push(isLet());
  change(pod("second", "friend"), pod("other", "stranger"));
  seen.push(isLet());
  expect(seen).toEqual([true, false, true, true]);
});

test.each(["kubernetes", "mesh"] as const)(
  "in %s, an address that others can use is a subject and never a peer",
  (source) => {
    const pod = (name: string, ...addresses: string[]) => {
      return { namespace: "n", name, uid: name, labels: { app: name }, addresses, ports: [] };
    };
    const ofApp = (app: string) => ({ podSelector: { matchLabels: { app } } });
    const cluster = new Objects(source, () => []);
    cluster.replace({
      namespaces: [{ name: "n", labels: {} }],
      pods: [pod("web", "10.32.0.1", "fd00::1"), pod("db", "10.32.0.2", "fd00::2")],
      policies: [
        { metadata: { namespace: "n", name: "db" }, spec: { ...ofApp("db"), ingress: [{ from: [ofApp("web")] }] } },
      ],
    });
    const here = (name: string, last: number) =>
      [
        source === "mesh" ? name : recordTag(name),
        [`10.32.0.${last}`, `fd00::${last}`, `fe80::${last}`, `192.0.2.${last}`],
      ] as const;
    cluster.place(new Map([here("web", 1), here("db", 2)]));
    const rules = rulesOf(cluster, new Compiler());
    const cases = [
      ["10.32.0.1", "192.0.2.2", true],
      ["10.32.0.9", "192.0.2.2", false],
      ["fd00::1", "fe80::2", true],
      ["fd00::9", "fe80::2", false],
      ["fe80::1", "fd00::2", false],
      ["fe80::2", "fe80::2", false],
      // Kubernetes reports a pod's addresses, whichever plugin gave them.
      ["192.0.2.1", "10.32.0.2", source === "kubernetes"],
    ] as const;
    const service = { protocol: "TCP", port: 80 } as const;
    const explained = (from: string, to: string) =>
      verdictOn(relationOf(cluster, endsMeant(cluster, from, to, source), []), service).isAllowed;
    expect(cases.map(([from, to]) => [from, to, lets(rules, { from, to, ...service })])).toEqual(cases);
    expect(cases.map(([from, to]) => [from, to, explained(from, to)])).toEqual(cases);
  },
);

test("replicas on both sides of a block are judged anew when rules change, though they are in no block", () => {
  const pod = (name: string, labels: Readonly<Record<string, string>>, address: string) => {
    return { namespace: "n", name, uid: name, labels, addresses: [address], ports: [] };
  };
  const policy = (
    name: string,
    matchLabels: Readonly<Record<string, string>>,
    ...ingress: NonNullable<PolicySpec["ingress"]>
  ) => {
    return { metadata: { namespace: "n", name }, spec: { podSelector: { matchLabels }, ingress } };
  };
  const cluster = new Objects("kubernetes", () => []);
  const replicas = [pod("x1", { app: "x" }, "10.32.1.1"), pod("x2", { app: "x" }, "10.32.1.9")];
  cluster.replace({
    namespaces: [{ name: "n", labels: {} }],
    pods: [...replicas, pod("open", { s: "", open: "" }, "10.32.0.1"), pod("ends", { s: "" }, "10.32.0.2")],
    policies: [
      policy("a-for-all", { open: "" }, {}),
      policy("b-from-x", { s: "" }, { from: [{ podSelector: { matchLabels: { app: "x" } } }] }),
      policy("c-block", { s: "" }, { from: [{ ipBlock: { cidr: "10.32.1.5/32" } }] }),
    ],
  });
  const here = (...names: readonly string[]) =>
    cluster.place(new Map(names.map((name, at) => [recordTag(name), [`10.32.0.${at + 1}`]])));
  here("open", "ends");
  const compiler = new Compiler();
  compiler.compile(cluster);
  const none = { namespaces: [], pods: [], policies: [] };
  cluster.change({ set: none, removed: { ...none, pods: ["n/ends"] } });
  here("open");
  const { rules } = new Compiler().compile(cluster);
  expect(changesFrom(rules, compiler.compile(cluster).rules)).toEqual([]);
});

test("pods with too many rules are told, from the first rule beyond the bound and until there are fewer", () => {
  const policy = (name: string, rules: number) => {
    const ingress = Array.from({ length: rules }, () => ({ from: [{ podSelector: {} }] }));
    return { metadata: { namespace: "n", name }, spec: { podSelector: {}, ingress } };
  };
  const cluster = new Objects("kubernetes", () => []);
  cluster.replace({
    namespaces: [{ name: "n", labels: {} }],
    pods: [{ namespace: "n", name: "p", uid: "p", labels: {}, addresses: ["10.32.0.1"], ports: [] }],
    policies: [policy("full", 400)],
  });
  cluster.place(new Map([[recordTag("p"), ["10.32.0.1"]]]));
  const compiler = new Compiler();
  const none = { namespaces: [], pods: [], policies: [] };
  const cut = [0, 1, 0].map((rules) => {
    cluster.change({ set: { ...none, policies: [policy("more", rules)] }, removed: none });
    return compiler.compile(cluster).cut;
  });
  expect(cut).toEqual([[], ["n/p"], []]);
});

test("pods that all may call are in one class, whatever other rules say about labels", () => {
  const pods = Array.from({ length: 64 }, (_, at) => {
    const labels = Object.fromEntries([0, 1, 2, 3, 4, 5].flatMap((bit) => ((at >> bit) & 1 ? [[`l${bit}`, ""]] : [])));
    return { namespace: "n", name: `p${at}`, uid: `p${at}`, labels, addresses: [`10.32.1.${at}`], ports: [] };
  });
  const from = (bit: number) => [
    { namespaceSelector: {} },
    { podSelector: { matchExpressions: [{ key: `l${bit}`, operator: "Exists" as const }] } },
  ];
  const cluster = new Objects("kubernetes", () => []);
  cluster.replace({
    namespaces: [{ name: "n", labels: {} }],
    pods: [{ namespace: "n", name: "here", uid: "here", labels: {}, addresses: [], ports: [] }, ...pods],
    policies: [0, 1, 2, 3, 4, 5].map((bit) => ({
      metadata: { namespace: "n", name: `of-${bit}` },
      spec: { podSelector: {}, ingress: [{ from: from(bit) }] },
    })),
  });
  cluster.place(new Map([[recordTag("here"), ["10.32.0.1"]]]));
  const { tables } = rulesOf(cluster);
  expect([...tables.keys()].filter((name) => /^ingress_[0-9a-f]{24}_4$/.test(name))).toHaveLength(1);
});

test("a rule's thousand blocks are one class of peers: they cost what their list is long", () => {
  const except = (at: number) => ({ cidr: "0.0.0.0/0", except: [`192.0.${at >> 8}.${at & 255}/32`] });
  const from = Array.from({ length: 1_000 }, (_, at) => [
    { ipBlock: except(at) },
    { ipBlock: { cidr: `10.0.${at >> 8}.${at & 255}/32` } },
  ]).flat();
  const objects = {
    namespaces: [{ name: "n", labels: {} }],
    pods: [{ namespace: "n", name: "p", uid: "p", labels: {}, addresses: ["10.32.0.1"], ports: [] }],
    policies: [{ metadata: { namespace: "n", name: "long" }, spec: { podSelector: {}, ingress: [{ from }] } }],
  };
  const { chains, tables } = rulesOf(clusterOnHost(objects, 0));
  expect(chains.size).toBeLessThan(20);
  const elements = [...tables.values()].flatMap((table) => table.elements.flatMap((part) => [...part]));
  expect(elements.length).toBeLessThan(20);
});
