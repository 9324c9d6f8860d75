/** How `weave policy` parses a target and finds a policy. */
import { expect, test } from "vitest";
import type { PolicyView } from "../../api/policy.ts";
import { manifestsIn } from "./manifests.ts";
import { parseExplainTarget, policyNamed } from "./policy.ts";
import { objectOf, policyToDelete } from "./policy-rm.ts";

test.each([
  ["shop/db", "shop/db", undefined],
  ["shop/db:5432", "shop/db", 5432],
  ["10.32.0.1:80", "10.32.0.1", 80],
  ["fd00::1", "fd00::1", undefined],
  ["[fd00::1]", "fd00::1", undefined],
  ["[fd00::1]:80", "fd00::1", 80],
])("the target %s is %s with port %s", (text, to, port) => {
  expect(parseExplainTarget(text)).toEqual({ to, port });
});

test.each(["shop/db:http", "shop/db:", "", "[fd00::1"])("%j is no target", (text) => {
  expect(() => parseExplainTarget(text)).toThrow(expect.objectContaining({ code: "API_REQUEST_INVALID" }));
});

test("YAML means what it means to kubectl", () => {
  const text = "a: &a {port: 0120, at: 2026-01-01, time: 1:30, e2: [e2, ., 1e2, .5]}\nb: {<<: *a}\n---\n# nothing";
  const a = { port: 80, at: "2026-01-01", time: "1:30", e2: ["e2", ".", 100, 0.5] };
  expect(manifestsIn("f", text)).toEqual([{ file: "f", value: { a, b: a }, lineOf: expect.any(Function) }]);
});

test.each([
  ["spec.ingress[1].ports[0].port", 10],
  ['spec.podSelector.matchLabels["example.com/app"]', 6],
  ["spec.ingress[0].from", 8],
  ["", 3],
])("an error about %j is at line %i", (path, line) => {
  const lines = [
    "kind: List",
    "items:",
    "- spec:",
    "    podSelector:",
    "      matchLabels:",
    "        example.com/app: 7",
  ];
  const text = [...lines, "    ingress:", "    - {}", "    - ports:", "      - port:"].join("\n");
  expect(manifestsIn("f", text)[0]?.lineOf(path)).toBe(line);
});

test.each([
  ".inf",
  ".nan",
  "!!omap [app: web]",
  "!!set {a}",
  "!!binary YQ==",
  "!unknown a",
  "&a [*a]",
  "{<<: defaults}",
  "{{ .Values.a }}",
])("a file with %s is refused, and not read as something else", (value) =>
  expect(() => manifestsIn("f", `a: ${value}`)).toThrow(expect.objectContaining({ code: "POLICY_INVALID" })),
);

const policy = (namespace: string, name: string, counts: readonly (number | null)[] = []): PolicyView => ({
  namespace,
  name,
  directions: ["egress", "ingress"],
  pods: ["shop/db-0"],
  subjects: { selector: "app=db in namespace shop", count: 1, offline: 0, hidden: 0 },
  rules: counts.map((connections, at) => ({
    rule: `ingress ${at + 1}`,
    selections: [],
    otherPeers: [],
    ports: null,
    connections,
  })),
});
const policies = [policy("lab", "closed"), policy("shop", "closed"), policy("shop", "db", [3, 4])];

test("a policy is meant by its full name, or by one that no other namespace has", () => {
  expect(policyNamed(policies, "db")).toBe(policies[2]);
  expect(policyNamed(policies, "shop/closed")).toBe(policies[1]);
  expect(() => policyNamed(policies, "closed")).toThrow(/lab\/closed, shop\/closed/);
  expect(() => policyNamed(policies, "lab/db")).toThrow(expect.objectContaining({ code: "POLICY_UNKNOWN" }));
});

test("a name that a cluster policy and a policy in default share deletes neither", () => {
  const both = [policy("", "guard"), policy("default", "guard")];
  expect(() => policyToDelete(both, "guard")).toThrow(/rm default\/guard, or .* --cluster guard$/);
  expect(policyToDelete(both, "default/guard")).toEqual({ namespace: "default", name: "guard" });
  expect(policyToDelete(both.slice(0, 1), "guard")).toEqual({ name: "guard" });
  expect(policyToDelete(both.slice(1), "guard")).toEqual({ namespace: "default", name: "guard" });
  expect(policyToDelete(policies, "gone")).toEqual({ namespace: "default", name: "gone" });
});

test("a name without its namespace deletes nothing, and the error has the full name", () => {
  expect(() => policyToDelete(policies, "db")).toThrow(/weave policy rm shop\/db$/);
});

test("policy rm -f needs only the kind and the name of each manifest", () => {
  const objectsIn = (...lines: readonly string[]) => manifestsIn("f", lines.join("\n---\n")).map(objectOf);
  const named = (kind: string, rest = "") => `{ kind: ${kind}, metadata: { name: a, ${rest} } }`;
  expect(
    objectsIn(
      named("NetworkPolicy"),
      named("NetworkPolicy", "namespace: shop"),
      named("ClusterNetworkPolicy"),
      named("Namespace"),
    ),
  ).toEqual([
    { policy: { namespace: "default", name: "a" } },
    { policy: { namespace: "shop", name: "a" } },
    { policy: { name: "a" } },
    { namespace: "a" },
  ]);
  expect(() => objectsIn(named("Namespace"), named("Service"))).toThrow("f:3: expected a NetworkPolicy");
});
