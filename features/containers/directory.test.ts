/** From one host's table, through its record, into another host's directory. */
import { expect, test } from "vitest";
import { apiError } from "../../api/error.ts";
import { externOwner } from "./owners.ts";
import { pagesMin } from "./record-entry.ts";
import { a, b, type MemoryHost, MemoryMesh, rowOf } from "./testing/memory-mesh.ts";

const labelled = { namespace: "shop", labels: { app: "db" } };
const known = ({ directory }: MemoryHost) =>
  directory
    .all()
    .map(({ id, addresses }) => `${id} ${addresses.join()}`)
    .toSorted();

const warningsOf = ({ controllers }: MemoryHost) => controllers.warnings().map(({ text }) => text);

/** As many containers as fit before the record gets more than its first pages. */
const residentCount = 16 * pagesMin;

async function addResidents(home: MemoryHost): Promise<void> {
  for (let at = 0; at < residentCount; at++) home.table.commit(rowOf(`r${at}`, `10.32.${1 + (at >> 8)}.${at & 255}`));
  await home.record.publish("r0");
}

function twoHosts() {
  const mesh = new MemoryMesh();
  return { mesh, home: mesh.launch(a), office: mesh.launch(b) };
}

test("an entry stays without its host, also over a restart of the reader, until the host loses the address", async () => {
  const { mesh, home } = twoHosts();
  await home.put(rowOf("db", "10.32.0.1", { labelled }));
  const office = mesh.launch(b);
  expect(office.directory.at("10.32.0.1")).toMatchObject({ id: "db", host: a, hostName: "home", labelled });
  await mesh.move("10.32.0.1", b);
  expect([known(office), office.directory.at("10.32.0.1")]).toEqual([[], undefined]);
  // Its own policies must still protect it.
  expect(known(home)).toEqual(["db "]);
  await mesh.move("10.32.0.1", a);
  expect(known(office)).toEqual(["db 10.32.0.1"]);
});

test("the entries of a host leave with the host", async () => {
  const { mesh, home, office } = twoHosts();
  await home.put(rowOf("db", "10.32.0.1"));
  mesh.members.delete(a);
  mesh.membersChanged();
  expect(known(office)).toEqual([]);
});

test("neither a container nor a name of one host says whose another host's address is", async () => {
  const { home, office } = twoHosts();
  await home.put(rowOf("db", "10.32.0.1"));
  await office.put(rowOf("thief", "10.32.0.1"));
  await home.names.add(externOwner, { name: "x.w", source: "user", given: { network: 0, addresses: ["10.32.0.1"] } });
  for (const { directory } of [home, office]) expect(directory.at("10.32.0.1")?.id).toBe("db");
});

test("pages from before a restore, or from a copy of the host, never enter its directory, and are replaced", async () => {
  const { mesh, home, office } = twoHosts();
  await home.put(rowOf("old", "10.32.0.1"));
  const backup = new Map(mesh.values);
  home.table.remove([rowOf("old", "10.32.0.1").hostInterface]);
  await home.put(rowOf("db", "10.32.0.2", { labelled }));
  for (const [name, value] of backup) mesh.set(name, value);
  mesh.set(`${a}/endpoints/77`, [...backup.values()][0]);
  const restored = mesh.launch(a, home.files);
  expect(restored.directory.all()).toMatchObject([{ id: "db", labelled }]);
  await restored.record.begin();
  expect(known(office)).toEqual(["db 10.32.0.2"]);
});

test("a page that a copy of the host writes while the router runs is replaced, each time", async () => {
  const { mesh, home, office } = twoHosts();
  await home.put(rowOf("old", "10.32.0.1"));
  const copy = new Map(mesh.values);
  home.table.remove([rowOf("old", "10.32.0.1").hostInterface]);
  await home.put(rowOf("db", "10.32.0.2"));
  for (let round = 0; round < 2; round++) {
    for (const name of mesh.values.keys()) mesh.set(name, copy.get(name));
    expect(known(office)).toEqual(["old 10.32.0.1"]);
    await mesh.settled();
    expect(known(office)).toEqual(["db 10.32.0.2"]);
  }
});

