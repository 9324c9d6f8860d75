/**
 * The compiler groups pods and keeps results by keys. A key that lacks a part gives one pod the verdicts of another. So each case
 * has a twin that differs in one field: beside it in the same cluster, and before it in the same compiler.
 */
import { expect, test } from "vitest";
import type {
  ClusterPeerObject,
  Labels,
  NamedPort,
  PeerObject,
  PodObject,
  PolicyObject,
  PolicyObjects,
} from "../../api/policy-types.ts";
import type { Ip } from "../../base/ip.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { contestedBy, policiesOn, subjectsOf } from "../../features/policy/compiler/subjects.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import type { Pod } from "../../features/policy/objects/pod.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import { lets } from "./interpret.ts";

const http: NamedPort = { name: "http", protocol: "TCP", port: 80 };
const sales = { team: "sales" } as Labels;
const isWeb = { matchLabels: { app: "web" } };

/** A subject on this host, a peer on another one, and a policy that lets them talk on the receiver's port `http`. */
const allowed = {
  subjectNamespace: "shop",
  subjectLabels: { app: "db" } as Labels,
  peerNamespace: "shop",
  peerLabels: { app: "web" } as Labels,
  isOfOtherDomain: false,
  receiversPort: http,
  namespaceLabels: sales,
  rulesPeers: [{ podSelector: isWeb, namespaceSelector: { matchLabels: sales } }] as PeerObject[],
  rulesPort: "http" as string | number,
  rulesSubject: "db",
  /** The port of a second rule, for other peers. */
  secondPort: 81 as string | number,
};
type Facts = typeof allowed;
type Direction = "ingress" | "egress";

/** The pair's addresses end with its number. */
function podsOf(facts: Facts, direction: Direction, number: number): readonly [subject: PodObject, peer: PodObject] {
  const podOf = (name: string, namespace: string, labels: Labels, net: number, isReceiver: boolean) => ({
    uid: `${name}${number}`,
    name: `${name}${number}`,
    namespace,
    labels,
    addresses: [`10.${net}.0.${number}`, `fd00::${net}:${number}`],
    ports: isReceiver ? [facts.receiversPort, { ...http, name: "other", port: 9 }] : [],
  });
  return [
    podOf("subject", facts.subjectNamespace, facts.subjectLabels, 32, direction === "ingress"),
    podOf("peer", facts.peerNamespace, facts.peerLabels, 36, direction === "egress"),
  ];
}

function policiesOf(
  { rulesPeers, rulesPort, rulesSubject, secondPort }: Facts,
  direction: Direction,
): readonly PolicyObject[] {
  const policyTypes = ["Ingress", "Egress"] as const;
  const ports = [{ port: rulesPort }];
  const rule = direction === "ingress" ? { from: rulesPeers, ports } : { to: rulesPeers, ports };
  // A second rule, so that peers and ports that the first one lacks have a class too.
  const other = {
    [direction === "ingress" ? "from" : "to"]: [{ podSelector: { matchLabels: { app: "cache" } } }],
    ports: [{ port: secondPort }],
  };
  return [
    ...["shop", "bank"].map((namespace) => ({ metadata: { namespace, name: "isolate" }, spec: { policyTypes } })),
    {
      metadata: { namespace: "shop", name: "allow" },
      spec: { podSelector: { matchLabels: { app: rulesSubject } }, policyTypes, [direction]: [rule, other] },
    },
  ];
}

