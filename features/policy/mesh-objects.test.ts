/** The labels of containers that hosts without Kubernetes share. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { EventOutput } from "../../base/machine.ts";
import { recordTag } from "../../host/attachment.ts";
import { Compiler } from "./compiler/compile.ts";
import { MeshObjects } from "./mesh-objects.ts";
import { Objects } from "./objects/objects.ts";
import { nearSaid } from "./objects/testing/near-policy.ts";
import { podAt } from "./verdict.ts";

const [a, b] = ["a", "b"].map((digit) => digit.repeat(64) as PeerKey) as [PeerKey, PeerKey];

/** Two hosts that have each other's values at once, although neither is reachable for the other. */
function mesh() {
  const told = new Map<string, Uint8Array | undefined>();
  /** New owners; at first `a` owns 10.32.0.0/16, and `b` owns 10.40.0.0/16. */
  const moved = new Map<string, PeerKey>();
  const ownerOf = (address: string) =>
    moved.get(address) ?? (/^10\.32\.|:a20:/.test(address) ? a : address.startsWith("10.40.") ? b : undefined);
  let addressOwners = { isOwner: (host: PeerKey, address: string) => ownerOf(address) === host };
  const move = (address: string, owner: PeerKey) => {
    moved.set(address, owner);
    addressOwners = { ...addressOwners };
  };
  const logged: EventOutput["facts"][] = [];
  const hosts = [a, b].map((self) => {
    const objects = new Objects("mesh");
    const deps = {
      self,
      values: { get: (name: string) => told.get(name), all: () => told.entries() },
      share: async (name: string, value: Uint8Array | undefined) => told.set(name, value),
      present: () => new Set([self]),
      addressOwners: () => addressOwners,
      event: ({ facts }: EventOutput) => logged.push(facts),
    };
    return { objects, of: new MeshObjects(objects, deps), again: () => new MeshObjects(objects, deps) };
  });
  const read = new Map<string, Uint8Array | undefined>();
  const known = () => {
    const changed = [...told].flatMap(([name, value]) => (read.has(name) && read.get(name) === value ? [] : [name]));
    for (const name of changed) read.set(name, told.get(name));
    for (const host of hosts) {
      host.of.read(changed);
      host.of.review();
    }
    return hosts.map(({ objects }) =>
      [...objects.pods.values()].map(({ id, addresses }) => `${id} ${addresses[0]?.text}`),
    );
  };
  return { first: hosts[0]!, second: hosts[1]!, told, move, logged, known };
}

const web = { namespace: "shop", name: "web", labels: { app: "web" } };
const policy = (name: string, spec = {}) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace: "shop", name },
  spec,
});

test("what other hosts would refuse is not applied, nor is what came with it", async () => {
  const { first, told } = mesh();
  const long = { egress: [{ to: Array.from({ length: 5_000 }, () => ({ ipBlock: { cidr: "10.0.0.0/8" } })) }] };
  for (const [bad, reason] of [
    [policy("no name"), /^shop\/no name: metadata.name: must be /],
    [policy("long", long), /too long/],
  ] as const)
    await expect(first.of.apply([policy("good"), bad])).rejects.toThrow(reason);
  expect([...told]).toEqual([]);
});

test("labels for which there is no room change nothing, and keep no other container from its own", async () => {
  const { first, known } = mesh();
  const many = Array.from({ length: 1_000 }, (_, at) => [`example.com/${"x".repeat(58)}${at}`, "y".repeat(63)]);
  const long = { ...web, labels: Object.fromEntries(many) };
  const wrong = { ...web, labels: { app: "x y" } };
  await first.of.label("c", web, ["10.32.0.1"]);
  for (const container of ["c", "other"]) {
    await expect(first.of.label(container, long, ["10.32.0.2"])).rejects.toThrow(/too long/);
    await expect(first.of.label(container, wrong, ["10.32.0.2"])).rejects.toThrow(/labels\["app"\]: must be /);
  }
  await first.of.label("d", { ...web, name: "db" }, ["10.32.0.3"]);
  expect(known()[1]).toEqual(["shop/web 10.32.0.1", "shop/db 10.32.0.3"]);
});

test("containers of one id and name on two hosts are two", async () => {
  const { first, second, known } = mesh();
  await first.of.label("netns:web", web, ["10.32.0.1"]);
  await second.of.label("netns:web", web, ["10.40.0.1"]);
  const [here, there] = known();
  expect(here).toEqual([
    expect.stringMatching(/^shop\/web@\w+ 10\.32\.0\.1$/),
    expect.stringMatching(/ 10\.40\.0\.1$/),
  ]);
  expect(there).toEqual(here);
  await second.of.forget("netns:web");
  expect(known()).toEqual([["shop/web 10.32.0.1"], ["shop/web 10.32.0.1"]]);
});

