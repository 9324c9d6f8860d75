/** The rules for one pod have a limit. */
import { expect, test } from "vitest";
import type { PeerObject } from "../../../api/policy-types.ts";
import { recordTag } from "../../../host/containers/attachment.ts";
import { Objects } from "../objects/objects.ts";
import { subjectsOf } from "./subjects.ts";

const selectors = (count: number): readonly PeerObject[] =>
  Array.from({ length: count }, (_, at) => ({ podSelector: { matchLabels: { at: String(at) } } }));

test("rules beyond the bound allow nothing, and it is told", () => {
  const cluster = new Objects("kubernetes", () => []);
  cluster.replace({
    namespaces: [{ name: "n", labels: {} }],
    pods: [{ namespace: "n", name: "a", uid: "a", labels: {}, addresses: ["10.32.0.1"], ports: [] }],
    policies: [900, 900, 900].map((count, at) => ({
      metadata: { namespace: "n", name: `p${at}` },
      spec: { ingress: [{ from: selectors(count) }] },
    })),
  });
  cluster.place(new Map([[recordTag("a"), ["10.32.0.1"]]]));
  expect(subjectsOf(cluster).ingress).toMatchObject([
    { isCut: true, rules: [{ id: "n/p0 ingress 1" }, { id: "n/p1 ingress 1" }] },
  ]);
});

test("a tier of ClusterNetworkPolicies with too many rules ends by denying everything", () => {
  const cluster = new Objects("kubernetes", () => []);
  const ingress = Array.from({ length: 25 }, () => ({ action: "Pass" as const, from: [{ namespaces: {} }] }));
  cluster.replace({
    namespaces: [{ name: "n", labels: {} }],
    pods: [{ namespace: "n", name: "a", uid: "a", labels: {}, addresses: ["10.32.0.1"], ports: [] }],
    policies: [],
    clusterPolicies: Array.from({ length: 17 }, (_, priority) => ({
      metadata: { name: `p${priority}` },
      spec: { tier: "Admin", priority, subject: { namespaces: {} }, ingress },
    })),
  });
  cluster.place(new Map([[recordTag("a"), ["10.32.0.1"]]]));
  const [subject] = subjectsOf(cluster).ingress;
  expect(subject?.isCut).toBe(true);
  expect(subject?.rules.slice(-3)).toMatchObject([
    { id: "p15 ingress 25" },
    { tier: "Admin", action: "Deny", peers: undefined, ports: undefined },
    { tier: "Default" },
  ]);
});
