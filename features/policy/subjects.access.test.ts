/** Tests which endpoints a selector matches, and which facts of the directory make an endpoint a subject or a peer. */
import { expect, test } from "vitest";
import type { LabelExpression, Labels, PodObject } from "../../api/policy-types.ts";
import { hiddenValue, isLabelValue } from "../../base/labels.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import type { DirectoryEntry } from "../containers/directory.ts";
import { a, b } from "../containers/testing/memory-mesh.ts";
import { buildPodObject, MeshObjects, type MeshObjectsDeps } from "./mesh-objects.ts";
import { parseBlock } from "./objects/ip.ts";
import { Objects } from "./objects/objects.ts";
import { withOwner } from "./objects/owner-labels.ts";
import type { Pod } from "./objects/pod.ts";
import { blockPeerOf, deniedPeerOf, podPeerOf, selectsPod } from "./objects/policy.ts";
import { selectorOf, selects } from "./objects/selector.ts";
import { restrictPeer } from "./objects/trusted-names.ts";
import { belongsTo, OtherDomains } from "./other-domains.ts";
import { policyDomainOf } from "./policy-domain.ts";

/** A rule's peer with one requirement, and a pod. */
const matching = {
  key: "app",
  operator: "In" as LabelExpression["operator"],
  values: ["web"],
  /** A namespace's name, or the labels of namespaces. */
  namespaces: "shop" as string | Labels,
  isDenied: false,
  labels: { app: "web", "weave.host": "home", "weave.cluster": "red" } as Labels,
  namespace: "shop",
  /** The labels that another policy domain gives its namespace. */
  foreign: undefined as Labels | undefined,
};
type Matching = typeof matching;

function peerOf({ key, operator, values, namespaces, isDenied }: Matching) {
  const peer = podPeerOf(
    typeof namespaces === "string" ? namespaces : selectorOf({ matchLabels: namespaces }),
    selectorOf({ matchExpressions: [{ key, operator, values }] }),
  );
  return isDenied ? (deniedPeerOf(peer) as typeof peer) : peer;
}

function matches(facts: Matching): boolean {
  const { labels, namespace, foreign } = facts;
  const pod = { labels, namespace, otherDomain: foreign && { namespaceLabels: foreign } } as Pod;
  return selectsPod(
    peerOf(facts),
    pod,
    new Map([
      ["shop", { team: "sales" }],
      ["bank", { team: "money" }],
    ]),
  );
}

testVariants("a peer matches a pod with its label in its namespace", matches, matching, true, [
  ["key", "role", false],
  ["values", ["db"], false],
  ["operator", "NotIn", false],
  ["operator", "Exists", true],
  ["operator", "DoesNotExist", false],
  ["namespace", "bank", false],
  ["foreign", {}, false],
]);
// Objects inherit a property of this name.
testVariants("a pod lacks a label", matches, { ...matching, key: "constructor" }, false, [
  ["operator", "NotIn", true],
  ["operator", "Exists", false],
  ["operator", "DoesNotExist", true],
]);
testVariants(
  "NotIn matches a pod with another value",
  matches,
  { ...matching, operator: "NotIn", values: ["db"] },
  true,
  [["namespace", "bank", false]],
);
testVariants(
  "a peer matches a pod by the labels of its namespace",
  matches,
  { ...matching, namespaces: { team: "sales" } },
  true,
  [
    ["namespace", "bank", false],
    ["namespace", "unknown", false],
    ["values", ["db"], false],
  ],
);
testVariants("a peer of all namespaces matches only known ones", matches, { ...matching, namespaces: {} }, true, [
  ["namespace", "unknown", false],
]);

const hidden = { ...matching, labels: { app: hiddenValue } as Labels };

testVariants("only a Deny rule matches a hidden value", matches, hidden, false, [
  ["operator", "NotIn", false],
  ["operator", "Exists", true],
  ["operator", "DoesNotExist", false],
  ["isDenied", true, true],
]);
testVariants("a Deny rule matches a hidden value", matches, { ...hidden, isDenied: true }, true, [
  ["operator", "NotIn", true],
  ["operator", "DoesNotExist", false],
  ["labels", { app: "db" }, false],
]);

test("no label that a user can set passes for a hidden value", () => {
  expect(matches({ ...matching, operator: "NotIn", labels: { app: "weave.hidden" } })).toBe(true);
  expect(isLabelValue(hiddenValue)).toBe(false);
});

test("a Deny rule with an owner label has a peer of its own only if it tests another label too", () => {
  for (const key of ["weave.host", "weave.cluster"]) {
    const ofOwner = podPeerOf("shop", selectorOf({ matchLabels: { [key]: "home" } }));
    expect(deniedPeerOf(ofOwner)).toBe(ofOwner);
    const ofApp = podPeerOf("shop", selectorOf({ matchLabels: { [key]: "home", app: "web" } }));
    const denied = deniedPeerOf(ofApp);
    expect(denied).toMatchObject({ otherDomains: "selected", pods: { matchesHidden: true } });
    expect(denied.text).not.toBe(ofApp.text);
    expect(deniedPeerOf(denied)).toBe(denied);
  }
});