test("labels stay when a container gets another address, and go with it", async () => {
  const { first, known } = mesh();
  expect(await first.of.label("c", undefined, ["10.32.0.1"])).toBe(false);
  await first.of.label("c", web, ["10.32.0.1"]);
  expect(await first.of.label("c", undefined, ["10.32.0.2"])).toBe(true);
  expect(known()).toEqual([["shop/web 10.32.0.2"], ["shop/web 10.32.0.2"]]);
  // A router that starts again finds that the container is gone.
  await first.again().recall(["c"]);
  expect(known()[1]).toEqual(["shop/web 10.32.0.2"]);
  first.of = first.again();
  await first.of.recall([]);
  expect(known()[1]).toEqual([]);
});

test.each(["runs", "starts"])(
  "labels that a copy of a host withdraws while its router %s stay in force there, and return",
  async (when) => {
    const { first, known } = mesh();
    await first.of.label("c", web, ["10.32.0.1"]);
    if (when === "starts") first.of = first.again();
    await first.again().recall([]);
    expect(known()).toEqual([["shop/web 10.32.0.1"], []]);
    await first.of.recall(["c"]);
    expect(known()).toEqual([["shop/web 10.32.0.1"], ["shop/web 10.32.0.1"]]);
  },
);

test("a host whose disk was put back tells again of who is here, and takes over what it had told since of them", async () => {
  const { first, told, known } = mesh();
  await first.of.label("stays", web, ["10.32.0.1"]);
  await first.of.label("goes", { ...web, name: "old" }, ["10.32.0.2"]);
  const [[page, earlier]] = [...told] as [[string, Uint8Array]];
  await first.of.forget("goes");
  await first.of.label("came", { ...web, name: "db" }, ["10.32.0.3"]);
  const later = told.get(page);
  const restored = first.again();
  told.set(page, earlier);
  await restored.recall(["stays", "goes", "came"]);
  // Then it hears the mesh.
  told.set(page, later);
  await restored.recall(["stays", "goes", "came"]);
  expect(known()[1]).toEqual(["shop/web 10.32.0.1", "shop/old 10.32.0.2", "shop/db 10.32.0.3"]);
  const said = told.get(page);
  await restored.recall(["stays"]);
  expect(told.get(page)).toBe(said);
});

test("a container's namespace exists with its name for a label, and with those that a user gives it", async () => {
  const { first, second, known } = mesh();
  await first.of.label("c", web, ["10.32.0.1"]);
  known();
  const name = { "kubernetes.io/metadata.name": "shop" };
  expect(second.objects.namespaces).toEqual(new Map([["shop", name]]));
  const metadata = { name: "shop", labels: { team: "sales", "kubernetes.io/metadata.name": "lab" } };
  await first.of.apply([{ apiVersion: "v1", kind: "Namespace", metadata }]);
  known();
  expect(second.objects.namespaces).toEqual(new Map([["shop", { team: "sales", ...name }]]));
});

test("a host labels addresses of its own only, as long as the ring says that they are", async () => {
  const { first, second, move, known } = mesh();
  const addresses = ["10.32.0.1", "fd00::a20:1", "10.40.0.2", "192.0.2.1", "fe80::1"];
  await first.of.label("c", web, addresses);
  known();
  const shown = ({ objects }: typeof first) =>
    [...objects.pods.values()].flatMap((pod) => pod.addresses.map(({ text }) => text));
  expect(shown(first)).toEqual(["10.32.0.1", "fd00::a20:1"]);
  expect(shown(second)).toEqual(["10.32.0.1", "fd00::a20:1"]);
  expect(second.of.review()).toBe(false);
  move("10.40.0.2", a);
  expect(second.of.review()).toBe(true);
  expect(shown(second)).toEqual(["10.32.0.1", "fd00::a20:1", "10.40.0.2"]);
  move("10.32.0.1", b);
  expect(second.of.review()).toBe(true);
  expect(shown(second)).toEqual(["fd00::a20:1", "10.40.0.2"]);
});

test("the labels of an unreachable host count until another host gets its addresses", async () => {
  const { first, move, known } = mesh();
  await first.of.label("c", web, ["10.32.0.1"]);
  expect(known()[1]).toEqual(["shop/web 10.32.0.1"]);
  move("10.32.0.1", b);
  expect(known()[1]).toEqual([]);
});

