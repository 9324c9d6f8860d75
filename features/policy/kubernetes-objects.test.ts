/** Objects from the Kubernetes agent survive a restart in a real store. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterAll, beforeEach, expect, test } from "vitest";
import type { PolicyObject, PolicyObjects } from "../../api/policy-types.ts";
import { SqliteStore } from "../../base/store.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import { Compiler } from "./compiler/compile.ts";
import { KubernetesObjects } from "./kubernetes-objects.ts";
import { Objects } from "./objects/objects.ts";

const directory = mkdtempSync(join(tmpdir(), "weave-policy-store-"));
let file: string;
let count = 0;
beforeEach(() => {
  file = join(directory, `${count++}.db`);
});
afterAll(() => rmSync(directory, { recursive: true }));

const none: PolicyObjects = { namespaces: [], pods: [], policies: [], clusterPolicies: [], nodes: [] };
const removed = { namespaces: [], pods: [], policies: [] };
const pod = (name: string) => ({ uid: `u-${name}`, namespace: "shop", name, labels: {}, addresses: [], ports: [] });
const policy = (name: string, spec: object = {}) =>
  ({ metadata: { namespace: "shop", name }, spec: { podSelector: {}, ...spec } }) as PolicyObject;

/** Calls `work` as one router would, and returns the objects that the next router finds; undefined: none were ever sent. */
function afterRestart(work: (router: KubernetesObjects) => void): PolicyObjects | undefined {
  const store = SqliteStore.open(file);
  work(new KubernetesObjects(new Objects("kubernetes", () => []), store, () => {}));
  store.close();
  const next = SqliteStore.open(file);
  const objects = new Objects("kubernetes", () => []);
  const isKnown = new KubernetesObjects(objects, next, () => {}).readStored();
  next.close();
  return isKnown ? objects.given() : undefined;
}

const namesIn = ({ pods, policies }: PolicyObjects = none) => [
  ...pods.map(({ name }) => name),
  ...policies.map(({ metadata }) => metadata.name),
];

test("a router knows whether the agent ever sent objects", () => {
  expect(afterRestart(() => {})).toBeUndefined();
  expect(afterRestart((router) => router.replace({ objects: none, refused: [] }))).toEqual(none);
});

test("the next router has all objects and the changes since", () => {
  const found = afterRestart((router) => {
    router.replace({ objects: { ...none, pods: [pod("old")] }, refused: [] });
    const objects = { ...none, pods: [pod("a"), pod("b")], policies: [policy("deny")] };
    router.replace({ objects, refused: [] });
    router.change({ set: { ...none, pods: [pod("c")] }, removed: { ...removed, pods: ["shop/a"] } }, []);
  });
  expect(namesIn(found)).toEqual(["b", "c", "deny"]);
});

test("a policy that cannot be read leaves the one before in force, also after a restart", () => {
  const found = afterRestart((router) => {
    router.replace({ objects: { ...none, policies: [policy("deny")] }, refused: [] });
    const unreadable = policy("deny", { podSelector: 7 });
    expect(router.change({ set: { ...none, policies: [unreadable] }, removed }, []).refused).toHaveLength(1);
  });
  expect(found?.policies).toEqual([policy("deny")]);
});

test("after a failed write the next one has everything", () => {
  const found = afterRestart((router) => {
    router.replace({ objects: { ...none, pods: [pod("a")] }, refused: [] });
    const other = new DatabaseSync(file);
    other.exec("BEGIN IMMEDIATE");
    router.change({ set: { ...none, pods: [pod("b")] }, removed }, []);
    other.close();
    router.change({ set: { ...none, pods: [pod("c")] }, removed }, []);
  });
  expect(namesIn(found)).toEqual(["a", "b", "c"]);
});

const guard = (name: string, priority = 1) =>
  ({ metadata: { name }, spec: { tier: "Admin", priority, subject: { namespaces: {} } } }) as const;

test("the next router has ClusterNetworkPolicies and nodes, as they were in force", () => {
  const node = (name: string) => ({ name, labels: {}, addresses: ["192.0.2.1"], meshAddresses: [] });
  const found = afterRestart((router) => {
    const objects = { ...none, clusterPolicies: [guard("a"), guard("b")], nodes: [node("m")] };
    router.replace({ objects, refused: [] });
    const set = { ...none, clusterPolicies: [guard("b", -1), guard("c")], nodes: [node("n")] };
    const answer = router.change({ set, removed: { ...removed, clusterPolicies: ["a"], nodes: ["m"] } }, []);
    expect(answer.refused).toMatchObject([{ kind: "clusterPolicies", name: "b" }]);
  });
  expect(found).toEqual({ ...none, clusterPolicies: [guard("b"), guard("c")], nodes: [node("n")] });
});

test("with ClusterNetworkPolicies a pod is known only when its namespace is", () => {
  const objects = new Objects("kubernetes", () => []);
  const known = [[], [{ name: "shop", labels: {} }]].map((namespaces) => {
    objects.replace({ ...none, namespaces, pods: [pod("a")], clusterPolicies: [guard("a")] });
    return objects.has(recordTag("u-a"));
  });
  expect(known).toEqual([false, true]);
});

test("a pod that was deleted but still runs does not escape its policies when the router restarts", () => {
  const found = afterRestart((router) => {
    const policies = [policy("jail", { policyTypes: ["Egress"] })];
    router.replace({ objects: { ...none, pods: [pod("a")], policies }, refused: [] });
    router.change({ set: none, removed: { ...removed, pods: ["shop/a"] } }, []);
  });
  const [objects, compiler] = [new Objects("kubernetes", () => []), new Compiler()];
  objects.replace(found ?? none);
  objects.place(new Map([[recordTag("u-a"), ["10.32.0.1"]]]));
  expect(compiler.compile(objects)).toMatchObject({
    restricted: new Set(["10.32.0.1"]),
    closed: new Set(["10.32.0.1"]),
  });
  objects.place(new Map());
  expect(compiler.compile(objects).rules.size).toBe(0);
});

test("a policy with countless invalid parts causes only a few warnings", () => {
  const from = Array.from({ length: 1_000 }, () => ({ ipBlock: { cidr: "010.0.0.0/8" } }));
  const refused = new Objects("kubernetes", () => []).replace({
    ...none,
    policies: [policy("p", { ingress: [{ from }] })],
  });
  expect(refused).toHaveLength(11);
  expect(refused.at(-1)?.reason).toBe("990 more parts of this object are invalid");
});
