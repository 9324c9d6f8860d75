/** Resolves the ends in a question about policies, and covers answers that do not depend on policies. */
import { expect, test } from "vitest";
import type { PodObject, PolicyObject } from "../../api/policy-types.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import { counterOf } from "./compiler/classes.ts";
import { Objects } from "./objects/objects.ts";
import { endsMeant, policyStatusView } from "./policy-view.ts";
import { relationOf, verdictOn } from "./verdict.ts";

const pod = (
  namespace: string,
  name: string,
  addresses: readonly string[],
  uid = `${namespace}-${name}`,
): PodObject => ({
  namespace,
  name,
  uid,
  addresses,
  labels: { app: name },
  ports: [],
});
const isolating: PolicyObject = {
  metadata: { namespace: "shop", name: "closed" },
  spec: { podSelector: {}, policyTypes: ["Ingress", "Egress"], ingress: [{ from: [{ podSelector: {} }] }] },
};
const objects = new Objects("kubernetes", () => []);
objects.replace({
  namespaces: [{ name: "shop", labels: {} }],
  pods: [
    pod("shop", "web", ["10.32.0.1", "fd00::1"]),
    pod("shop", "db", ["10.40.0.1", "fd00::2"]),
    pod("lab", "web", ["10.32.0.2"]),
    pod("lab", "six", ["fd00:0::3"]),
    pod("lab", "new", []),
  ],
  policies: [isolating],
});
objects.place(new Map([[recordTag("shop-web"), ["10.32.0.1", "fd00::1"]]]));
const service = { protocol: "TCP", port: 80 } as const;

const endsOf = (from: string, to: string) => {
  const { from: source, to: target } = endsMeant(objects, from, to, "mesh");
  return [source.text, target.text];
};

test("an end is an address, or a pod by a name that is its own, and both ends have one family", () => {
  expect(endsOf("shop/web", "db")).toEqual(["10.32.0.1", "10.40.0.1"]);
  expect(endsOf("shop/web", "fd00:0:0::9")).toEqual(["fd00::1", "fd00::9"]);
  expect(endsOf("six", "shop/db")).toEqual(["fd00::3", "fd00::2"]);
  expect(endsOf("192.0.2.1", "192.0.2.2")).toEqual(["192.0.2.1", "192.0.2.2"]);
});

test.each([
  ["web", "db", /web exists in several namespaces/],
  ["shop/we", "db", /no container or host in the mesh has this name/],
  ["eb", "db", /no container/],
  ["", "db", /no container/],
  ["lab/new", "db", /no address yet/],
  ["six", "lab/web", /same family/],
])("from %j to %j: %s", (from, to, reason) => {
  expect(() => endsOf(from, to)).toThrow(reason);
});

test("a pod that comes back under its name is the new one, also while the old one is here", () => {
  const twins = new Objects("kubernetes", () => []);
  const hand = (uid: string, address: string) =>
    twins.replace({ namespaces: [], pods: [pod("shop", "db-0", [address], uid)], policies: [] });
  hand("old", "10.32.0.1");
  twins.place(new Map([[recordTag("old"), ["10.32.0.1"]]]));
  hand("new", "10.32.0.2");
  expect(endsMeant(twins, "db-0", "192.0.2.1", "kubernetes").from.text).toBe("10.32.0.2");
});

test("what the kernel does not tell is no zero", () => {
  const state = { state: "in-force", problem: null } as const;
  const [policy] = objects.policies.values();
  const [letting] = policy?.ingress ?? [];
  const view = (counts: ReadonlyMap<string, number> | undefined) => {
    const { dropped, policies } = policyStatusView(objects, state, counts, () => undefined);
    return [dropped.ingress, policies[0]?.pods, policies[0]?.rules];
  };
  const selections = [{ selector: "all containers in namespace shop", count: 2, offline: 0, hidden: 0 }];
  const rule = { rule: "ingress 1", selections, otherPeers: [], ports: null, connections: 7 };
  expect(view(new Map([[counterOf(letting!), 7]]))).toEqual([0, ["shop/web"], [rule]]);
  expect(view(undefined)).toEqual([null, ["shop/web"], [{ ...rule, connections: null }]]);
});

test("no pod is cut off from itself, nor a host from its own pods; from others' pods it is", () => {
  const own = ["127.0.0.1", "10.32.0.9", "fd00:0::9"];
  const verdict = (from: string, to: string) => {
    const relation = relationOf(objects, endsMeant(objects, from, to, "mesh"), own);
    return [verdictOn(relation, service).isAllowed, relation.exempt ?? null];
  };
  expect(verdict("shop/web", "shop/web")).toEqual([true, "itself"]);
  expect(verdict("10.32.0.9", "shop/web")).toEqual([true, "own-host"]);
  expect(verdict("shop/web", "fd00::9")).toEqual([true, "own-host"]);
  expect(verdict("10.32.0.8", "shop/web")).toEqual([false, null]);
  expect(verdict("10.32.0.9", "shop/db")).toEqual([false, null]);
  expect(verdict("10.32.0.9", "10.32.0.9")).toEqual([true, null]);
  expect(verdict("lab/web", "192.0.2.1")).toEqual([true, null]);
});