const ofOtherDomain = { ...matching, key: "weave.cluster", values: ["red"], foreign: { team: "sales" } };

testVariants("a peer that names the owner matches a pod of another policy domain", matches, ofOtherDomain, true, [
  ["values", ["blue"], false],
  ["namespace", "bank", false],
  ["namespaces", { team: "sales" }, true],
  ["namespaces", { team: "money" }, false],
]);
testVariants(
  "only In and Exists of an owner's label name the owner",
  matches,
  { ...ofOtherDomain, operator: "Exists", values: [] },
  true,
  [
    ["key", "weave.host", true],
    ["key", "app", false],
    ["operator", "NotIn", false],
  ],
);
testVariants(
  "another policy domain cannot escape a Deny rule by its labels",
  matches,
  { ...matching, isDenied: true, values: ["db"], foreign: {} },
  true,
  [
    ["isDenied", false, false],
    ["foreign", undefined, false],
    ["key", "weave.cluster", false],
  ],
);

/** The compiler takes peers with the same text for the same peer. */
const hasTextOf = (base: Matching) => (facts: Matching) => peerOf(facts).text === peerOf(base).text;

for (const base of [matching, { ...matching, namespaces: { team: "sales" } }, { ...matching, isDenied: true }])
  testVariants(`a peer's text names all its parts (${peerOf(base).text})`, hasTextOf(base), base, true, [
    ["key", "role", false],
    ["operator", "NotIn", false],
    ["values", ["web", "db"], false],
    ["namespaces", "bank", false],
    ["namespaces", { team: "money" }, false],
    ["isDenied", !base.isDenied, false],
  ]);

const block = { family: "IPv4" as "IPv4" | "IPv6", first: 16n, last: 31n, except: [] as string[] };
const blockText = ({ except, ...range }: typeof block) =>
  blockPeerOf(
    range,
    except.flatMap((text) => parseBlock(text) ?? []),
  ).text;

testVariants(
  "a block's text names all its parts",
  (facts: typeof block) => blockText(facts) === blockText(block),
  block,
  true,
  [
    ["family", "IPv6", false],
    ["first", 0n, false],
    ["last", 63n, false],
    ["except", ["0.0.0.16/30"], false],
  ],
);

test("a Deny rule leaves a block as it is", () => {
  const peer = blockPeerOf(block);
  expect(deniedPeerOf(peer)).toBe(peer);
});

testVariants(
  "the reader sets the owner's labels, whatever their author claims",
  (owner: { cluster: string | undefined; hostName: string }) => withOwner(matching.labels, owner),
  { cluster: undefined, hostName: "office" },
  { app: "web", "weave.host": "office" },
  [
    ["cluster", "blue", { app: "web", "weave.cluster": "blue" }],
    ["hostName", "", { app: "web" }],
  ],
);

const labelled = { namespace: "shop", labels: { app: "web" } };
const asPod = { ...labelled, namespaceLabels: {}, ports: [] };
const entry = {
  kind: "container" as DirectoryEntry["kind"],
  cluster: undefined as string | undefined,
  labelled: labelled as DirectoryEntry["labelled"],
  asPod: undefined as DirectoryEntry["asPod"],
  isWithheld: false,
  outside: [] as string[],
  /** The cluster of the host that reads the entry. */
  reader: undefined as string | undefined,
};

function entryOf(facts: typeof entry): DirectoryEntry {
  const owner = { host: b, hostId: "b", hostName: "office" };
  return { ...owner, id: "id", name: "web", network: 0, names: [], addresses: ["10.40.0.1"], ...facts };
}

/** Reads entries as the feature does: containers of its own policy domain, and endpoints of others. */
function readers(cluster: string | undefined, entries: DirectoryEntry[]) {
  const objects = new Objects(cluster === undefined ? "mesh" : "kubernetes", () => []);
  objects.setCluster(cluster);
  const directory = {
    all: () => entries,
    of: (host: string) => entries.filter((one) => one.host === host),
    at: (address: string) => entries.find(({ addresses }) => addresses.includes(address)),
  };
  const ipam = () => ({ ipv6Prefix: Uint8Array.of(0xfd, ...new Uint8Array(11)) });
  const mesh = new MeshObjects(objects, { directory, ipam, values: { all: () => [] } } as unknown as MeshObjectsDeps);
  const others = new OtherDomains(objects, directory, objects);
  if (cluster === undefined) mesh.readAll();
  others.readAll();
  const pods = () =>
    Array.from(objects.pods.values(), ({ id, otherDomain, peerAddresses }) =>
      [otherDomain ? "other" : [], id, peerAddresses.map(({ text }) => text)].flat().join(" "),
    );
  return { mesh, others, pods };
}

