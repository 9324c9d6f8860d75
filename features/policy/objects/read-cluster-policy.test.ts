/** ClusterNetworkPolicies as the API server accepts and refuses them, and the effect of invalid rules. */
import { expect, test } from "vitest";
import { parse } from "yaml";
import type { ClusterPolicySpec } from "../../../api/policy-types.ts";
import { readManifest } from "./manifest.ts";
import { readClusterPolicy } from "./read-cluster-policy.ts";

const specOf = (yaml: string): ClusterPolicySpec => ({
  tier: "Admin",
  priority: 1,
  subject: { namespaces: {} },
  ...parse(yaml),
});
const manifest = (yaml: string, version = "v1alpha2") => ({
  apiVersion: `policy.networking.k8s.io/${version}`,
  kind: "ClusterNetworkPolicy",
  metadata: { name: "p" },
  spec: specOf(yaml),
});
const to = (peer: string, more = "") => `egress: [{ action: Deny, to: [${peer}], ${more} }]`;
const on = (protocol: string) => to("{ namespaces: {} }", `protocols: [${protocol}]`);
const tooMany = `egress: [${"{ action: Accept, to: [{ namespaces: {} }] },".repeat(26)}]`;

test.each(["v1alpha2", "v1beta1"])("a manifest of %s is read", (version) => {
  const { metadata, spec, kind } = manifest(on("{ destinationNamedPort: web }"));
  expect(readManifest(manifest(on("{ destinationNamedPort: web }"), version))).toEqual({
    kind,
    policy: { metadata, spec },
  });
});

test.each([
  ["tier: NetworkPolicy", "spec.tier: must be one of Admin, Baseline"],
  ["priority: 1001", "spec.priority: must be a whole number from 0 to 1000"],
  ["priority: null", "spec.priority: must be"],
  ["subject: {}", "spec.subject: must have exactly one of namespaces, pods"],
  ["subject: { namespaces: {}, pods: { podSelector: {} } }", "must have exactly one"],
  ["subject: { pods: { namespaceSelector: {} } }", "spec.subject.pods.podSelector: must be an object"],
  ["ingres: []", 'spec: unknown field "ingres"'],
  ["ingress: [{ action: Allow, from: [{ namespaces: {} }] }]", "action: must be one of Accept, Deny, Pass"],
  ["ingress: [{ action: Deny, from: [{ networks: [10.0.0.0/8] }] }]", 'from[0]: unknown field "networks"'],
  [
    "ingress: [{ action: Deny, from: [{ namespaces: {} }], protocols: [{ destinationNamedPort: web }] }]",
    "with a port number",
  ],
  [tooMany, "spec.egress: has 26 items, but the maximum is 25"],
  [to(""), "spec.egress[0].to: must have at least one item"],
  [to("{ networks: [10.0.0.1] }"), "to[0].networks[0]: must be an address range"],
  [to("{ nodes: {} }"), "nodes can be selected only in Kubernetes"],
  [to("{ domainNames: [example.com] }"), "only an Accept rule can have domainNames"],
  [to("{ namespaces: {} }", `name: ${"n".repeat(101)}`), "name: must be a string of up to 100 characters"],
  [to("{ networks: [10.0.0.0/8] }", "protocols: [{ destinationNamedPort: web }]"), "named ports cannot be used"],
  [on(""), "protocols: must have at least one item"],
  [on("{ tcp: {} }"), "tcp: must have exactly one of destinationPort"],
  [on("{ udp: { destinationPort: { number: 0 } } }"), "number: must be a whole number from 1 to 65535"],
  [on("{ sctp: { destinationPort: { range: { start: 9, end: 9 } } } }"), 'range: "end" must be greater than "start"'],
])("%s is refused", (yaml, reason) => {
  expect(() => readManifest(manifest(yaml))).toThrow(reason);
});

const nothing = { action: "Accept", peers: [], ports: undefined };
const denyAll = { action: "Deny", peers: undefined, ports: undefined };
const unknownPeer = (action: string) =>
  `egress: [{ action: ${action}, to: [{ namespaces: {} }, {}], protocols: [{ destinationNamedPort: web }] }]`;

test.each([
  [unknownPeer("Accept"), nothing],
  [unknownPeer("Deny"), denyAll],
  [unknownPeer("Pass"), denyAll],
  ["egress: [{ action: Log, to: [{ namespaces: {} }] }]", denyAll],
  ["{ when: never, egress: [{ action: Accept, to: [{ namespaces: {} }] }] }", nothing],
  [tooMany, denyAll],
])("%s fails closed, with one report", (yaml, rule) => {
  const errors: Error[] = [];
  const { egress } = readClusterPolicy(
    { metadata: { name: "p" }, spec: specOf(yaml) },
    { nodes: [], ranges: [] },
    (error) => errors.push(error),
  );
  expect(egress).toEqual([{ id: "p egress 1", tier: "Admin", ...rule }]);
  expect(errors).toHaveLength(1);
});

test("without Kubernetes a rule about nodes fails closed, and the policy's other rules stay", () => {
  const errors: Error[] = [];
  const spec = specOf("egress: [{ action: Accept, to: [{ nodes: {} }] }, { action: Deny, to: [{ namespaces: {} }] }]");
  const { egress } = readClusterPolicy({ metadata: { name: "p" }, spec }, undefined, (error) => errors.push(error));
  expect(egress).toMatchObject([nothing, { action: "Deny", peers: [{ kind: "pods" }, { kind: "block" }] }]);
  expect(errors).toHaveLength(1);
});