/** Sets the cluster to these pairs of pods, with the policies and namespaces of the last one. It keeps unchanged objects. */
function host(direction: Direction) {
  const [objects, compiler] = [new Objects("kubernetes", () => []), new Compiler()];
  let policiesBefore = "";
  return (...pairs: readonly Facts[]) => {
    const last = pairs.at(-1) as Facts;
    const pods = pairs.map((facts, at) => podsOf(facts, direction, at + 1));
    const policies = policiesOf(last, direction);
    const namespaces = [
      { name: "shop", labels: last.namespaceLabels },
      { name: "bank", labels: {} },
    ];
    const own = pods.flatMap(([subject, peer], at) => (pairs[at]?.isOfOtherDomain ? [subject] : [subject, peer]));
    const foreign = pods.filter((_, at) => pairs[at]?.isOfOtherDomain).map(([, peer]) => peer);
    objects.change({
      set: { namespaces, pods: own, policies: JSON.stringify(policies) === policiesBefore ? [] : policies },
      removed: { namespaces: [], policies: [], pods: foreign.map(({ namespace, name }) => `${namespace}/${name}`) },
    });
    policiesBefore = JSON.stringify(policies);
    for (const peer of foreign) objects.setOther(peer.uid, { ...peer, namespaceLabels: sales });
    objects.place(new Map(pods.map(([{ uid, addresses }]) => [recordTag(uid), addresses])));
    const rules = wholeOf(compiler.compile(objects).rules.values());
    return pods.map((pair) => {
      const [ipv4, ipv6] = [0, 1].map((family) => {
        const [from = "", to = ""] = (direction === "egress" ? pair : pair.toReversed()).map(
          ({ addresses }) => addresses[family],
        );
        return lets(rules, { from, to, protocol: "TCP", port: 80 });
      });
      expect(ipv6).toBe(ipv4);
      return ipv4;
    });
  };
}

const ofOwner = {
  ...allowed,
  isOfOtherDomain: true,
  peerLabels: { "weave.cluster": "red" },
  rulesPeers: [{ podSelector: { matchLabels: { "weave.cluster": "red" } } }],
};

testVariants("a rule that names a cluster admits its pod", (facts: Facts) => host("ingress")(facts)[0], ofOwner, true, [
  ["peerLabels", { "weave.cluster": "blue" }, false],
  ["peerNamespace", "bank", false],
]);

testVariants(
  "a rule for all namespaces admits a pod of a known one",
  (facts: Facts) => host("ingress")(facts)[0],
  { ...allowed, rulesPeers: [{ namespaceSelector: {} }] },
  true,
  [["peerNamespace", "unknown", false]],
);

testVariants(
  "an egress rule for all peers admits the receiver's named port, after a rule for another name",
  (facts: Facts) => {
    const compile = host("egress");
    compile({ ...facts, rulesPort: "other" });
    return compile(facts)[0];
  },
  { ...allowed, rulesPeers: [] },
  true,
  [["receiversPort", { ...http, name: "admin" }, false]],
);

testVariants(
  "of two receivers with the same port under two names, a rule admits the one with its name",
  ({ name }: { name: string }) => {
    const anyPeer = { ...allowed, rulesPeers: [], secondPort: "admin" };
    return host("egress")(anyPeer, { ...anyPeer, receiversPort: { ...http, name } });
  },
  { name: "admin" },
  [true, false],
  [["name", "http", [true, true]]],
);

const ofPods = [
  ["subjectNamespace", "bank", false],
  ["subjectLabels", { app: "cache" }, false],
  ["peerLabels", { app: "db" }, false],
  ["peerLabels", { app: "cache" }, false],
  ["isOfOtherDomain", true, false],
  ["receiversPort", { ...http, name: "admin" }, false],
  ["receiversPort", { ...http, protocol: "UDP" }, false],
  ["receiversPort", { ...http, port: 8080 }, false],
] as const;

for (const direction of ["ingress", "egress"] as const) {
  testVariants(
    `${direction}: a connection passes, whatever a similar one beside it does`,
    (facts: Facts) => {
      const [twin, verdict] = host(direction)(allowed, facts);
      expect(twin).toBe(true);
      expect(host(direction)(facts, allowed)).toEqual([verdict, true]);
      return verdict;
    },
    allowed,
    true,
    [...ofPods, ["peerNamespace", "bank", false]],
  );

  testVariants(
    `${direction}: a connection passes, whatever was compiled before`,
    (facts: Facts) => {
      const compile = host(direction);
      expect(compile(allowed)).toEqual([true]);
      const [verdict] = compile(facts);
      if (!facts.isOfOtherDomain) expect(compile(allowed)).toEqual([true]);
      return verdict;
    },
    allowed,
    true,
    [
      ...ofPods.filter(([field]) => field !== "subjectNamespace"),
      ["namespaceLabels", {}, false],
      ["rulesSubject", "cache", false],
      ["rulesPort", "other", false],
      ["rulesPort", 80, true],
      ["rulesPort", 81, false],
      ["rulesPeers", [{ podSelector: isWeb }], true],
      ["rulesPeers", [{ podSelector: { matchLabels: { app: "db" } } }], false],
      ["rulesPeers", [{ ipBlock: { cidr: "10.37.0.0/16" } }], false],
    ],
  );
}

