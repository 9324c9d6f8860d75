/** The policies of a mesh, and the labelled containers of its directory. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { apiError } from "../../api/error.ts";
import type { EventOutput } from "../../base/machine.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { settingsOf } from "../containers/settings.ts";
import { a, b, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { Compiler } from "./compiler/compile.ts";
import { MeshObjects, uidOf } from "./mesh-objects.ts";
import { Objects } from "./objects/objects.ts";
import { nearSaid } from "./objects/testing/near-policy.ts";
import { endsMeant } from "./policy-view.ts";
import { podAt } from "./verdict.ts";

const web = { name: "web", labelled: { namespace: "shop", labels: { app: "web" } } };

function twoHosts() {
  const mesh = new MemoryMesh();
  const logged: EventOutput["facts"][] = [];
  const hosts = [a, b].map((key) => {
    const { context, directory, put, table, record } = mesh.launch(key);
    const objects = new Objects("mesh", () => []);
    const of = new MeshObjects(objects, { ...context, directory, event: ({ facts }) => logged.push(facts) });
    directory.watch((change) => of.readContainers(change));
    context.watchValues((names) => of.read(names));
    const start = (id: string, address: string, more: Partial<EndpointRow> = {}) =>
      put(rowOf(id, address, { ...web, ...more }));
    const stop = (id: string, name = "ethwe") => {
      table.remove([rowOf(id, "10.0.0.1", { interface: name }).hostInterface]);
      return record.publish(id);
    };
    return { objects, of, start, stop };
  });
  const known = () =>
    hosts.map(({ objects }) =>
      Array.from(
        objects.pods.values(),
        ({ id, peerAddresses }) =>
          `${id} ${peerAddresses
            .map(({ text }) => text)
            .toSorted()
            .join()}`,
      ),
    );
  return { mesh, first: hosts[0]!, second: hosts[1]!, logged, known };
}

const policy = (name: string, spec = {}) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace: "shop", name },
  spec,
});

test("what other hosts would refuse is not applied, nor is what came with it", async () => {
  const { first, mesh } = twoHosts();
  const long = { egress: [{ to: Array.from({ length: 5_000 }, () => ({ ipBlock: { cidr: "10.0.0.0/8" } })) }] };
  for (const [bad, reason] of [
    [policy("no name"), /^shop\/no name: metadata.name: must be /],
    [policy("long", long), /too large/],
  ] as const)
    await expect(first.of.apply([policy("good"), bad])).rejects.toThrow(reason);
  expect([...mesh.values]).toEqual([]);
});

test("containers of one id and name on two hosts are two", async () => {
  const { first, second, known } = twoHosts();
  await first.start("web", "10.32.0.1");
  await second.start("web", "10.40.0.1");
  const [here, there] = known();
  expect(here).toEqual(["shop/web 10.32.0.1", "shop/web 10.40.0.1"]);
  expect(() => endsMeant(first.objects, "web", "10.32.0.9", "mesh")).toThrow("several containers are named shop/web");
  expect(there).toEqual(here);
  await second.stop("web");
  expect(known()).toEqual([["shop/web 10.32.0.1"], ["shop/web 10.32.0.1"]]);
});

test("a pod has the addresses of its present interfaces, as long as its host owns them", async () => {
  const { mesh, first, known } = twoHosts();
  await first.start("c", "10.32.0.1");
  await first.start("c", "10.32.0.2", { interface: "second" });
  await first.start("c", "192.0.2.1", { interface: "outside" });
  await first.start("c", "10.40.0.2", { interface: "foreign" });
  expect(known()).toEqual([["shop/web 10.32.0.1,10.32.0.2"], ["shop/web 10.32.0.1,10.32.0.2"]]);
  await first.stop("c", "second");
  await mesh.move("10.40.0.2", a);
  await mesh.move("10.32.0.1", b);
  expect(known()[1]).toEqual(["shop/web 10.40.0.2"]);
});

test("a pod has the signed name of its host as a label, whatever the host says", async () => {
  const { first, second } = twoHosts();
  await first.start("c", "10.32.0.1", { labelled: { namespace: "shop", labels: { "weave.host": "office" } } });
  expect(podAt(second.objects, "10.32.0.1")?.labels).toEqual({ "weave.host": "home" });
  await first.start("bare", "10.32.0.2", { labelled: undefined });
  expect(podAt(second.objects, "10.32.0.2")).toMatchObject({ namespace: "default", labels: { "weave.host": "home" } });
});

test("a container's namespace exists with its name for a label, and with those that a user gives it", async () => {
  const { mesh, first, second } = twoHosts();
  await first.start("c", "10.32.0.1");
  const name = { "kubernetes.io/metadata.name": "shop" };
  expect(second.objects.namespaces).toEqual(new Map([["shop", name]]));
  const metadata = { name: "shop", labels: { team: "sales", "kubernetes.io/metadata.name": "lab" } };
  await first.of.apply([{ apiVersion: "v1", kind: "Namespace", metadata }]);
  expect(second.objects.namespaces).toEqual(new Map([["shop", { team: "sales", ...name }]]));
  mesh.set("namespace/shop", undefined);
  expect(second.objects.namespaces).toEqual(new Map([["shop", name]]));
  await first.stop("c");
  expect(second.objects.namespaces.size).toBe(0);
});

test("a host cannot replace another host's container by choosing its name", async () => {
  const { first, second, known } = twoHosts();
  await first.start("c", "10.32.0.1");
  await second.start("d", "10.40.0.1");
  const labelled = { namespace: "shop", labels: {} };
  await second.start("e", "10.40.0.2", { labelled });
  for (const { objects } of [first, second]) expect(podAt(objects, "10.32.0.1")?.labels).toMatchObject({ app: "web" });
  await second.stop("e");
  await second.stop("d");
  expect(known()).toEqual([["shop/web 10.32.0.1"], ["shop/web 10.32.0.1"]]);
});

test("a host cannot label another host's container by choosing an id with the same hash", async () => {
  const { first, second } = twoHosts();
  const [victim, chosen] = ["c136981", "c39727"];
  expect(recordTag(uidOf(a, victim))).toBe(recordTag(uidOf(b, chosen)));
  await second.start(chosen, "10.40.0.1");
  // Also as a tag: the interface of a pod has one in its row.
  for (const key of [uidOf(a, victim), recordTag(uidOf(a, victim))]) {
    first.objects.place(new Map([[key, ["10.32.0.1"]]]));
    expect(podAt(first.objects, "10.32.0.1")).toBeUndefined();
  }
});

test("no part of an invalid value is enforced, and it is logged once", async () => {
  const { mesh, first, second, logged } = twoHosts();
  await first.start("c", "10.32.0.1");
  await first.of.apply([policy("good")]);
  const deep = `${"[".repeat(50_000)}${"]".repeat(50_000)}`;
  const values = {
    "policy/shop/deep": deep,
    "policy/shop": "{}",
    "policy/shop/misspelt": '{"podSelector":{},"ingress":[{"form":[]}]}',
    "namespace/shop": `{"a":${deep}}`,
    "namespace/lab": "not JSON",
  };
  for (const [name, text] of Object.entries(values)) mesh.set(name, Buffer.from(text));
  expect([...second.objects.policies.keys()]).toEqual(["shop/good"]);
  expect([...second.objects.namespaces.keys()]).toEqual(["shop"]);
  expect(logged).toHaveLength(2 * Object.keys(values).length);
});

test("whatever members tell, it is read and compiled", async () => {
  const names = fc.constantFrom(`${b}/endpoints/0`, "policy/shop/p", "policy/shop/q/r", "namespace/shop", "namespace/");
  await fc.assert(
    fc.property(fc.array(fc.tuple(names, nearSaid), { maxLength: 5 }), async (values) => {
      const { first, mesh } = twoHosts();
      await first.start("c", "10.32.0.1");
      for (const [name, value] of values) mesh.set(name, Buffer.from(JSON.stringify(value)));
      first.objects.place(new Map([[uidOf(a, "c"), ["10.32.0.1"]]]));
      new Compiler().compile(first.objects);
    }),
  );
});

test("a write that the mesh refuses says how much of a file was applied", async () => {
  const { mesh, first, second } = twoHosts();
  const read = second.of.read.bind(second.of);
  second.of.read = (names) => {
    mesh.refusal = apiError("SHARED_VALUES_FULL", "no room");
    return read(names);
  };
  const manifests = ["one", "two"].map((name) => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } }));
  await expect(first.of.apply(manifests)).rejects.toThrow("only the first 1 of 2 objects; cannot apply namespace/two");
});

test("a label that policies cannot see is a warning only if a policy of its namespace tests for its key", async () => {
  const { first } = twoHosts();
  const fromLabels = settingsOf({ app: "web", "traefik.rule": "Host(`example.com`)" });
  const description = { id: "web", name: "web", runtime: "docker", fromLabels, fromAttach: {} } as const;
  const row = rowOf("web", "10.32.0.1", { ...web, description });
  const testing = (key: string) => ({ podSelector: { matchExpressions: [{ key, operator: "Exists" }] } });
  await first.of.apply([policy("other", testing("tier"))]);
  expect(first.of.warnings([row])).toEqual([]);
  await first.of.apply([policy("routed", testing("traefik.rule"))]);
  expect(first.of.warnings([row])).toEqual([
    expect.stringContaining("shop/routed cannot match the traefik.rule label of web"),
  ]);
  expect(first.of.warnings([{ ...row, labelled: { namespace: "blog", labels: {} } }])).toEqual([]);
});
