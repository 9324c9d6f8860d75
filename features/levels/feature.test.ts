/** Which records close a scope, on which hosts, and what the policies then say. */
import { expect, test } from "vitest";
import { featureLevel } from "../../api/feature-level.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import { kindOf } from "../../router/core/shared-values.ts";
import type { FeatureContext } from "../feature.ts";
import { policiesOn } from "../policy/compiler/subjects.ts";
import { MeshObjects, type MeshObjectsDeps } from "../policy/mesh-objects.ts";
import { Objects } from "../policy/objects/objects.ts";
import { routeApprovals } from "../subnet-routes/approval.ts";
import { home, laptop, office, TestMesh } from "../testing/test-mesh.ts";
import { announcedLevel, hostLevels } from "./announcement.ts";
import { FeatureLevels } from "./feature.ts";

const next = featureLevel + 1;
const needing = (scope: unknown, level: unknown = next) => ({ $needs: { level, scope } });
const names = { [home]: "home", [office]: "office", [laptop]: "laptop" };

/** The router of `home`, in a mesh in which `office` has the next level. */
async function launch(stored: Readonly<Record<string, unknown>> = {}) {
  const mesh = new TestMesh();
  const set = (name: string, json: unknown) =>
    mesh.set(name, json === undefined ? undefined : Buffer.from(JSON.stringify(json)));
  for (const [name, json] of Object.entries({ [hostLevels.nameOf({ host: office })]: { level: next }, ...stored }))
    set(name, json);
  const hosts = Object.entries(names).map(([peer, name]) => ({ peer, name, state: "member", terms: noTerms }));
  const context = { ...mesh.launch(home), members: () => ({ hosts }) } as unknown as FeatureContext;
  const levels = new FeatureLevels(context, kindOf);
  const objects = new Objects("mesh", () => []);
  const policies = new MeshObjects(objects, { ...context, directory: { all: () => [] } } as unknown as MeshObjectsDeps);
  await policies.apply(["shop", "blog"].map((name) => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } })));
  policies.readAll();
  policies.setClosures(levels.closures.get());
  context.watchValues((changed) => policies.read(changed));
  levels.closures.watch(() => policies.setClosures(levels.closures.get()));
  await levels.begin();
  /** The containers, as `NAMESPACE@HOST`, whose first rule in both directions denies everything. */
  const closed = () =>
    ["shop", "blog"].flatMap((namespace) =>
      Object.values(names).flatMap((host) => {
        const labels = { "weave.host": host };
        const pod = { id: "", namespace, labels, ports: [], addresses: [], peerAddresses: [], isHere: false };
        const isClosed = (["ingress", "egress"] as const).every((direction) => {
          const rule = policiesOn(direction, pod, objects)[0]?.[direction]?.[0];
          return rule?.action === "Deny" && rule.peers === undefined && rule.ports === undefined;
        });
        return isClosed ? `${namespace}@${host}` : [];
      }),
    );
  return { mesh, context, levels, objects, policies, set, closed };
}

const oldInShop = ["shop@home", "shop@laptop"];
const allOld = [...oldInShop, "blog@home", "blog@laptop"];
const inShop = ["shop@home", "shop@office", "shop@laptop"];
const all = [...inShop, "blog@home", "blog@office", "blog@laptop"];
const cluster = { tier: "Admin", priority: 0, subject: { namespaces: {} } };

test.each([
  ["a newer policy", "policy/shop/db", needing("namespace/shop"), oldInShop],
  ["a newer cluster policy", "cluster-policy/all", { ...cluster, ...needing("containers") }, allOld],
  ["a newer kind of policy", "rate-limit/shop/db", needing("namespace/shop"), oldInShop],
  ["an unknown scope", "rate-limit/db", needing("zone/db"), allOld],
  ["an unknown kind with the scope of an allowlist", "rate-limit/db", needing("network/db"), allOld],
  ["a malformed envelope", "rate-limit/db", needing(7, "two"), allOld],
  ["an unknown kind that claims a known level", "rate-limit/db", needing("namespace/shop", featureLevel), inShop],
  [
    "an unknown operator",
    "policy/shop/db",
    { podSelector: { matchExpressions: [{ key: "a", operator: "?" }] } },
    inShop,
  ],
  ["an unknown field in a rule", "cluster-policy/all", { ...cluster, ingress: [{ log: true }] }, all],
  ["a newer approval", `route/${office}/10.1.0.0/16`, needing("approval"), []],
])("%s closes its scope on the hosts that cannot read it, even after a restart", async (_, name, json, expected) => {
  const running = await launch();
  running.set(name, json);
  for (const { mesh, levels, closed, set } of [running, await launch({ [name]: json })]) {
    expect(closed()).toEqual(expected);
    expect(levels.warnings()).toEqual([expect.stringMatching(`^${name} .*Upgrade weave on home`)]);
    expect(await mesh.settled()).toMatchObject([{ reason: levels.problem() }]);
    set(name, undefined);
    expect([closed(), levels.problem(), await mesh.settled()]).toEqual([[], undefined, []]);
  }
});