test.each([
  ["db", 0],
  ["cache", 1],
])("an address that the subjects db and %s share is contested %i times", (app, count) => {
  const objects = new Objects("mesh", () => []);
  const pods = [allowed, { ...allowed, subjectLabels: { app } }].map((facts, at) => podsOf(facts, "ingress", at)[0]);
  objects.replace({ namespaces: [], pods, policies: policiesOf(allowed, "ingress") });
  objects.place(new Map(pods.map(({ uid }) => [uid, ["10.32.9.9"]])));
  expect(contestedBy(subjectsOf(objects).ingress)).toHaveLength(count);
});

testVariants(
  "a policy applies to a pod that it selects, in its direction",
  ({
    direction,
    tier,
    isIsolated,
    otherDomain,
  }: {
    direction: Direction;
    tier: "Admin" | "Baseline";
    isIsolated: boolean;
    otherDomain: Pod["otherDomain"];
  }) => {
    const objects = new Objects("kubernetes", () => []);
    const subject = {
      pods: {
        namespaceSelector: {},
        podSelector: { matchExpressions: [{ key: "weave.cluster", operator: "Exists" }] },
      },
    } as const;
    const ingress = [{ action: "Deny", from: [{ namespaces: {} }] }] as const;
    objects.setCluster("red");
    objects.replace({
      namespaces: [{ name: "shop", labels: {} }],
      pods: [podsOf(allowed, "ingress", 1)[0]],
      policies: isIsolated ? policiesOf(allowed, "ingress") : [],
      clusterPolicies: [{ metadata: { name: "guard" }, spec: { tier, priority: 1, subject, ingress } }],
    });
    const [pod] = objects.pods.values();
    return policiesOn(direction, { ...(pod as Pod), otherDomain }, objects).some(({ id }) => id === "guard");
  },
  { direction: "ingress", tier: "Baseline", isIsolated: false, otherDomain: undefined },
  true,
  [
    ["direction", "egress", false],
    ["isIsolated", true, false],
    ["tier", "Admin", true],
    ["otherDomain", { namespaceLabels: {} }, false],
  ],
);

/** Rules for `db` by their peers and ports. */
function ingressTo(rules: readonly (readonly [peers: readonly Labels[], port: number])[]): PolicyObject {
  const ingress = rules.map(([peers, port]) => ({
    from: peers.map((matchLabels) => ({ podSelector: { matchLabels } })),
    ports: [{ port }],
  }));
  return {
    metadata: { namespace: "shop", name: "allow" },
    spec: { podSelector: { matchLabels: { app: "db" } }, ingress },
  };
}

function mesh() {
  const [objects, compiler] = [new Objects("mesh", () => []), new Compiler()];
  const [subject, peer] = podsOf({ ...allowed, peerLabels: { app: "web", tier: "front" } }, "ingress", 1);
  objects.replace({ namespaces: [{ name: "shop", labels: {} }], pods: [subject, peer], policies: [] });
  const none = { namespaces: [], pods: [], policies: [] };
  const set = (changed: Partial<PolicyObjects>) => objects.change({ set: { ...none, ...changed }, removed: none });
  const passes = (to: string) =>
    lets(wholeOf(compiler.compile(objects).rules.values()), { from: "10.36.0.1", to, protocol: "TCP", port: 80 });
  return { objects, subject, set, passes };
}

