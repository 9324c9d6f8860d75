/** The hosts and containers that all views share. */
import { expect, test } from "vitest";
import { a, b, closedPort, type MemoryHost, MemoryMesh, rowOf } from "../../features/containers/testing/memory-mesh.ts";
import { TestMesh } from "../../features/testing/test-mesh.ts";
import { Overview, type OverviewHost } from "./overview.ts";
import type { RouterStatus } from "./router-status.ts";

const office: OverviewHost = { key: b, id: "bb", name: "office", downSince: null, ephemeral: false, confined: false };

/** `peers`: the topology, which forgets a host that is away. */
function overviewOf({ context, directory }: MemoryHost, peers = new Map(), time = new TestMesh()): Overview {
  const status = () =>
    ({
      mesh: { key: a, peers },
      members: { hosts: context.members().hosts.map((host) => ({ ...host, state: "member", terms: {} })) },
      ipam: { owners: [], disputed: [] },
      datapath: { peers: [] },
    }) as unknown as RouterStatus;
  const { controllers, revisions } = time.launch(a);
  const deps = { store: context.store, controllers, revisions, status, directory, networks: { find: () => undefined } };
  return new Overview(deps, { unixMs: () => time.clock.now() });
}

test("each outage of a host has its own start, which is stored although no user has asked for it", async () => {
  const time = new TestMesh();
  const here = new MemoryMesh().launch(a);
  const peers = new Map();
  await overviewOf(here, peers, time).begin();
  for (let outages = 0; outages < 2; outages++) {
    peers.set(b, { reachable: true });
    time.revisions.present.advance();
    await time.pass(60_000);
    const since = time.clock.now();
    peers.delete(b);
    time.revisions.present.advance();
    await time.pass(60_000);
    const afterRestart = overviewOf(here).hosts();
    expect(afterRestart.map(({ downSince }) => downSince)).toEqual([null, since]);
  }
});

test("a container is listed once, and only its own host lists one whose labels are not known yet", async () => {
  const mesh = new MemoryMesh();
  const [here, there] = [mesh.launch(a), mesh.launch(b)];
  await there.put(rowOf("c", "10.40.0.1", { name: "web" }));
  await there.put(rowOf("c", "10.40.0.2", { name: "web", interface: "second", network: 1 }));
  await there.put(rowOf("closed", "10.40.0.3", { ...closedPort, names: [] }));
  const listed = (host: MemoryHost) => overviewOf(host).containers(office);
  expect(listed(here)).toMatchObject([
    { id: "c", name: "web", addresses: ["10.40.0.1", "10.40.0.2"], names: ["web.weave.internal"] },
  ]);
  expect(listed(here)[0]?.networks).toHaveLength(2);
  expect(listed(there).map(({ id }) => id)).toEqual(["closed", "c"]);
  await there.put(rowOf("closed", "10.40.0.3", { names: [] }));
  expect(listed(here)).toHaveLength(2);
});

test("each container has its health and traffic, also one whose address belongs to another host", async () => {
  const mesh = new MemoryMesh();
  const [here, there] = [mesh.launch(a), mesh.launch(b)];
  for (const [at, id] of ["c1", "c2", "c3", "c4"].entries())
    await there.put(rowOf(id, `10.40.0.${at + 1}`, { isUnhealthy: id === "c2" }));
  await mesh.move("10.40.0.4", a);
  const report = { traffic: [{ id: "c1", bytesIn: 5, bytesOut: 7 }], cutOff: [{ address: "10.40.0.3", reason: "" }] };
  const rows = (viewer: MemoryHost, host: OverviewHost) =>
    overviewOf(viewer)
      .containers(host, report)
      .map(({ addresses, health, bytesIn, bytesOut }) => [...addresses, health, bytesIn, bytesOut].join(" ").trim());
  for (const viewer of [here, there])
    expect(rows(viewer, office)).toEqual([
      "10.40.0.1 ok 5 7",
      "10.40.0.2 unhealthy",
      "10.40.0.3 cut-off",
      "10.40.0.4 address-lost",
    ]);
  expect(rows(here, { ...office, downSince: 1 })[0]).toBe("10.40.0.1 unknown");
  mesh.members.delete(b);
  expect(here.directory.displaced(b)).toEqual([]);
});