test("a host says that it blocks a scope only while its rules are in force", async () => {
  const { context, levels } = await launch({ "policy/shop/db": needing("namespace/shop") });
  const kernel = { name: "the packet filter", problem: "rejected" as string | undefined, pending: () => undefined };
  context.barrier.track(kernel);
  expect(levels.problem()).toContain(", but home may have failed to block all traffic to and from its containers in");
  kernel.problem = undefined;
  expect(levels.problem()).toContain(", so home is blocking all traffic to and from its containers in namespace shop.");
});

test("an unreadable allowlist closes no policy's scope, and puts only the allowlists in doubt", async () => {
  const { context, levels, closed } = await launch({ "allowlist/0123456789abcdef/ci": needing("network/ci") });
  expect(closed()).toEqual([]);
  expect(levels.problem()).toContain("so home is blocking its containers' connections out of network ci.");
  expect([context.barrier.failures("allowlists").length, context.barrier.failures("policies").length]).toEqual([1, 0]);
});

test("an unreadable namespace closes all containers, because any rule may deny peers by its labels", async () => {
  const { set, levels } = await launch();
  set("namespace/shop", { team: 7 });
  expect(levels.closures.get()).toMatchObject([{ namespace: undefined, isClosedHere: true, otherHosts: [] }]);
});

test.each([
  ["a member's own value", `${office}/rate-limit`, needing("containers")],
  ["an admin's unknown kind without an envelope", "motd/all", {}],
  ["a policy whose level this host has", "policy/shop/db", needing("namespace/shop", featureLevel)],
])("%s closes nothing here", async (_, name, json) => {
  const { levels, closed } = await launch({ [name]: json });
  expect([closed().filter((container) => container.endsWith("@home")), levels.problem()]).toEqual([[], undefined]);
});

test("a newer approval grants nothing", () => {
  const read = (level: number) => routeApprovals.read(Buffer.from(JSON.stringify(needing("approval", level))));
  expect([read(featureLevel), read(next)]).toEqual([{}, undefined]);
});

test("a closure replaces the previous version of a policy, and gives way to the next", async () => {
  const { set, closed, objects } = await launch({ "policy/shop/db": {} });
  set("policy/shop/db", needing("namespace/shop"));
  expect([closed(), [...objects.policies.keys()]]).toEqual([oldInShop, ["shop/db"]]);
  set("policy/shop/db", {});
  expect([closed(), objects.policies.get("shop/db")?.tier]).toEqual([[], "NetworkPolicy"]);
});

test("a newer host names a closure after its policy", async () => {
  const { policies, objects } = await launch({ "policy/shop/db": {} });
  policies.setClosures([{ name: "policy/shop/db", namespace: "shop", isClosedHere: false, otherHosts: ["laptop"] }]);
  expect([...objects.policies.keys()]).toEqual(["shop/db", "shop/db:outdated-host"]);
});

test("an admin can remove a record of an unknown kind by the id of its closure", async () => {
  const { policies, objects, closed } = await launch({ "rate-limit/db": needing("containers") });
  expect([...objects.policies.keys()]).toEqual(["rate-limit:db"]);
  expect([await policies.withdraw({ name: "rate-limit:db" }), closed()]).toEqual([true, []]);
});

test("a downgraded host takes back its announcement, and is named in a refusal", async () => {
  const { context, levels } = await launch({ [hostLevels.nameOf({ host: home })]: { level: next } });
  expect(announcedLevel(context.values, home as PeerKey)).toBe(featureLevel);
  expect(() => levels.refuseOutdated([{ what: "a", level: 1 }])).not.toThrow();
  expect(() =>
    levels.refuseOutdated([
      { what: "a", level: 1 },
      { what: "b", level: next },
    ]),
  ).toThrow(`b requires feature level ${next}, but home, laptop are running an older version`);
});
