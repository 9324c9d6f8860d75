/** Manifests that Kubernetes accepts, and that `weave apply` refuses because they mean less than they say. */
import { expect, test } from "vitest";
import { parse } from "yaml";
import { readManifest } from "./manifest.ts";
import { readPolicy } from "./read.ts";

const policy = (yaml: string, metadata = {}) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: "p", ...metadata },
  spec: parse(yaml),
});
const cluster = (yaml: string, metadata = {}) => ({
  apiVersion: "policy.networking.k8s.io/v1alpha2",
  kind: "ClusterNetworkPolicy",
  metadata: { name: "p", ...metadata },
  spec: { tier: "Admin", priority: 1, subject: { namespaces: {} }, ...parse(yaml) },
});
const from = (peer: string) => policy(`ingress: [{ from: [${peer}] }]`);
const selecting = (...expressions: string[]) =>
  policy(`podSelector: { matchExpressions: [{ ${expressions.join("}, {")} }] }`);
const egress = (...rules: string[]) => cluster(`egress: [{ ${rules.join("}, {")} }]`);
const onPorts = (start: number, end: number, protocol = "tcp") =>
  `protocols: [{ ${protocol}: { destinationPort: { range: { start: ${start}, end: ${end} } } } }]`;
const [acceptAll, denyLan] = [
  "action: Accept, to: [networks: [0.0.0.0/0]]",
  "action: Deny, to: [networks: [192.168.0.0/16]]",
];
const vps = "{ matchLabels: { weave.host: vps } }";

test.each([
  [
    policy("ingress: [{ ports: [{ port: }] }]"),
    "spec.ingress[0].ports[0].port: has no value. Set a value, or remove the key to match every port",
  ],
  [policy("ingress: [{ from: }]"), "spec.ingress[0].from: has no value"],
  [policy("ingress:"), "spec.ingress: has no value. Set a value, or use [] for no rules"],
  [policy("podSelector: { matchLabels: }"), "spec.podSelector.matchLabels: has no value. Set a value, or use {}"],
  [from("{ namespaceSelector: {}, podSelector: }"), "from[0].podSelector: has no value"],
  [from("ipBlock: { cidr: 10.0.0.0/8, except: }"), "ipBlock.except: has no value"],
  [policy(""), "spec: has no value"],
  [policy("{}", { namespace: null }), "metadata.namespace: has no value"],
  [{ apiVersion: "v1", kind: "Namespace", metadata: { name: "a", labels: null } }, "metadata.labels: has no value"],
  [egress(`${acceptAll}, protocols: `), "spec.egress[0].protocols: has no value"],
  [policy("egress: []"), "spec.egress: has no effect unless policyTypes lists Egress. Add policyTypes: [Egress]"],
  [policy("{ policyTypes: [Ingress], egress: [{}] }"), "spec.egress: has no effect unless policyTypes lists Egress"],
  [policy("{ policyTypes: [Egress], ingress: [] }"), "Add Ingress to policyTypes, or remove ingress"],
  [from(`namespaceSelector: ${vps}`), "from[0].namespaceSelector: namespaces do not have the weave.host label"],
  [
    from("namespaceSelector: { matchLabels: { weave.cluster: k8s } }"),
    "namespaces do not have the weave.cluster label",
  ],
  [egress(`action: Accept, to: [namespaces: ${vps}]`), "to[0].namespaces: namespaces do not have the"],
  [
    egress(`action: Deny, to: [pods: { namespaceSelector: ${vps}, podSelector: { matchLabels: { a: b } } }]`),
    "namespaces do not have",
  ],
  [
    cluster(`{ subject: { namespaces: ${vps} }, egress: [{ ${denyLan} }] }`),
    "spec.subject.namespaces: namespaces do not have",
  ],
  [
    policy("podSelector: { matchLabels: { weave.cluster: k8s } }"),
    "spec.podSelector: selects nothing, because only pods",
  ],
  [from("podSelector: { matchLabels: { weave.namespace: shop } }"), "policies cannot select the weave.namespace label"],
  [selecting("key: a, operator: In, values: [x]", "key: a, operator: In, values: [y]"), "mutually exclusive"],
  [selecting("key: a, operator: In, values: [x]", "key: a, operator: NotIn, values: [x]"), "mutually exclusive"],
  [selecting("key: a, operator: Exists", "key: a, operator: DoesNotExist"), "mutually exclusive"],
  [from("ipBlock: { cidr: 10.0.0.0/8, except: [10.0.0.0/9, 10.128.0.0/9] }"), "from[0].ipBlock: matches no address"],
  [cluster("ingress: []"), "spec: has no rules"],
  [cluster(`egress: [{ ${denyLan} }]`, { namespace: "shop" }), "metadata.namespace: has no effect"],
  [egress(acceptAll, denyLan), "spec.egress[1]: has no effect, because egress[0] comes first"],
  [egress(`${acceptAll}, ${onPorts(1, 9)}`, `${denyLan}, ${onPorts(2, 9)}`), "spec.egress[1]: has no effect"],
  [
    egress("action: Deny, to: [namespaces: {}]", "action: Accept, to: [namespaces: {}]"),
    "spec.egress[1]: has no effect",
  ],
])("refuses %#: $1", (manifest, reason) => {
  expect(() => readManifest(manifest)).toThrow(reason);
});

test.each([
  policy("{}", { creationTimestamp: null }),
  policy("{ podSelector: {}, policyTypes: [Ingress, Egress], ingress: [], egress: [] }"),
  policy(
    "{ podSelector: { matchLabels: {}, matchExpressions: [] }, ingress: [{}, { from: [], ports: [] }], egress: [{}] }",
  ),
  policy('podSelector: { matchLabels: { weave.host: vps, namespaces: "", weave.example.com/a: b } }'),
  from("podSelector: { matchLabels: { weave.cluster: k8s, weave.other: a } }"),
  from("ipBlock: { cidr: 10.0.0.0/8, except: [10.0.0.0/9] }"),
  selecting(
    "key: a, operator: In, values: [x, y]",
    "key: a, operator: NotIn, values: [x]",
    "key: b, operator: DoesNotExist",
  ),
  egress(`action: Deny, to: [namespaces: ${vps}]`),
  egress(denyLan, acceptAll),
  egress(`${acceptAll}, ${onPorts(1, 9)}`, denyLan),
  egress(`${acceptAll}, ${onPorts(1, 9)}`, `${denyLan}, ${onPorts(2, 10)}`),
  egress(`${acceptAll}, ${onPorts(1, 9)}`, `${denyLan}, ${onPorts(1, 9, "udp")}`),
])("accepts %#", (manifest) => {
  expect(readManifest(manifest)).toMatchObject({ policy: { spec: manifest.spec } });
});

test("a policy from an API server means what Kubernetes defines", () => {
  const spec = parse("{ ingress: [{ from: , ports: }], egress: [] }");
  expect(readPolicy({ metadata: { namespace: "shop", name: "p" }, spec })).toMatchObject({
    ingress: [{ peers: undefined, ports: undefined }],
    egress: undefined,
  });
});
