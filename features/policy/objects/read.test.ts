/** Policies as the API server takes and refuses them. */
import * as fc from "fast-check";
import type { IIPBlock } from "kubernetes-models/networking.k8s.io/v1/IPBlock";
import type { INetworkPolicy } from "kubernetes-models/networking.k8s.io/v1/NetworkPolicy";
import type { INetworkPolicyEgressRule } from "kubernetes-models/networking.k8s.io/v1/NetworkPolicyEgressRule";
import type { INetworkPolicyIngressRule } from "kubernetes-models/networking.k8s.io/v1/NetworkPolicyIngressRule";
import type { INetworkPolicyPeer } from "kubernetes-models/networking.k8s.io/v1/NetworkPolicyPeer";
import type { INetworkPolicyPort } from "kubernetes-models/networking.k8s.io/v1/NetworkPolicyPort";
import type { INetworkPolicySpec } from "kubernetes-models/networking.k8s.io/v1/NetworkPolicySpec";
import { expect, test } from "vitest";
import { parse } from "yaml";
import type { PolicySpec } from "../../../api/policy-types.ts";
import { WeaveError } from "../../../base/error.ts";
import { readManifest } from "./manifest.ts";
import { readPolicy } from "./read.ts";
import { nearSpec } from "./testing/near-policy.ts";

type ILabelSelector = NonNullable<INetworkPolicySpec["podSelector"]>;
type ILabelSelectorRequirement = NonNullable<ILabelSelector["matchExpressions"]>[number];
type IObjectMeta = NonNullable<INetworkPolicy["metadata"]>;

const manifest = (spec: unknown) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: "p" },
  spec,
});

test.each([
  ["podSelecter: {}", 'spec: unknown field "podSelecter"'],
  ["constructor: {}", 'spec: unknown field "constructor"'],
  ["podSelector: []", "spec.podSelector: must be an object, not a list"],
  ["podSelector: { matchLabels: [] }", "spec.podSelector.matchLabels: must be an object, not a list"],
  ["podSelector: { matchLabel: {} }", 'spec.podSelector: unknown field "matchLabel"'],
  ["podSelector: { matchLabels: { app: 7 } }", /^spec\.podSelector\.matchLabels\["app"\]: must be .*, not 7$/],
  ['podSelector: { matchLabels: { "a/b/c": x } }', /^spec\.podSelector\.matchLabels: must be a label key.*"a\/b\/c"$/],
  ["podSelector: { matchExpressions: [{ key: app, operator: In }] }", /\[0\]: In requires at least one value$/],
  ["podSelector: { matchExpressions: [{ key: app, operator: Exists, values: [a] }] }", /Exists takes no values$/],
  [
    "podSelector: { matchExpressions: [{ key: app, operator: Equals }] }",
    /operator: must be one of In, .* not "Equals"$/,
  ],
  ["policyTypes: [ingress]", 'spec.policyTypes[0]: must be one of Ingress, Egress, not "ingress"'],
  ["ingress: { from: [] }", "spec.ingress: must be a list, not an object"],
  ["ingress: [null]", "spec.ingress[0]: must be an object, not null"],
  ["ingress: [{ form: [{ podSelector: {} }] }]", 'spec.ingress[0]: unknown field "form"'],
  ["ingress: [{ to: [{ podSelector: {} }] }]", 'spec.ingress[0]: unknown field "to"'],
  ["egress: [{ from: [{ podSelector: {} }] }]", 'spec.egress[0]: unknown field "from"'],
  ["ingress: [{ from: [{}] }]", /^spec\.ingress\[0\]\.from\[0\]: must have either ipBlock/],
  ["ingress: [{ from: [{ ipBlock: { cidr: 10.0.0.0/8 }, podSelector: {} }] }]", /from\[0\]: must have either ipBlock/],
  ["ingress: [{ from: [{ ipBlock: { except: [] } }] }]", /ipBlock\.cidr: must be an address range.* not absent$/],
  ["ingress: [{ from: [{ ipBlock: { cidr: 10.0.0.1 } }] }]", /ipBlock\.cidr: must be an address range/],
  [
    "ingress: [{ from: [{ ipBlock: { cidr: 10.0.0.0/8, except: [0.0.0.0/0] } }] }]",
    /ipBlock: each block in "except" must be a smaller/,
  ],
  [
    "ingress: [{ from: [{ ipBlock: { cidr: 10.0.0.0/8, except: [10.0.0.0/8] } }] }]",
    /ipBlock: each block in "except" must be a smaller/,
  ],
  [
    "ingress: [{ from: [{ ipBlock: { cidr: 10.0.0.0/8, except: [fd00::/16] } }] }]",
    /ipBlock: each block in "except" must be a smaller/,
  ],
  ["ingress: [{ ports: [{ protocol: tcp }] }]", /ports\[0\]\.protocol: must be one of TCP, UDP, SCTP, not "tcp"$/],
  ["ingress: [{ ports: [{ endPort: 90 }] }]", "spec.ingress[0].ports[0]: endPort requires a numeric port"],
  ["ingress: [{ ports: [{ port: http, endPort: 90 }] }]", /endPort requires a numeric port/],
  [
    "ingress: [{ ports: [{ port: 90, endPort: 89 }] }]",
    /endPort requires a numeric port and must be greater than or equal to that port$/,
  ],
  ['ingress: [{ ports: [{ port: "22" }] }]', /port: must be a whole number from 1 to 65535, or a port name, not "22"$/],
  ["ingress: [{}, { ports: [{ port: 80 }, { port: http }] }]", /Replace http with a port number$/],
  ["ingress: [{ ports: [{ port: 0 }] }]", /port: must be a whole number from 1/],
])("%s is refused", (spec, reason) => {
  expect(() => readManifest(manifest(parse(spec)))).toThrow(reason);
});