test("a restart sends nothing, one more container little, and no container is missing while pages split and join", async () => {
  const { mesh, home, office } = twoHosts();
  await addResidents(home);
  const rows = Array.from({ length: 40 }, (_, at) => rowOf(`c${at}`, `10.32.0.${at + 1}`));
  const changes: number[] = [];
  office.directory.watch(({ added, removed }) => changes.push(added.length - removed.length));
  let bytes = 0;
  office.context.watchValues((names) => {
    bytes += mesh.values.get([...names].join())?.length ?? 0;
  });
  for (const row of rows) await home.put(row);
  expect(changes).toEqual(rows.map(() => 1));
  expect(bytes / rows.length).toBeLessThan(6_000);
  bytes = 0;
  const again = mesh.launch(a, home.files);
  await again.record.begin();
  expect(bytes).toBe(0);
  changes.length = 0;
  for (const row of rows) {
    again.table.remove([row.hostInterface]);
    await again.record.publish(row.containerId);
  }
  expect(changes).toEqual(rows.map(() => -1));
});

test("a host that keeps replacing 250 containers uses a fixed number of records, far below a confined host's limit", async () => {
  const { mesh, home, office } = twoHosts();
  for (const round of ["a", "b", "c"]) {
    home.table.remove(home.table.all().map(({ hostInterface }) => hostInterface));
    for (let at = 1; at <= 250; at++) home.table.commit(rowOf(`${round}${at}`, `10.32.0.${at}`, { labelled }));
    await home.record.publish(`${round}1`);
    expect(known(office)).toEqual(known(home));
  }
  // Withdrawn pages count too.
  expect(mesh.values.size).toBeLessThanOrEqual(64);
});

test("a page that the mesh refuses fails its caller, is a warning, and is sent later", async () => {
  const { mesh, home, office } = twoHosts();
  mesh.refusal = apiError("SHARED_VALUES_FULL", "no room");
  await expect(home.put(rowOf("db", "10.32.0.1"))).rejects.toThrow("no room");
  expect([warningsOf(home), known(office)]).toEqual([[expect.stringContaining("no room")], []]);
  mesh.refusal = undefined;
  await home.record.publish("db");
  expect([warningsOf(home), known(office)]).toEqual([[], ["db 10.32.0.1"]]);
});

test("on a full disk, where pages cannot grow, no running container leaves the record when two pages join", async () => {
  const { mesh, home, office } = twoHosts();
  await addResidents(home);
  const last = rowOf("last", "10.32.0.1");
  await home.put(last);
  expect(mesh.values.get(`${a}/endpoints/${pagesMin}`)).toBeDefined();
  mesh.isDiskFull = true;
  home.table.remove([last.hostInterface]);
  await home.record.publish("last");
  expect(known(office)).toEqual(expect.arrayContaining([...known(home)]));
  mesh.isDiskFull = false;
  await home.record.publish("last");
  expect(known(office)).toEqual(known(home));
});

test("annotations merge into a row's entry, outlast its changes, and go with the row", async () => {
  const { home } = twoHosts();
  const row = rowOf("db", "10.32.0.1");
  const asPod = { ...labelled, namespaceLabels: {}, ports: [] };
  const annotated = () =>
    home.record.entries().flatMap((entry) => (entry.kind === "container" ? [entry.asPod, entry.returnRoutes] : []));
  await home.put(row);
  home.record.annotate(row.hostInterface, { asPod });
  home.record.annotate(row.hostInterface, { returnRoutes: ["web"] });
  await home.put({ ...row, isUnhealthy: true });
  expect(annotated()).toEqual([asPod, ["web"]]);
  home.record.annotate(row.hostInterface, { asPod: undefined });
  expect(annotated()).toEqual([undefined, ["web"]]);
  home.table.remove([row.hostInterface]);
  home.record.annotate(row.hostInterface, { asPod });
  await home.put(row);
  expect(annotated()).toEqual([undefined, undefined]);
});