test("a host cannot replace another host's container by choosing its name", async () => {
  const { first, second, known } = mesh();
  await first.of.label("c", web, ["10.32.0.1"]);
  await second.of.label("d", web, ["10.40.0.1"]);
  await second.of.label("e", { ...web, name: `web@${recordTag(first.of.uidOf("c"))}`, labels: {} }, ["10.40.0.2"]);
  known();
  for (const { objects } of [first, second]) expect(podAt(objects, "10.32.0.1")?.labels).toEqual(web.labels);
  await second.of.forget("e");
  await second.of.forget("d");
  expect(known()).toEqual([["shop/web 10.32.0.1"], ["shop/web 10.32.0.1"]]);
});

test("a host cannot label another host's container by choosing an id with the same hash", async () => {
  const { first, second, known } = mesh();
  const [victim, chosen] = ["c136981", "c39727"];
  expect(recordTag(first.of.uidOf(victim))).toBe(recordTag(second.of.uidOf(chosen)));
  await second.of.label(chosen, web, []);
  known();
  // Also as a tag: the interface of a pod has one in its record.
  for (const key of [first.of.uidOf(victim), recordTag(first.of.uidOf(victim))]) {
    first.objects.place(new Map([[key, ["10.32.0.1"]]]));
    expect(podAt(first.objects, "10.32.0.1")).toBeUndefined();
  }
});

test("a value that cannot be read costs itself alone, and is logged once", async () => {
  const { first, second, told, logged, known } = mesh();
  await first.of.label("c", web, ["10.32.0.1"]);
  await first.of.apply([policy("good")]);
  const deep = `${"[".repeat(50_000)}${"]".repeat(50_000)}`;
  const container = `{"id":"d","namespace":"shop","name":"db","labels":{},"addresses":["10.40.0.2"]`;
  const values = {
    [`${b}/containers`]: `[${container},"labels":${deep}},${container},"unknown":${deep}}]`,
    "policy/shop/deep": deep,
    "policy/shop": "{}",
    "policy/shop/misspelt": '{"podSelector":{},"ingress":[{"form":[]}]}',
    "namespace/shop": `{"a":${deep}}`,
    "namespace/lab": "not JSON",
  };
  for (const [name, text] of Object.entries(values)) told.set(name, Buffer.from(text));
  expect(known()[1]).toEqual(["shop/web 10.32.0.1", "shop/db 10.40.0.2"]);
  expect([...second.objects.policies.keys()]).toEqual(["shop/good", "shop/misspelt"]);
  expect(second.objects.policies.get("shop/misspelt")?.ingress).toEqual([]);
  expect([...second.objects.namespaces.keys()]).toEqual(["shop"]);
  expect(logged).toHaveLength(2 * Object.keys(values).length);
  known();
  expect(logged).toHaveLength(2 * Object.keys(values).length);
});

test("whatever members tell, it is read and compiled", () => {
  const names = fc.constantFrom(`${a}/containers`, "policy/shop/p", "policy/shop/q/r", "namespace/shop", "namespace/");
  fc.assert(
    fc.property(fc.array(fc.tuple(names, nearSaid), { maxLength: 5 }), (values) => {
      const { first, told, known } = mesh();
      for (const [name, value] of values) told.set(name, Buffer.from(JSON.stringify(value)));
      known();
      first.objects.place(new Map([...first.objects.pods.keys()].map((uid) => [uid, ["10.32.0.1"]])));
      new Compiler().compile(first.objects);
    }),
  );
});

test("a write that the mesh refuses fails each time, and says how much of a file was applied", async () => {
  const told = new Map<string, Uint8Array | undefined>();
  const objects = new MeshObjects(new Objects(), {
    self: a,
    values: { get: (name) => told.get(name), all: () => told.entries() },
    async share(name, value) {
      if (told.size > 0) throw apiError("SHARED_VALUES_FULL", "no room");
      told.set(name, value);
    },
    addressOwners: () => undefined,
    event: () => {},
  });
  const manifests = ["one", "two"].map((name) => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } }));
  await expect(objects.apply(manifests)).rejects.toThrow("only the first 1 of 2 objects, and not namespace/two");
  const label = () => objects.label("c", { namespace: "one", name: "db", labels: { app: "db" } }, ["10.32.0.1"]);
  await expect(label()).rejects.toThrow("no room");
  await expect(label()).rejects.toThrow("no room");
});