const pods = (facts: typeof entry) => readers(facts.reader, [entryOf(facts)]).pods();

testVariants(
  "a labelled container is a pod with the addresses that its host owns",
  pods,
  entry,
  ["shop/web 10.40.0.1"],
  [
    ["outside", ["192.0.2.1"], ["shop/web 10.40.0.1"]],
    ["labelled", undefined, ["default/web 10.40.0.1"]],
    ["isWithheld", true, ["shop/web 10.40.0.1"]],
    ["kind", "host", ["/ 10.40.0.1 fd00::a28:1"]],
    ["cluster", "red", []],
    ["reader", "red", ["other shop/web@office 10.40.0.1"]],
  ],
);
testVariants(
  "a container whose labels are not known yet has no namespace",
  pods,
  { ...entry, labelled: undefined, isWithheld: true },
  ["/ 10.40.0.1"],
  [["reader", "red", []]],
);

const ofNode = { ...entry, cluster: "red", labelled: undefined, asPod };

testVariants(
  "a node's pod is an endpoint of another policy domain",
  pods,
  ofNode,
  ["other shop/web@red 10.40.0.1"],
  [
    ["reader", "blue", ["other shop/web@red 10.40.0.1"]],
    ["reader", "red", []],
    ["kind", "name", []],
    ["asPod", undefined, []],
  ],
);

test.each([entry, ofNode])(
  "containers that share only an id, or only a host, stay apart and leave alone (%#)",
  (facts) => {
    const first = entryOf(facts);
    const entries = [
      first,
      { ...first, host: a, addresses: ["10.32.0.1"] },
      { ...first, id: "db", addresses: ["10.40.0.2"] },
    ];
    const host = readers(undefined, entries);
    const addresses = () =>
      host
        .pods()
        .map((text) => text.split(" ").at(-1) ?? "")
        .toSorted();
    expect(addresses()).toEqual(["10.32.0.1", "10.40.0.1", "10.40.0.2"]);
    const change = { host: b, added: [], removed: entries.splice(0, 1) };
    host.mesh.readContainers(change);
    expect([host.others.read(change), host.others.hasMet]).toEqual([facts === ofNode, facts === ofNode]);
    expect(addresses()).toEqual(["10.32.0.1", "10.40.0.2"]);
  },
);

test("a host that has become a node has no container left in the mesh's policy domain, nor a pod after it has stopped being one", () => {
  const [container, pod] = [entryOf(entry), { ...entryOf(ofNode), addresses: ["10.40.0.2"] }];
  const entries = [container];
  const host = readers(undefined, entries);
  const replaceBy = (next: DirectoryEntry) => {
    const change = { host: b, added: [next], removed: entries.splice(0, 1, next) };
    host.mesh.readContainers(change);
    host.others.read(change);
    return host.pods();
  };
  expect(replaceBy(pod)).toEqual(["other shop/web@red 10.40.0.2"]);
  expect(replaceBy(container)).toEqual(["shop/web 10.40.0.1"]);
});

test("a pod is shown without its namespace twice, and by its id if it has no name", () => {
  const names = ["shop/web", undefined].map((name) => buildPodObject([{ ...entryOf(ofNode), name }])?.name);
  expect(names).toEqual(["web", "id"]);
  expect(buildPodObject([{ ...entryOf(ofNode), name: "bank/web" }])?.name).toBe("bank/web");
});

test("a container has the Docker networks that any of its interfaces reports", () => {
  const ownNetworks = [{ name: "back", hasEgress: false }];
  expect(buildPodObject([entryOf(entry), { ...entryOf(entry), ownNetworks }])?.ownNetworks).toEqual(ownNetworks);
});

test("an address that a node takes over from a host does not stay in the mesh's policy domain", () => {
  const ofHost = entryOf({ ...entry, kind: "host" });
  const entries = [ofHost];
  const host = readers(undefined, entries);
  entries[0] = { ...ofHost, cluster: "red" };
  host.mesh.readContainers({ host: b, added: entries, removed: [ofHost] });
  expect(host.pods()).toEqual([]);
});

test("a pod of another host is not a subject here", () => {
  const objects = new Objects("kubernetes", () => []);
  objects.replace({ namespaces: [], pods: [podObject], policies: [] });
  expect(objects.here.size).toBe(0);
});

const local = { source: "kubernetes" as "kubernetes" | "mesh", address: "10.32.0.2" };
const podObject: PodObject = {
  uid: "uid",
  namespace: "shop",
  name: "web",
  labels: { "weave.host": "home" },
  addresses: ["10.32.0.1"],
  ports: [],
};

