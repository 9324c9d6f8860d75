/** Combines the objects of the API with the interfaces on the bridge. */
import { expect, test } from "vitest";
import type { PodObject, PolicyObjects } from "../../../api/policy-types.ts";
import { recordTag } from "../../../host/containers/attachment.ts";
import { Objects } from "./objects.ts";

const pod = (uid: string, more: Partial<PodObject> = {}): PodObject => ({
  namespace: "shop",
  name: "db-0",
  uid,
  labels: { app: "db" },
  addresses: ["10.32.0.9"],
  ports: [],
  ...more,
});
const of = (...pods: readonly PodObject[]): PolicyObjects => ({ namespaces: [], pods, policies: [] });
const shown = (objects: Objects) =>
  [...objects.pods.values()].map(({ id, addresses, isHere }) => [id, addresses.map(({ text }) => text).join(), isHere]);

test("a pod of this host has the addresses of its interface, whatever its object says", () => {
  const objects = new Objects("kubernetes", () => []);
  objects.place(new Map([[recordTag("1"), ["10.32.0.1", "FD00:0::1"]]]));
  objects.replace(of(pod("1")));
  expect(shown(objects)).toEqual([["shop/db-0", "10.32.0.1,fd00::1", true]]);
  objects.place(new Map());
  expect(shown(objects)).toEqual([["shop/db-0", "10.32.0.9", false]]);
});

test("a pod whose object is gone stays what it was until its interface is gone, beside its successor of the same name", () => {
  const objects = new Objects("kubernetes", () => []);
  objects.replace(of(pod("1")));
  objects.place(new Map([[recordTag("1"), ["10.32.0.1"]]]));
  objects.replace(of(pod("2", { addresses: ["10.32.0.2"] })));
  expect(shown(objects)).toEqual([
    ["shop/db-0", "10.32.0.1", true],
    ["shop/db-0", "10.32.0.2", false],
  ]);
  objects.place(new Map());
  expect(shown(objects)).toEqual([["shop/db-0", "10.32.0.2", false]]);
  expect(objects.given().pods.map(({ uid }) => uid)).toEqual(["2"]);
  objects.replace(of());
  expect(shown(objects)).toEqual([]);
});

test("what cannot be read of a policy allows nothing; what cannot be read at all leaves the policy as it was", () => {
  const objects = new Objects("kubernetes", () => []);
  const policy = (spec: object) => ({
    ...of(),
    policies: [{ metadata: { namespace: "shop", name: "p" }, spec }],
  });
  const from = [{ ipBlock: { cidr: "010.0.0.0/8" } }, { podSelector: {} }];
  const [wrong] = objects.replace(policy({ ingress: [{ from, ports: [{ protocol: "QUIC" as "TCP", port: 1 }] }] }));
  expect(wrong).toMatchObject({
    name: "shop/p",
    reason: expect.stringContaining("spec.ingress[0].from[0].ipBlock.cidr: "),
  });
  const [rule] = objects.policies.get("shop/p")?.ingress ?? [];
  expect([rule?.peers?.length, rule?.ports]).toEqual([1, []]);
  const before = objects.policies.get("shop/p");
  expect(objects.replace(policy({ podSelector: [] }))).toHaveLength(1);
  expect(objects.policies.get("shop/p")).toBe(before);
});

test("two pods that share the tag of their uids are told apart by their addresses", () => {
  const [first, second] = uidsOfOneTag();
  const objects = new Objects("kubernetes", () => []);
  objects.place(new Map([[recordTag(first), ["10.32.0.2"]]]));
  const [a, b] = [
    pod(first, { name: "a", addresses: ["10.32.0.1"] }),
    pod(second, { name: "b", addresses: ["10.32.0.2"] }),
  ];
  objects.replace(of(a, b));
  expect(shown(objects)).toEqual([
    ["shop/a", "10.32.0.1", false],
    ["shop/b", "10.32.0.2", true],
  ]);
  objects.replace(of(a));
  objects.place(new Map());
  expect(shown(objects)).toEqual([["shop/a", "10.32.0.1", false]]);
});

/** By the birthday paradox among 32 bits. */
function uidsOfOneTag(): readonly [string, string] {
  const seen = new Map<string, string>();
  for (let n = 0; ; n++) {
    const other = seen.get(recordTag(String(n)));
    if (other !== undefined) return [other, String(n)];
    seen.set(recordTag(String(n)), String(n));
  }
}