test.each([
  [
    { ...manifest({}), apiVersion: "projectcalico.org/v3" },
    /^kind: cannot apply NetworkPolicy \(projectcalico\.org\/v3\)/,
  ],
  [{ ...manifest({}), kind: "AdminNetworkPolicy" }, /^kind: cannot apply AdminNetworkPolicy/],
  [{ ...manifest({}), kind: undefined }, /^kind: cannot apply \? \(/],
  [{ ...manifest({}), spce: {} }, 'the object: unknown field "spce"'],
  [{ ...manifest({}), metadata: { name: "p", namspace: "shop" } }, 'metadata: unknown field "namspace"'],
  [{ ...manifest({}), metadata: {} }, /^metadata\.name: must be .*, not absent$/],
  [{ ...manifest({}), metadata: { name: "P" } }, /^metadata\.name: must be .*, not "P"$/],
  [{ apiVersion: "v1", kind: "Namespace", metadata: { name: "a.b" } }, /^metadata\.name: must be/],
  [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "a", labels: { app: null } } },
    /^metadata\.labels\["app"\]: must be/,
  ],
])("%j is refused", (value, reason) => {
  expect(() => readManifest(value)).toThrow(reason);
});

test.each(["constructor", "prototype"])("a selector keeps the label %s", (key) => {
  const spec = { podSelector: { matchLabels: { [key]: "x" } } };
  const { subjects } = readPolicy({ metadata: { namespace: "shop", name: "p" }, spec });
  expect(subjects.pods.requirements).toMatchObject([{ key }]);
});

test("every field of Kubernetes' own types is known", () => {
  const matchExpressions: Required<ILabelSelectorRequirement>[] = [{ key: "app", operator: "In", values: ["web"] }];
  const podSelector: Required<ILabelSelector> = { matchLabels: { app: "web" }, matchExpressions };
  const ipBlock: Required<IIPBlock> = { cidr: "10.0.0.0/8", except: ["10.1.0.0/16"] };
  // Not both in one peer.
  const { ipBlock: _, ...ofPods }: Required<INetworkPolicyPeer> = {
    podSelector,
    namespaceSelector: podSelector,
    ipBlock,
  };
  const ports: Required<INetworkPolicyPort>[] = [{ protocol: "TCP", port: 80, endPort: 90 }];
  const ingress: Required<INetworkPolicyIngressRule> = { from: [ofPods, { ipBlock }], ports };
  const egress: Required<INetworkPolicyEgressRule> = { to: [ofPods, { ipBlock }], ports };
  const spec: Required<INetworkPolicySpec> = {
    podSelector,
    policyTypes: ["Ingress", "Egress"],
    ingress: [ingress],
    egress: [egress],
  };
  const metadata: Required<IObjectMeta> = {
    annotations: {},
    creationTimestamp: "2026-01-01T00:00:00Z",
    deletionGracePeriodSeconds: 0,
    deletionTimestamp: "2026-01-01T00:00:00Z",
    finalizers: [],
    generateName: "p",
    generation: 1,
    labels: {},
    managedFields: [],
    name: "p",
    namespace: "shop",
    ownerReferences: [],
    resourceVersion: "1",
    selfLink: "",
    uid: "1",
  };
  const whole: Required<INetworkPolicy> = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec };
  expect(readManifest(whole)).toEqual({
    kind: "NetworkPolicy",
    policy: { metadata: { namespace: "shop", name: "p" }, spec },
  });
});

test("what cannot be understood never allows more than nothing in its place", async () => {
  const metadata = { namespace: "shop", name: "p" };
  await fc.assert(
    fc.property(nearSpec, (spec) => {
      try {
        const policy = readPolicy({ metadata, spec: spec as PolicySpec }, () => {});
        const given = spec as Record<"ingress" | "egress", readonly Record<string, unknown>[] | null | undefined>;
        for (const direction of ["ingress", "egress"] as const)
          for (const rule of policy[direction] ?? []) {
            const written = given[direction]?.[Number(rule.id.split(" ").at(-1)) - 1];
            const peers = written?.[direction === "ingress" ? "from" : "to"] as readonly unknown[] | null | undefined;
            // All peers, or all ports, only where none was written.
            if (rule.peers === undefined) expect(peers ?? []).toEqual([]);
            if (rule.ports === undefined) expect(written?.["ports"] ?? []).toEqual([]);
            expect(Object.keys(written ?? {})).not.toContain("form");
          }
        if (Object.hasOwn(given, "form")) expect([policy.ingress ?? [], policy.egress ?? []]).toEqual([[], []]);
      } catch (error) {
        if (!(error instanceof WeaveError)) throw error;
      }
    }),
    { numRuns: 2_000 },
  );
});
