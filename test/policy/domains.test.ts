/** Two clusters and a plain host in one mesh, with the real feature, records and directories: who can pose, and what joining admits. */

import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import {
  anonymousClient,
  type ClusterPolicyObject,
  type LabelSelector,
  type Labels,
  type PolicyObject,
} from "../../api/policy-types.ts";
import { type Ipv4, parseCidr, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision, Variable } from "../../base/input.ts";
import { hostOwner } from "../../features/containers/owners.ts";
import { decisionsOf } from "../../features/containers/testing/memory-decisions.ts";
import { a, b, type MemoryHost, MemoryMesh, rowOf } from "../../features/containers/testing/memory-mesh.ts";
import { decide } from "../../features/decision/decide.ts";
import { ResolvedNames } from "../../features/dns/resolved-names.ts";
import { MemoryDnsPlatform } from "../../features/dns/testing/memory-platform.ts";
import { type RuleSet, wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { ConnectionCheck } from "../../features/policy/connection-check.ts";
import { policyContribution, policyIdentityOf } from "../../features/policy/decision.ts";
import type { PolicyDeps } from "../../features/policy/deps.ts";
import type { Evaluator } from "../../features/policy/evaluator.ts";
import { HostPolicy } from "../../features/policy/host-policy.ts";
import { type PolicyTable, policyTables } from "../../features/policy/listing.ts";
import { readObjects } from "../../features/policy/objects/read-objects.ts";
import { SelectedLabels } from "../../features/policy/selected-labels.ts";
import { memoryPolicyPlatform } from "../../features/policy/testing/memory-platform.ts";
import type { OfferedServices } from "../../features/policy/viewpoint.ts";
import { routesContribution } from "../../features/subnet-routes/decision.ts";
import type { AnnouncedRoutes } from "../../features/subnet-routes/route-denials.ts";
import { isShareableValue } from "../../gossip/shared-values.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import { quarantineMs } from "../../ipam-crdt/assigned-addresses.ts";
import { applicable } from "./applicable.ts";
import { lets } from "./interpret.ts";

const c = "c".repeat(64) as PeerKey;
/** Each policy domain has one host, and on it the endpoints `db` and `web`. */
const domains = {
  home: { key: a, db: "10.32.0.1", web: "10.32.0.2", owner: { "weave.host": "home" } },
  red: { key: b, db: "10.40.0.1", web: "10.40.0.2", owner: { "weave.cluster": "red" } },
  blue: { key: c, db: "10.44.0.1", web: "10.44.0.2", owner: { "weave.cluster": "blue" } },
};
type Domain = keyof typeof domains;
const names = Object.keys(domains) as Domain[];
const service = { protocol: "TCP", port: 80 } as const;
const range = parseCidr("10.32.0.0/12");
/** The ring gives each host the /16 of its endpoints. */
const addressUsers = {
  range,
  ipv6Prefix: Uint8Array.of(0xfd, ...new Uint8Array(11)),
  blocks: Object.values(domains).map(({ key, db }) => {
    const start = (parseIpv4(db) as Ipv4) - 1;
    return { start, end: start + 2 ** 16, hosts: [key] };
  }),
  floating: new Map(),
};
const nothing = async () => {};

interface Claims {
  readonly namespace: string;
  readonly labels: Labels;
  readonly namespaceLabels: Labels;
}
const honest: Claims = { namespace: "shop", labels: { app: "web" }, namespaceLabels: { team: "sales" } };

/** The state that outlives a router. `tables`: the kernel's rules. */
type Remains = Pick<MemoryHost, "files" | "stored"> & { readonly tables: Map<PolicyTable, RuleSet> };

async function hostOf(mesh: MemoryMesh, domain: Domain, earlier?: Remains) {
  const host = mesh.launch(domains[domain].key, earlier?.files, earlier?.stored);
  const tables = earlier?.tables ?? new Map<PolicyTable, RuleSet>();
  /** The kernel refuses changes of these tables. */
  const locked = new Set<PolicyTable>();
  const platform = memoryPolicyPlatform(async (table, rules) => {
    if (locked.has(table)) throw new Error("locked");
    tables.set(table, rules);
  });
  /** The addresses whose connections each check has scanned, and the judge of each check. */
  const scans: string[][] = [];
  const evaluators: Evaluator[] = [];
  platform.trackEstablished = () => ({
    adopt: nothing,
    async endForbidden(stale, _subjects, evaluate) {
      scans.push([...stale].filter((address) => address.startsWith("10.")));
      evaluators.push(evaluate);
    },
    close() {},
  });
  const services = vi.fn((): OfferedServices => ({ offers: [], client: undefined }));
  const time = { ms: 0 };
  const clock = { now: () => time.ms, after: () => () => {} };
  const deps = {
    ...host.context,
    directory: host.directory,
    record: host.record,
    ipam: () => ({ ...host.context.ipam(), range }),
    addressUsers: () => addressUsers,
    present: () => new Set(),
    clock,
    platform,
    responses: {
      resolvedNames: new ResolvedNames(new MemoryDnsPlatform().openJournals(), clock),
      namesRevision: new Revision(),
    },
    services,
    serviceRange: parseCidr("247.67.0.0/16"),
    levels: { closures: new Variable([]), refuseOutdated() {} },
    assertTakesPods() {},
    enforced() {},
    kernel: { watch: () => {}, set: nothing },
  } as unknown as PolicyDeps;
  const policy = new HostPolicy({ isExpected: domain !== "home", rest: () => {} }, deps);
  const selected = new SelectedLabels(deps, policy.policies);
  await policy.begin();
  await selected.begin();
  await host.record.begin();

  const noRoutes = { routes: [] } as unknown as AnnouncedRoutes;
  const contributions = [
    routesContribution(
      () => noRoutes,
      () => ({ networks: [], unused: [] }),
    ),
    policyContribution(() => policy.domains(), { domain: "weave.internal", replicasOf: () => [] }),
  ];
  const decisions = decisionsOf(host, contributions, policyIdentityOf);

  /** This host's decision on a connection between two ends as a user names them. */
  function decision(from: string, to: string) {
    const ends = policy.ends(from, to);
    const snapshot = decisions.local();
    const origin =
      ends.from.address === null
        ? { from: { kind: "host", host: domains[domain].key } as const }
        : decisions.originAt(snapshot, ends.from.address, ends.to.address);
    return decide(snapshot, { ...origin, to: ends.to.address, protocol: "tcp", port: service.port });
  }

  /** Runs `db`, and `web` with these claims, under these policies. */
  async function run(web: Claims, policies: readonly PolicyObject[] = [], guards: readonly ClusterPolicyObject[] = []) {
    const claims = { db: { ...honest, labels: { app: "db" } }, web };
    const byName = new Map([claims.db, web].map((one) => [one.namespace, one.namespaceLabels]));
    const namespaces = [...byName].map(([name, labels]) => ({ name, labels }));
    const pods = (["db", "web"] as const).map((name) => {
      const { namespace, labels } = claims[name];
      return { namespace, name, labels, uid: name, addresses: [domains[domain][name]], ports: [] };
    });
    for (const { name, namespace, labels, addresses } of pods) {
      const more =
        domain === "home"
          ? { labelled: { namespace, labels } }
          : { isPod: true, pod: recordTag(name), name: `${namespace}/${name}` };
      await host.put(rowOf(name, addresses[0]!, more));
    }
    if (domain !== "home") await policy.replace(readObjects({ namespaces, pods, policies, clusterPolicies: guards }));
    else {
      const manifests = [
        ...namespaces.map((metadata) => ({ apiVersion: "v1", kind: "Namespace", metadata })),
        ...policies.map((one) => ({ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", ...one })),
        ...guards.map((one) => ({
          apiVersion: "policy.networking.k8s.io/v1alpha2",
          kind: "ClusterNetworkPolicy",
          ...one,
        })),
      ];
      // The mesh refuses a selector that can match nothing, so only clusters get such policies.
      fc.pre(applicable(manifests).length === manifests.length);
      await policy.apply(manifests);
    }
    await host.record.publish("web");
  }

  const rulesLet = (from: string, to: string) =>
    [...tables.values()].every((rules) => lets(wholeOf(rules.values()), { from, to, ...service }));

  /** The directions in which this host's rules let `own` and the address connect. Its verdicts must agree. */
  async function open(peer: string, own = domains[domain].db): Promise<string> {
    await new Promise(setImmediate);
    const passes = (from: string, to: string) => {
      const isPassed = rulesLet(from, to);
      const isAllowed = decision(from, to).policies.every(({ allowed }) => allowed);
      expect(isAllowed, `the verdict on ${from} to ${to}`).toBe(isPassed);
      return isPassed;
    };
    return [passes(peer, own) ? "in" : [], passes(own, peer) ? "out" : []].flat().join();
  }
  return {
    ...host,
    time,
    selected,
    policy,
    services,
    decision,
    tables,
    locked,
    scans,
    evaluators,
    run,
    rulesLet,
    open,
  };
}

async function mixedMesh() {
  const mesh = new MemoryMesh();
  mesh.members.set(c, "cloud");
  mesh.clusters.set(b, "red").set(c, "blue");
  for (const address of ["10.44.0.1", "10.44.0.2"]) await mesh.move(address, c);
  return { mesh, home: await hostOf(mesh, "home"), red: await hostOf(mesh, "red"), blue: await hostOf(mesh, "blue") };
}

interface Peer {
  readonly podSelector: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
}
const db = { matchLabels: { app: "db" } };
const allowing = (peer: Peer): PolicyObject => ({
  metadata: { namespace: "shop", name: "db" },
  spec: { podSelector: db, ingress: [{ from: [peer] }], egress: [{ to: [peer] }] },
});
const guard = (...rules: readonly (readonly ["Accept" | "Deny" | "Pass", Peer])[]): ClusterPolicyObject => ({
  metadata: { name: "guard" },
  spec: {
    tier: "Admin",
    priority: 1,
    subject: { pods: { podSelector: db } },
    ingress: rules.map(([action, pods]) => ({ action, from: [{ pods }] })),
    egress: rules.map(([action, pods]) => ({ action, to: [{ pods }] })),
  },
});
const everybody: Peer = { podSelector: {} };

const ownerKeys = ["weave.host", "weave.cluster"];
const values = fc.constantFrom("web", "sales", "shop", ...names);
const labels = fc.dictionary(fc.constantFrom("app", "team", ...ownerKeys), values);
const claims = fc.record({ namespace: fc.constantFrom("shop", "lab"), labels, namespaceLabels: labels });
const expression = fc
  .tuple(
    fc.constantFrom("app", "team", "kubernetes.io/metadata.name", ...ownerKeys),
    fc.constantFrom("In", "NotIn", "Exists", "DoesNotExist"),
    values,
  )
  .map(([key, operator, value]) => ({ key, operator, values: operator.endsWith("In") ? [value] : [] }));
const selectorOf = (one: typeof expression) => fc.record({ matchExpressions: fc.array(one, { maxLength: 2 }) });
const withoutOwner = expression.filter(({ key, operator }) => !ownerKeys.includes(key) || operator.includes("Not"));
const plainPeer = fc.record(
  { podSelector: selectorOf(withoutOwner), namespaceSelector: selectorOf(expression) },
  { requiredKeys: ["podSelector"] },
);
const domain = fc.constantFrom(...names);

test("a selector that requires no owner admits no endpoint of another policy domain, and as a Deny misses none", async () => {
  const forms = {
    allow: (peer: Peer) => [[allowing(peer)], []] as const,
    accept: (peer: Peer) => [[], [guard(["Accept", peer], ["Deny", everybody])]] as const,
    pass: (peer: Peer) => [[], [guard(["Pass", peer], ["Deny", everybody])]] as const,
    deny: (peer: Peer) => [[], [guard(["Deny", peer])]] as const,
  };
  await fc.assert(
    fc.property(domain, plainPeer, claims, fc.constantFrom(...Object.values(forms)), async (own, peer, web, form) => {
      const hosts = await mixedMesh();
      const others = names.filter((name) => name !== own);
      const [policies, guards] = form(peer);
      await hosts[own].run(honest, policies, guards);
      for (const other of others) await hosts[other].run(web);
      for (const other of others) expect(await hosts[own].open(domains[other].web), other).toBe("");
    }),
  );
});

test("a selector that requires an owner matches only that owner's endpoints, whatever the others claim", async () => {
  await fc.assert(
    fc.property(domain, domain, labels, fc.constantFrom("allow", "accept", "deny"), async (own, named, more, form) => {
      const hosts = await mixedMesh();
      const { owner } = domains[named];
      const peer = {
        namespaceSelector: { matchLabels: { team: "sales" } },
        podSelector: { matchLabels: { app: "web", ...owner } },
      };
      const web = { ...honest, labels: { ...more, app: "web", ...owner } };
      const guards = {
        allow: [],
        accept: [guard(["Accept", peer], ["Deny", everybody])],
        deny: [guard(["Deny", peer])],
      };
      for (const name of names)
        if (name !== own) await hosts[name].run(web);
        else await hosts[name].run(web, form === "allow" ? [allowing(peer)] : [], guards[form]);
      for (const name of names)
        expect(await hosts[own].open(domains[name].web), name).toBe(
          (name === named) === (form === "deny") ? "" : "in,out",
        );
    }),
    { numRuns: 60 },
  );
});

const ofRed = { podSelector: { matchLabels: { app: "web", "weave.cluster": "red" } } };
const ofHome = { podSelector: { matchLabels: { app: "web", "weave.host": "home" } } };

test("a host gains nothing by writing the other kind of entry, or an owner, into its record", async () => {
  const { home, red, blue } = await mixedMesh();
  await blue.run(honest, [allowing(ofRed)]);
  const labelled = { namespace: "shop", labels: ofRed.podSelector.matchLabels };
  const forged = rowOf("forged", "10.32.0.9", { labelled, isPod: true });
  await home.put(forged);
  home.record.annotate(forged.hostInterface, { asPod: { ...honest, ...labelled, ports: [] } });
  expect(await blue.open("10.32.0.9")).toBe("");
  // Only an admin labels the namespaces of containers.
  await blue.run(honest, [allowing({ ...ofHome, namespaceSelector: { matchLabels: honest.namespaceLabels } })]);
  expect(await blue.open("10.32.0.9")).toBe("");
  await blue.run(honest, [allowing(ofRed)]);
  // A container on a node is not a pod.
  await red.put(rowOf("container", "10.40.0.9", { labelled: honest }));
  expect(await blue.open("10.40.0.9")).toBe("");
  await blue.run(honest, [allowing({ podSelector: { matchLabels: { "weave.host": "office" } } })]);
  expect(await blue.open("10.40.0.9")).toBe("");
  expect(home.directory.at("10.40.0.9")).toMatchObject({ cluster: "red", names: [], labelled: undefined });
});

test("a changed label of a pod or of its namespace reaches the other policy domains, and too many make it a stranger", async () => {
  const { home, red } = await mixedMesh();
  const namespaceSelector = { matchLabels: { team: "sales" } };
  await home.run(honest, [allowing({ ...ofRed, namespaceSelector })]);
  const many = Object.fromEntries(Array.from({ length: 500 }, (_, at) => [`label-${at}`, ""]));
  for (const [web, expected] of [
    [honest, "in,out"],
    [{ ...honest, labels: { app: "other" } }, ""],
    [honest, "in,out"],
    [{ ...honest, namespaceLabels: {} }, ""],
    [honest, "in,out"],
    [{ ...honest, labels: { ...honest.labels, ...many } }, ""],
  ] as const) {
    await red.run(web);
    expect(await home.open(domains.red.web)).toBe(expected);
  }
  expect(red.policy.warnings()).toEqual([expect.stringContaining("treat shop/web as an unknown address")]);
  await red.run(honest, [allowing({ ...ofHome, namespaceSelector })]);
  expect(await red.open(domains.home.web)).toBe("in,out");
  await home.policy.apply([{ apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } }]);
  expect(await red.open(domains.home.web)).toBe("");
});

test("a cluster publishes labels only when the mesh has another policy domain", async () => {
  const { home, red } = await mixedMesh();
  await red.run(honest);
  const { name, asPod } = home.directory.at(domains.red.web)!;
  expect([name, asPod]).toEqual(["shop/web", undefined]);
  await home.run(honest);
  await home.open(domains.red.web);
  expect(home.directory.at(domains.red.web)?.asPod).toMatchObject(honest);
});

test("a node warns of a container that is not a pod, also in a mesh without policies", async () => {
  const { home, red } = await mixedMesh();
  await red.run(honest);
  expect(red.policy.warnings()).toEqual([]);
  for (const host of [home, red])
    await host.put(rowOf("cache", `10.${host === red ? 40 : 32}.0.9`, { labelled: honest }));
  expect(red.policy.warnings()).toEqual([
    expect.stringMatching(/^cache is running on a node .* no DNS name, .* unknown address/),
  ]);
  expect(home.policy.warnings()).toEqual([]);
});

test("a node that cannot publish its pods' labels says so, and still enforces a new policy", async () => {
  const { mesh, home, red } = await mixedMesh();
  await home.run(honest);
  await red.run(honest);
  expect(await red.open(domains.home.web)).toBe("in,out");
  mesh.refusal = new Error("no space left on device");
  const set = { namespaces: [{ name: "shop", labels: {} }], pods: [], policies: [allowing(everybody)] };
  const removed = { namespaces: [], pods: [], policies: [] };
  await red.policy.change({ set, removed }, []);
  expect(await red.open(domains.home.web)).toBe("");
  expect(red.controllers.warnings()).toMatchObject([{ text: expect.stringContaining("no space") }]);
});

test("a node's record has room for 250 pods with the most labels", async () => {
  const { mesh, home, red } = await mixedMesh();
  await home.run(honest);
  const most = Object.fromEntries(Array.from({ length: 55 }, (_, at) => [`l${at}`, "v".repeat(63)]));
  const pods = Array.from({ length: 250 }, (_, at) => {
    return { namespace: "shop", name: `p${at}`, uid: `p${at}`, labels: most, addresses: [`10.40.1.${at}`], ports: [] };
  });
  for (const { name, addresses } of pods)
    red.table.put(rowOf(name, addresses[0]!, { isPod: true, pod: recordTag(name) }));
  await red.policy.replace(readObjects({ namespaces: [{ name: "shop", labels: {} }], pods, policies: [] }));
  await red.record.publish("p0");
  expect(home.directory.of(b).filter(({ asPod }) => asPod)).toHaveLength(250);
  const pages = [...mesh.values].filter(([name]) => name.startsWith(b));
  expect(pages.filter(([name, value]) => !isShareableValue(name, value))).toEqual([]);
  expect(pages.reduce((sum, [, value]) => sum + (value?.length ?? 0), 0)).toBeLessThan(1_100_000);
});

test("a container that got the address of a pod whose object lingers is not that pod", async () => {
  const { mesh, home, red } = await mixedMesh();
  await red.run(honest, [allowing({ podSelector: { matchLabels: { app: "web" } } })]);
  const stale = {
    namespace: "shop",
    name: "gone",
    uid: "gone",
    labels: honest.labels,
    addresses: ["10.40.0.9"],
    ports: [],
  };
  const none = { namespaces: [], pods: [], policies: [] };
  const report = (pod: typeof stale) => red.policy.change({ set: { ...none, pods: [pod] }, removed: none }, []);
  await report(stale);
  expect(await red.open("10.40.0.9")).toBe("in,out");
  await mesh.move("10.40.0.9", a);
  await home.put(rowOf("new", "10.40.0.9"));
  await report({ ...stale, uid: "later" });
  expect(await red.open("10.40.0.9")).toBe("");
});

test("hosts of another policy domain are strangers to a Deny, and a host that becomes a node changes policy domains", async () => {
  const { mesh, home, red } = await mixedMesh();
  const denying = [guard(["Deny", { podSelector: { matchLabels: { "weave.cluster": "blue" } } }])];
  for (const [host, address] of [
    [home, "10.32.0.7"],
    [red, "10.40.0.7"],
  ] as const) {
    await host.run(honest, [], denying);
    host.allocations.push({ owner: hostOwner, addresses: [rowOf("host", address).addresses[0]!] });
    await host.record.publish(hostOwner.container);
  }
  expect([await home.open("10.32.0.7"), await home.open("10.40.0.7"), await red.open("10.32.0.7")]).toEqual([
    "in,out",
    "",
    "",
  ]);
  expect(await home.open(domains.red.web)).toBe("in,out");
  mesh.clusters.set(b, "blue");
  mesh.membersChanged();
  expect([await home.open(domains.red.web), await red.open(domains.red.web)]).toEqual(["", ""]);
});

test("a verdict on a Service leaves the decision to its cluster, which judges the anonymous client as a stranger", async () => {
  const { mesh, home, red } = await mixedMesh();
  await home.run(honest);
  await red.run(honest, [], [guard(["Accept", ofHome], ["Deny", ofRed])]);
  const offers = [{ cluster: "red", network: parseCidr("10.96.0.0/12")! }];
  red.services.mockReturnValue({ offers, client: parseCidr("10.40.0.8/32") });
  home.services.mockReturnValue({ offers, client: undefined });
  expect(red.decision(mesh.members.get(b) ?? "", "10.96.0.5")).toMatchObject({
    verdict: "unknown",
    reason: "cluster_policies",
  });
  expect(red.decision(anonymousClient, "shop/db")).toMatchObject({ verdict: "denied", reason: "policy_ingress" });
  expect(() => home.decision(anonymousClient, "shop/db")).toThrow("no anonymous client");
});

test("each policy domain's policies protect only its own, and a verdict says which policy domain decides", async () => {
  const { home, red, blue } = await mixedMesh();
  const closed = { metadata: { namespace: "shop", name: "closed" }, spec: { podSelector: {} } };
  await blue.run(honest);
  await red.run(honest);
  await home.run(honest, [closed]);
  expect(await red.open(domains.blue.web)).toBe("in,out");
  expect(red.policy.ends("shop/web", "shop/db@home").to.name).toBe("shop/db@home");
  expect(red.decision("shop/web", "shop/db@home")).toMatchObject({
    verdict: "denied",
    host: { name: "home" },
    policies: [{ direction: "ingress", policies: ["shop/closed"] }],
  });
  expect(red.decision("shop/web@home", "shop/db").verdict).toBe("allowed");
  expect(home.decision("shop/web", "shop/db@red")).toMatchObject({
    verdict: "unknown",
    reason: "cluster_policies",
    sentence: expect.stringContaining("cluster red"),
    policies: [],
  });
  const manifest = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", ...closed };
  expect((await red.policy.apply([manifest])).applied).toMatchObject([{ selected: 2 }]);
  await expect(red.policy.apply([manifest, { ...manifest, spec: { ingress: [] } }])).rejects.toThrow(
    "is defined twice",
  );
  const ofPods = { ...manifest, spec: ofRed };
  await expect(home.policy.apply([ofPods])).rejects.toThrow("mesh policies do not apply to pods");
  expect(await red.open(domains.blue.web)).toBe("in,out");
  expect(await red.policy.status()).toMatchObject({
    policies: [],
    meshPolicies: [{ name: "closed" }],
    otherClusters: ["blue"],
  });
});

test("a container with more rules than the compiler keeps is a warning", async () => {
  const { policy, run } = await hostOf(new MemoryMesh(), "home");
  const withRules = (length: number) => {
    const ingress = Array.from({ length }, (_, at) => ({
      from: [{ podSelector: { matchLabels: { app: `a${at}` } } }],
      ports: [{ port: at + 1 }],
    }));
    return { metadata: { namespace: honest.namespace, name: "long" }, spec: { podSelector: {}, ingress } };
  };
  await run(honest, [withRules(1_000)]);
  expect(policy.warnings()).toEqual([expect.stringMatching(/\/db.* have too many rules/)]);
  await run(honest, [withRules(1)]);
  expect(policy.warnings()).toEqual([]);
});

const besidePods = "10.40.0.9";
const closedShop = { metadata: { namespace: "shop", name: "db" }, spec: { podSelector: {} } };

/** The node of red has a container `app=db` too, which the mesh's policy connects only with the pod `web`. */
async function nodeWithContainer() {
  const hosts = await mixedMesh();
  await hosts.home.run(honest, [allowing(ofRed)]);
  await hosts.red.run(honest, [allowing(everybody)]);
  await hosts.red.put(rowOf("cache", besidePods, { labelled: { namespace: "shop", labels: db.matchLabels } }));
  expect(await hosts.red.open(domains.red.web, besidePods)).toBe("in,out");
  expect(await hosts.red.open(domains.home.web, besidePods)).toBe("");
  return hosts;
}

test.each(["red", undefined])(
  "a pod object takes a static pod by its address, and never a container (cluster: %s)",
  async (name) => {
    const mesh = new MemoryMesh();
    if (name !== undefined) mesh.clusters.set(b, name);
    const red = await hostOf(mesh, "red");
    await red.run(honest, [{ ...closedShop, spec: { podSelector: {}, ingress: [{ from: [everybody] }] } }]);
    const staticPod = "10.40.0.8";
    await red.put(rowOf("static", staticPod, { isPod: true }));
    await red.put(rowOf("container", besidePods));
    const pods = [staticPod, besidePods].map((address, at) => {
      return { namespace: "shop", name: `p${at}`, uid: `p${at}`, labels: {}, addresses: [address], ports: [] };
    });
    const none = { namespaces: [], pods: [], policies: [] };
    await red.policy.change({ set: { ...none, pods }, removed: none }, []);
    expect([await red.open("192.0.2.1", staticPod), await red.open(staticPod)]).toEqual(["out", "in,out"]);
    expect([await red.open("192.0.2.1", besidePods), await red.open(besidePods)]).toEqual(["in,out", "out"]);
  },
);

test("the mesh's policies protect a pod until its router gets those of a cluster", async () => {
  const { home } = await mixedMesh();
  await home.run(honest, [closedShop]);
  await home.put(rowOf("pod", "10.32.0.9", { isPod: true, labelled: honest }));
  expect(await home.open("192.0.2.1", "10.32.0.9")).toBe("out");
  await home.policy.replace(readObjects({ namespaces: [], pods: [], policies: [] }));
  expect([await home.open("192.0.2.1", "10.32.0.9"), await home.open("192.0.2.1")]).toEqual(["in,out", "out"]);
});

test("a node's restart withdraws its pods' labels neither from its record nor from its own rules", async () => {
  const { mesh, home, red } = await nodeWithContainer();
  const changes = vi.fn();
  home.directory.watch(changes);
  const written = vi.spyOn(red.tables, "set");
  const restarted = await hostOf(mesh, "red", red);
  expect(await restarted.open(domains.red.web, besidePods)).toBe("in,out");
  expect(changes).not.toHaveBeenCalled();
  const connection = { from: domains.red.web, to: besidePods, ...service };
  expect(written.mock.calls.map(([, rules]) => lets(wholeOf(rules.values()), connection))).toEqual([true, true]);
});

test("a node that lost its cluster's objects keeps their rules while it has pods, and follows the mesh's policies", async () => {
  const { mesh, home, red: earlier } = await nodeWithContainer();
  const red = await hostOf(mesh, "red", { ...earlier, stored: new Map() });
  await home.run(honest, [allowing(ofHome)]);
  expect(await red.open(domains.home.web, besidePods)).toBe("in,out");
  expect(red.rulesLet(domains.home.web, domains.red.db)).toBe(false);
  expect(red.policy.warnings()).toContainEqual(expect.stringContaining("the cluster's policies are unknown"));
  red.table.remove(red.table.all().flatMap((row) => (row.isPod ? row.hostInterface : [])));
  await expect.poll(() => red.tables.get(policyTables.kubernetes)?.size).toBe(0);
});

test("a failure of the cluster's rules is reported, and does not hold up the mesh's", async () => {
  const { home, red } = await nodeWithContainer();
  red.locked.add(policyTables.kubernetes);
  await expect(red.run(honest)).rejects.toThrow("locked");
  await home.run(honest, [allowing(ofHome)]);
  expect(await red.open(domains.home.web, besidePods)).toBe("in,out");
  expect(red.policy.state()).toEqual({ state: "failing", problem: "locked" });
});

const testing = (operator: "In" | "NotIn" | "Exists" | "DoesNotExist", matchLabels = {}): Peer => ({
  podSelector: {
    matchLabels,
    matchExpressions: [{ key: "tier", operator, values: operator.endsWith("In") ? ["front"] : [] }],
  },
});
const tierOfHome = testing("NotIn", domains.home.owner);
const manyKeys = Object.fromEntries(Array.from({ length: 300 }, (_, number) => [`key${number}`, "x"]));

test.each<[string, boolean, Domain, readonly PolicyObject[], (readonly ClusterPolicyObject[])?]>([
  ["no policy tests it", false, "home", [allowing(everybody)]],
  ["a subject tests it", true, "home", [{ ...allowing(everybody), spec: testing("In") }]],
  ["a peer tests it with NotIn", true, "home", [allowing(testing("NotIn"))]],
  ["a peer tests it with Exists", true, "home", [allowing(testing("Exists"))]],
  ["a peer tests it with DoesNotExist", true, "home", [allowing(testing("DoesNotExist"))]],
  ["a ClusterNetworkPolicy tests it", true, "home", [], [guard(["Deny", testing("In")])]],
  [
    "it is tested on namespaces",
    false,
    "home",
    [allowing({ ...everybody, namespaceSelector: testing("In").podSelector })],
  ],
  ["a cluster tests it on containers", true, "red", [allowing(tierOfHome)]],
  ["a cluster's ClusterNetworkPolicy tests it on containers", true, "red", [], [guard(["Deny", tierOfHome])]],
  ["a cluster tests it on its own pods", false, "red", [allowing(testing("In"))]],
  ["a cluster tests it on another cluster's pods", false, "red", [allowing(testing("In", domains.blue.owner))]],
  [
    "a cluster tests more keys than it can share",
    true,
    "red",
    [allowing({ podSelector: { matchLabels: { ...manyKeys, ...domains.home.owner } } })],
  ],
])("if %s, a label of containers counts as selected: %s", async (_, isSelected, author, policies, guards) => {
  const hosts = await mixedMesh();
  await hosts[author].run(honest, policies, guards);
  await hosts.mesh.settled();
  expect(hosts.home.selected.has("tier")).toBe(isSelected);
});

test.each([false, true])("a label stays selected for a minute after its policy (restart: %s)", async (restarts) => {
  const { mesh, home: first, red } = await mixedMesh();
  await red.run(honest, [allowing(tierOfHome)]);
  await mesh.settled();
  await red.run(honest, []);
  await mesh.settled();
  const home = restarts ? await hostOf(mesh, "home", first) : first;
  home.time.ms += quarantineMs - 1;
  expect(home.selected.has("tier")).toBe(true);
  home.time.ms += 1;
  expect(home.selected.has("tier")).toBe(false);
  for (const task of home.selected.tasks) await task.run();
  expect((await hostOf(mesh, "home", home)).selected.has("tier")).toBe(false);
});

test.each([
  ["a selected label", true, { ...honest, labels: { tier: "back" } }],
  ["the namespace", true, { ...honest, namespace: "bank", labels: { tier: "front" } }],
  ["another label", false, { ...honest, labels: { tier: "front", version: "2" } }],
])(
  "an address passes to a container that differs in %s; connections are checked again: %s",
  async (_, isChecked, next) => {
    const { mesh, home } = await mixedMesh();
    await home.run({ ...honest, labels: { tier: "front" } }, [allowing(testing("In"))]);
    await mesh.settled();
    const schedule = vi.spyOn(ConnectionCheck.prototype, "schedule");
    onTestFinished(() => schedule.mockRestore());
    home.table.remove([rowOf("web", domains.home.web).hostInterface]);
    await home.put(rowOf("next", domains.home.web, { labelled: { namespace: next.namespace, labels: next.labels } }));
    expect(schedule.mock.calls.length > 0).toBe(isChecked);
  },
);

test("a policy scans only the connections of the containers that it, or an earlier change, may affect", async () => {
  const { mesh, home } = await mixedMesh();
  const front = { ...honest, labels: { tier: "front" } };
  const policies = [allowing(testing("In"))];
  await home.run(front, policies);
  let count = 0;
  const scansForUnrelated = async (host = home) => {
    // A restarted router waits for its first check, whose timer never fires here.
    if (host === home) await mesh.settled();
    host.scans.length = 0;
    const metadata = { namespace: "shop", name: `unrelated-${count++}` };
    const unrelated = { metadata, spec: { podSelector: { matchLabels: { app: "nobody" } } } };
    const kind = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy" };
    await host.policy.apply([...policies, unrelated].map((policy) => ({ ...kind, ...policy })));
    return host.scans;
  };
  expect(await scansForUnrelated()).toEqual([]);

  await home.put(rowOf("client", "10.32.0.3", { labelled: front }));
  await home.put(rowOf("replica", "10.32.0.4", { labelled: { namespace: "shop", labels: { app: "db" } } }));
  await home.put(rowOf("job", "10.32.0.5", { labelled: { namespace: "ci", labels: {} } }));
  expect(await scansForUnrelated(), "containers have started").toEqual([]);
  home.table.remove([rowOf("job", "10.32.0.5").hostInterface]);
  expect(await scansForUnrelated(), "a container that no rule names has stopped").toEqual([]);

  const all = [[domains.home.db, "10.32.0.4"]];
  home.table.remove([rowOf("client", "10.32.0.3").hostInterface]);
  expect(await scansForUnrelated(), "a client has stopped").toEqual(all);
  await home.policy.rewrite();
  expect(await scansForUnrelated(), "the rules were repaired").toEqual(all);
  expect(await scansForUnrelated()).toEqual([]);
  expect(await scansForUnrelated(await hostOf(mesh, "home", home)), "the router has restarted").toEqual(all);
});

test("a check that is under way spares the connections of a client that starts meanwhile", async () => {
  const { mesh, home } = await mixedMesh();
  const front = { ...honest, labels: { tier: "front" } };
  await home.run(front, [allowing(testing("In"))]);
  const verdict = () => home.evaluators[0]?.("10.32.0.3", domains.home.db, service).verdict;
  expect(verdict()).toBe("denied");
  await home.put(rowOf("client", "10.32.0.3", { labelled: front }));
  await mesh.settled();
  expect(verdict()).toBe("allowed");
});