testVariants(
  "a pod of this host is known by its interface's address, and by the cluster's signed name",
  ({ source, address }: typeof local) => {
    const objects = new Objects(source, () => []);
    objects.setCluster("red");
    objects.replace({ namespaces: [], pods: [podObject], policies: [] });
    objects.place(new Map([[source === "mesh" ? "uid" : recordTag("uid"), [address]]]));
    const [pod] = objects.here;
    return [pod?.peerAddresses.length, pod?.labels];
  },
  local,
  [1, { "weave.cluster": "red" }],
  [
    ["address", "fe80::1", [0, { "weave.cluster": "red" }]],
    ["source", "mesh", [0, podObject.labels]],
  ],
);

testVariants(
  "a pod's port stays closed until the labels of its namespace are known, if a ClusterNetworkPolicy may read them",
  ({ namespace, hasGuard }: { namespace: string; hasGuard: boolean }) => {
    const objects = new Objects("kubernetes", () => []);
    const guard = {
      metadata: { name: "guard" },
      spec: { tier: "Admin", priority: 1, subject: { namespaces: {} } },
    } as const;
    objects.replace({
      namespaces: [{ name: namespace, labels: {} }],
      pods: [podObject],
      policies: [],
      clusterPolicies: hasGuard ? [guard] : [],
    });
    return objects.has(recordTag("uid")) ? "opens" : "stays closed";
  },
  { namespace: "bank", hasGuard: true },
  "stays closed",
  [
    ["namespace", "shop", "opens"],
    ["hasGuard", false, "opens"],
  ],
);

test("the port of a pod without an object stays closed", () => {
  expect(new Objects("kubernetes", () => []).has(recordTag("uid"))).toBe(false);
});

testVariants(
  "only a pod follows the cluster's policies, and only where the router gets them",
  ({ isPod, hasAgent }: { isPod: boolean; hasAgent: boolean }) => policyDomainOf({ isPod }, hasAgent),
  { isPod: true, hasAgent: true },
  "kubernetes",
  [
    ["isPod", false, "mesh"],
    ["hasAgent", false, "mesh"],
  ],
);

testVariants(
  "a container does not belong to a cluster that has no signed name",
  (facts: { cluster: string | undefined; appliesToHost: boolean; isPod: boolean }) =>
    belongsTo(facts, { ...entryOf(entry), ...facts }),
  { cluster: undefined, appliesToHost: false, isPod: false },
  false,
  [
    ["isPod", true, true],
    ["appliesToHost", true, true],
    ["cluster", "red", true],
  ],
);

test.each([
  { kind: "container", isPod: undefined, hasMet: true },
  { kind: "container", isPod: true, hasMet: false },
  { kind: "host", isPod: undefined, hasMet: false },
] as const)("a cluster meets another policy domain in a container of its own nodes (%o)", ({ hasMet, ...facts }) => {
  const { others } = readers("red", []);
  const change = { host: b, added: [{ ...entryOf(ofNode), ...facts }], removed: [] };
  expect([others.read(change), others.hasMet, others.read(change)]).toEqual([hasMet, hasMet, false]);
});

test("a cluster meets another policy domain in a pod of another cluster", () => {
  const pod = { ...entryOf(ofNode), isPod: true };
  expect(["red", "blue"].map((cluster) => readers(cluster, [pod]).others.hasMet)).toEqual([false, true]);
});

testVariants(
  "a host name without approval gives no access, and still takes access away",
  (facts: { rule: string; approved: readonly string[] | undefined; host: string }) => {
    const [action, operator] = facts.rule.split(" ") as ["Accept" | "Deny" | "Pass", "In" | "NotIn"];
    const matchExpressions = [{ key: "weave.host", operator, values: ["home", "office"] }];
    const peer = podPeerOf("shop", selectorOf({ matchExpressions }));
    const restricted = restrictPeer(action, peer, facts.approved && new Set(facts.approved));
    return restricted.kind === "pods" && selects(restricted.pods, { "weave.host": facts.host });
  },
  { rule: "Accept In", approved: ["home"], host: "office" },
  false,
  [
    ["approved", ["office"], true],
    ["approved", undefined, true],
    ["host", "home", true],
    ["rule", "Pass In", false],
    ["rule", "Accept NotIn", false],
    ["rule", "Deny In", true],
    ["rule", "Deny NotIn", true],
  ],
);

test("an unapproved name still counts for other labels and operators", () => {
  const ignored = { key: "weave.host", operator: "NotIn", values: new Set(["office"]) } as const;
  const holds = (key: string, operator: "In" | "NotIn") =>
    selects(
      { ...selectorOf({ matchExpressions: [{ key, operator, values: ["office"] }] }), ignored },
      { [key]: "office" },
    );
  expect([holds("app", "NotIn"), holds("weave.host", "In")]).toEqual([false, true]);
});
