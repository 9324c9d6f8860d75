/** Without Kubernetes a Deny of pods also matches strangers: in the compiled rules, and in the verdicts that users are shown. */
import { expect, test } from "vitest";
import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import { hostOwner } from "../../features/containers/owners.ts";
import { a, b, MemoryMesh, rowOf } from "../../features/containers/testing/memory-mesh.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { MeshObjects, uidOf } from "../../features/policy/mesh-objects.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { endsMeant } from "../../features/policy/policy-view.ts";
import { decisionOn, relationOf } from "../../features/policy/verdict.ts";
import { lets } from "./interpret.ts";

const selecting = (app: string) => ({ pods: { podSelector: { matchLabels: { app } } } });
const labelled = (app: string) => ({ labelled: { namespace: "shop", labels: { app } } });
const [db4, db6] = ["10.32.0.1", "fd00::a20:1"];

/** The database on `a` denies `web` in both directions, and cannot connect to 10.40.9.0/24. */
async function guardedDatabase() {
  const mesh = new MemoryMesh();
  const [here, there] = [mesh.launch(a), mesh.launch(b)];
  const [objects, compiler] = [new Objects("mesh", () => []), new Compiler()];
  const reader = new MeshObjects(objects, { ...here.context, directory: here.directory, event: () => {} });
  here.directory.watch((change) => reader.readContainers(change));
  here.context.watchValues((names) => reader.read(names));
  await here.put(rowOf("db", db4, labelled("db")));
  objects.place(new Map([[uidOf(a, "db"), [db4, db6]]]));
  objects.setPodRanges(["10.32.0.0/12", "fd00::/96"]);
  const ingress = [{ action: "Deny", from: [selecting("web")] }];
  const egress = [{ action: "Deny", to: [selecting("web"), { networks: ["10.40.9.0/24"] }] }];
  const spec = { tier: "Admin", priority: 1, subject: selecting("db"), ingress, egress };
  const [apiVersion, kind] = ["policy.networking.k8s.io/v1alpha2", "ClusterNetworkPolicy"];
  await reader.apply([{ apiVersion, kind, metadata: { name: "guard" }, spec }]);
  const service = { protocol: "TCP", port: 80 } as const;
  const passes = (from: string, to: string) => {
    const isPassed = lets(wholeOf(compiler.compile(objects).rules.values()), { from, to, ...service });
    const shown = decisionOn(relationOf(objects, endsMeant(objects, from, to, "mesh"), []), service);
    expect(shown.verdict !== "denied", `the verdict on ${from} to ${to}`).toBe(isPassed);
    return isPassed;
  };
  const open = (peer: string, db = peer.includes(":") ? db6 : db4) =>
    [passes(peer, db) ? "in" : [], passes(db, peer) ? "out" : []].flat().join();
  return { there, open, rules: () => compiler.compile(objects).rules };
}

test("only known containers and hosts, and addresses outside the range, escape a Deny of pods", async () => {
  const { there, open } = await guardedDatabase();
  await there.put(rowOf("web", "10.40.0.1", labelled("web")));
  await there.put(rowOf("other", "10.40.0.2", labelled("other")));
  await there.put(rowOf("plain", "10.40.0.3"));
  await there.put(rowOf("in-denied-network", "10.40.9.1"));
  there.allocations.push({ owner: hostOwner, addresses: [parseAddressWithPrefix("10.40.0.4/12") as Cidr] });
  await there.record.publish(hostOwner.container);
  const expected = {
    "10.40.0.1": "",
    "10.40.0.2": "in,out",
    "10.40.0.3": "in,out",
    "10.40.9.1": "in",
    "10.40.0.4": "in,out",
    "fd00::a28:4": "in,out",
    "10.40.0.5": "",
    "fd00::a28:5": "",
    "192.0.2.1": "in,out",
  };
  expect(Object.fromEntries(Object.keys(expected).map((peer) => [peer, open(peer)]))).toEqual(expected);
  await there.put(rowOf("plain", "10.40.0.3", labelled("web")));
  expect(open("10.40.0.3")).toBe("");
  there.table.remove([rowOf("other", "10.40.0.2").hostInterface]);
  await there.record.publish("other");
  expect(open("10.40.0.2")).toBe("");
});

test("one more container without labels changes only the maps of peers", async () => {
  const { there, rules } = await guardedDatabase();
  await there.put(rowOf("first", "10.40.0.1"));
  const before = rules();
  await there.put(rowOf("second", "10.40.0.2"));
  const changed = [...rules()].flatMap(([name, group]) => (before.get(name) === group ? [] : name));
  expect(changed).toEqual(["egress_peers", "ingress_peers"]);
});