test("a peer gets the rights of its second label when a new rule names only that label", () => {
  const { objects, subject, set, passes } = mesh();
  const [web, front] = [{ app: "web" }, { tier: "front" }];
  const before = [
    [[web, front], 81],
    [[web], 82],
  ] as const;
  objects.place(new Map([[subject.uid, ["10.32.0.1"]]]));
  set({ policies: [ingressTo(before)] });
  expect(passes("10.32.0.1")).toBe(false);
  set({ policies: [ingressTo([...before, [[front], 80]])] });
  expect(passes("10.32.0.1")).toBe(true);
});

test("a subject's rules follow it to a new address, and allow nothing there while a subject with other rules shares it", () => {
  const { objects, subject, set, passes } = mesh();
  const isolating = { metadata: { namespace: "shop", name: "isolate" }, spec: {} };
  set({ policies: [isolating, ingressTo([[[{ app: "web" }], 80]])], pods: [{ ...subject, uid: "twin", labels: {} }] });
  const passesWith =
    (...uids: readonly string[]) =>
    (address: string) => {
      objects.place(new Map(uids.map((uid) => [uid, [address]])));
      return passes(address);
    };
  expect(["10.32.0.1", "10.32.0.2"].map(passesWith(subject.uid))).toEqual([true, true]);
  expect(passesWith(subject.uid, "twin")("10.32.0.2")).toBe(false);
});

test("a group gives the addresses of one family to that family's rules", () => {
  const addresses = mesh().objects.podGroups.all.flatMap((group) => group.addresses("IPv4", new Set()));
  expect(addresses.map(({ text }) => text)).toEqual(["10.32.0.1", "10.36.0.1"]);
});

/** Two subjects that may reach only their own domain name and these networks. Returns the servers that each reaches. */
function serversReached(networks: readonly string[]) {
  const objects = new Objects("mesh", () => []);
  const apps = ["db", "cache"];
  const pods = apps.map((app, at) => podsOf({ ...allowed, subjectLabels: { app } }, "egress", at + 1)[0]);
  const accepting = apps.map((app) => {
    const subject = { pods: { namespaceSelector: {}, podSelector: { matchLabels: { app } } } };
    // The type is that of Kubernetes' policies, which have no domain names.
    const byName = { domainNames: [`${app}.example.com`] } as ClusterPeerObject;
    const to = [byName, ...networks.map((network) => ({ networks: [network] }))];
    const egress = [{ action: "Accept", to }] as const;
    return { metadata: { name: app }, spec: { tier: "Admin", priority: 1, subject, egress } } as const;
  });
  const egress = [{ action: "Deny", to: [{ networks: ["0.0.0.0/0"] }] }] as const;
  const spec = { tier: "Admin", priority: 2, subject: { namespaces: {} }, egress } as const;
  const clusterPolicies = [...accepting, { metadata: { name: "deny" }, spec }];
  objects.replace({ namespaces: [{ name: "shop", labels: {} }], pods, policies: [], clusterPolicies });
  objects.place(new Map(pods.map(({ uid, addresses }) => [uid, addresses])));
  const servers = { db: "198.51.100.1", cache: "198.51.100.2", other: "192.0.2.1" };
  const resolved = Object.entries(servers).map(([name, address]) => ({
    name: `${name}.example.com`,
    address: address as Ip,
  }));
  const clients = ["10.32.0.1", "10.32.0.2"];
  objects.resolved = new Map(clients.map((client) => [client, resolved]));
  const rules = wholeOf(new Compiler().compile(objects).rules.values());
  return clients.map((from) =>
    Object.entries(servers).flatMap(([name, to]) => (lets(rules, { from, to, protocol: "TCP", port: 80 }) ? name : [])),
  );
}

test("subjects whose rules differ only in domain names each reach their own name", () => {
  expect(serversReached([])).toEqual([["db"], ["cache"]]);
});

test("a rule with a domain name and a network admits that network without DNS, and no other one", () => {
  expect(serversReached(["192.0.2.0/24"])).toEqual([
    ["db", "other"],
    ["cache", "other"],
  ]);
});
