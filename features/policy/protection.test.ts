/** Whether policies protect a container. Each case is also checked against the verdicts for a real unrelated client. */
import { expect, test } from "vitest";
import { snapshotOf } from "./evaluator.ts";
import { Objects } from "./objects/objects.ts";
import type { Pod } from "./objects/pod.ts";
import { buildNamespaceObject } from "./objects/read-objects.ts";
import { endsMeant } from "./policy-view.ts";
import { protectionFinder, protectionOf } from "./protection.ts";
import { relationOf, verdictOn } from "./verdict.ts";

function meshWith({ spec, clusterSpec, ownNetworks }: { spec?: object; clusterSpec?: object; ownNetworks?: object }) {
  const pod = (namespace: string, name: string, address: string) => ({
    namespace,
    name,
    uid: name,
    addresses: [address],
    labels: { "weave.host": "h1" },
    ports: [],
  });
  const objects = new Objects("mesh", () => []);
  objects.setPodRanges(["10.32.0.0/12"]);
  const refused = objects.replace({
    namespaces: ["shop", "other"].map((name) => buildNamespaceObject(name)),
    pods: [{ ...pod("shop", "db", "10.32.0.1"), ...ownNetworks }, pod("other", "client", "10.40.0.1")],
    policies: spec ? [{ metadata: { namespace: "shop", name: "p" }, spec: { podSelector: {}, ...spec } }] : [],
    clusterPolicies: clusterSpec
      ? [{ metadata: { name: "c" }, spec: { tier: "Admin", priority: 1, subject: { namespaces: {} }, ...clusterSpec } }]
      : [],
  });
  expect(refused).toEqual([]);
  return objects;
}

const from = (peer: object, more = {}) => ({ spec: { ingress: [{ from: [peer], ...more }] } });
const having = (key: string, operator: string, values?: string[]) => ({
  matchExpressions: [{ key, operator, values }],
});
const everyPort = (protocol: string) => ({ protocol, port: 1, endPort: 65_535 });
const ofCluster = (...rules: readonly (readonly [action: string, namespaces: object])[]) => ({
  clusterSpec: { ingress: rules.map(([action, namespaces]) => ({ action, from: [{ namespaces }] })) },
});
const all = "tcp/all udp/all sctp/all";

test.each([
  ["no policy", {}, "unprotected", all],
  ["only egress", { spec: { policyTypes: ["Egress"] } }, "unprotected", all],
  ["an empty rule", { spec: { ingress: [{}] } }, "unprotected", all],
  ["all namespaces", from({ namespaceSelector: {} }), "unprotected", all],
  ["all hosts", from({ namespaceSelector: {}, podSelector: having("weave.host", "Exists") }), "unprotected", all],
  ["all addresses", from({ ipBlock: { cidr: "0.0.0.0/0" } }), "unprotected", all],
  ["the mesh's range", from({ ipBlock: { cidr: "10.32.0.0/12" } }), "unprotected", all],
  ["all ports", { spec: { ingress: [{ ports: ["TCP", "UDP"].map(everyPort) }] } }, "unprotected", "tcp/all udp/all"],
  ["a cluster policy that only accepts", ofCluster(["Accept", having("a", "Exists")]), "unprotected", all],
  ["an Accept above an isolating policy", { spec: {}, ...ofCluster(["Accept", {}]) }, "unprotected", all],
  ["all TCP ports", { spec: { ingress: [{ ports: [{ protocol: "TCP" }] }] } }, "partial", "tcp/all"],
  ["all but one label", from({ namespaceSelector: having("a", "NotIn", ["b"]) }), "partial", all],
  ["all but one address", from({ ipBlock: { cidr: "0.0.0.0/0", except: ["10.32.0.9/32"] } }), "partial", all],
  ["a Deny of some", ofCluster(["Deny", having("a", "Exists")]), "partial", all],
  ["a Pass of some", { spec: {}, ...ofCluster(["Pass", having("a", "Exists")], ["Accept", {}]) }, "partial", all],
  ["Docker's bridge", { spec: {}, ownNetworks: { ownNetworks: [{ name: "bridge", hasEgress: true }] } }, "partial", ""],
  ["no rule", { spec: {} }, "protected", ""],
  ["its own namespace", from({ podSelector: {} }), "protected", ""],
  ["one port for all", from({ namespaceSelector: {} }, { ports: [{ port: 80 }] }), "protected", "tcp/80"],
  ["only outside addresses", from({ ipBlock: { cidr: "0.0.0.0/0", except: ["10.0.0.0/8"] } }), "protected", ""],
  ["a Deny of all", ofCluster(["Accept", having("a", "Exists")], ["Deny", {}]), "protected", ""],
])("%s", (_, given, state, openPorts) => {
  const objects = meshWith(given);
  const protection = protectionOf(objects.pods.get("db") as Pod, objects);
  expect([protection.state, protection.openPorts.join(" ")]).toEqual([state, openPorts]);
  const relation = relationOf(objects, endsMeant(objects, "client", "db", "mesh"), []);
  for (const port of [80, 81])
    expect(verdictOn(relation, { protocol: "TCP", port }).isAllowed).toBe(
      ["tcp/all", `tcp/${port}`].some((text) => protection.openPorts.includes(text)),
    );
});

test("the result follows a change of policies, and is unknown for an address whose policies this host lacks", () => {
  const objects = meshWith({ spec: {} });
  const stateAt = (address: string, cluster?: string) => {
    const snapshot = snapshotOf(objects);
    const domains = { at: () => cluster, serving: () => undefined };
    const host = { addresses: [], egressAddresses: [], domains };
    const find = protectionFinder({ mesh: snapshot, kubernetes: snapshot }, () => ({ source: "mesh", objects, host }));
    return find(address).state;
  };
  expect([stateAt("10.32.0.1"), stateAt("10.32.0.1", "prod"), stateAt("10.32.0.2")].join()).toBe(
    "protected,unknown,unknown",
  );
  const none = { namespaces: [], pods: [], policies: [] };
  objects.change({ set: none, removed: { ...none, policies: ["shop/p"] } });
  expect(stateAt("10.32.0.1")).toBe("unprotected");
});
