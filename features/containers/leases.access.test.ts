/** Which container may take over another one's address without quarantine, with the real allocator. */
import { expect, test } from "vitest";
import { formatIpv4 } from "../../base/address.ts";
import { testVariants } from "../../base/testing/variants.ts";
import type { IpamRequest } from "../../ipam-crdt/ipam-types.ts";
import { addressIn, allocated, started } from "../../ipam-crdt/testing/started-world.ts";
import type { FeatureContext } from "../feature.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import { leaseKeyOf, leaseKeyOn, StoredContainers } from "./stored-containers.ts";
import { a, closedPort, MemoryMesh, rowOf } from "./testing/memory-mesh.ts";

const web = { name: "web", namespace: "shop", labels: { app: "web", tier: "front" } as Record<string, string> };
const factsOf = ({ name, namespace, labels }: typeof web) => ({ name, labelled: { namespace, labels } });

/** A host on which the container `old` has run as `web`, and has stopped. */
async function afterWeb(more: Partial<EndpointRow> = {}) {
  const world = started(1);
  const { context, table } = new MemoryMesh().launch(a);
  const request = async (body: IpamRequest) => world.request(world.node(0), body);
  const deps = { store: context.store, ipam: () => world.node(0).ipam?.status(), request, clock: { now: () => 0 } };
  const stored = new StoredContainers(
    { ...(deps as unknown as FeatureContext), imageLabels: async () => undefined, unixMs: () => Date.now() },
    table,
  );
  const allocate = (id: string) => addressIn(allocated(world, 0, id, undefined, 3_000)).replace(/\/.*/, "");
  const address = allocate("old");
  await stored.keep(rowOf("old", address, { ...factsOf(web), ...more }));
  return { stored, table, address, allocate };
}

const otherPermissions = [
  ["name", "shop", false],
  ["namespace", "bank", false],
  ["labels", { app: "web", tier: "back" }, false],
  ["labels", { app: "web", role: "front" }, false],
  ["labels", { app: "web" }, false],
  ["labels", { tier: "front", app: "web" }, true],
] as const;

testVariants(
  "a successor with the same name, namespace, labels and network is offered the leased address",
  async (next: typeof web & { network: number; pod: string | undefined }) => {
    const { stored, address } = await afterWeb({ pod: next.pod } as Partial<EndpointRow>);
    const offered = stored.leasedTo(leaseKeyOn(next.network, leaseKeyOf(factsOf(next))));
    return offered.some((one) => formatIpv4(one) === address);
  },
  { ...web, network: 0, pod: undefined },
  true,
  [...otherPermissions, ["network", 7, false], ["pod", "uid", false]],
);

const starting = { ...web, id: "next", isClosed: true, leasedOn: "this interface" };

async function mayOpenPort({ id, isClosed, leasedOn, ...next }: typeof starting): Promise<boolean> {
  const { stored, table, address, allocate } = await afterWeb();
  const free = allocate("spare");
  const row = rowOf(id, leasedOn === "this interface" ? address : free, {
    ...factsOf(next),
    ...(isClosed && closedPort),
  });
  // The table may still have an older row of the interface.
  table.put(leasedOn === "its older row" ? rowOf(id, address, { ...(isClosed && closedPort) }) : row);
  if (leasedOn === "another interface")
    table.put(rowOf(id, address, { interface: "second", ...(isClosed && closedPort) }));
  try {
    stored.assertMayUseAddresses(row);
    return true;
  } catch (error) {
    expect(error).toMatchObject({ code: "NETWORK_REFUSED" });
    return false;
  }
}

testVariants("a successor that has got the leased address may use it", mayOpenPort, starting, true, otherPermissions);

testVariants("a container of another namespace may not", mayOpenPort, { ...starting, namespace: "bank" }, false, [
  ["id", "old", true],
  ["isClosed", false, true],
  ["leasedOn", "no interface", true],
  ["leasedOn", "its older row", true],
  ["leasedOn", "another interface", false],
]);

testVariants(
  "a container that starts asks with the key that its runtime's labels give",
  async ({ id, name, labels }: { id: string; name: string; labels: Record<string, string> }) => {
    const { stored } = await afterWeb();
    const reported = { id, name, labels, runtime: undefined, image: undefined, isInternal: false };
    return (await stored.leaseKeyFor(reported as never)) === leaseKeyOf(factsOf(web));
  },
  { id: "next", name: "web", labels: { ...web.labels, "weave.namespace": "shop" } },
  true,
  [
    ["name", "shop", false],
    ["labels", { ...web.labels, "weave.namespace": "bank" }, false],
    ["labels", { app: "web", "weave.namespace": "shop" }, false],
  ],
);

const joining = { ...web, pod: undefined as string | undefined, labelsAre: "given" };

testVariants(
  "a container that gets an interface asks with its predecessor's key",
  async ({ pod, labelsAre, ...next }: Omit<typeof joining, "name"> & { name: string | undefined }) => {
    const { stored, table } = await afterWeb();
    const { labelled } = factsOf({ ...next, name: "" });
    if (labelsAre === "in its other row") table.put(rowOf("next", "10.32.0.9", { labelled }));
    if (labelsAre === "in another container's row") table.put(rowOf("other", "10.32.0.9", { labelled }));
    const given = labelsAre === "given" ? { labelled: { ...labelled, name: next.name ?? "" } } : {};
    const leaseKey = stored.leaseKeyOfJoining({
      id: "next",
      spec: { ...(next.name && { name: next.name }), pod },
      ...given,
    });
    return leaseKey === undefined ? "no key" : leaseKey === leaseKeyOf(factsOf(web));
  },
  joining,
  true,
  [
    ...otherPermissions,
    ["name", undefined, "no key"],
    ["pod", "uid", "no key"],
    ["labelsAre", "in its other row", true],
    ["labelsAre", "in another container's row", false],
  ],
);

testVariants(
  "a runtime's plugin looks for the lease of a container with its predecessor's name",
  async ({ network, isUsed, ...container }: { id: string; name: string; network: number; isUsed: boolean }) => {
    const { stored, table, address } = await afterWeb();
    table.put(rowOf("running", isUsed ? address : "10.32.9.9"));
    table.put(rowOf("waiting", address, { inside: undefined }));
    return stored.hasIdleLease(network) && stored.mayHaveLease(container);
  },
  { id: "next", name: "web", network: 0, isUsed: false },
  true,
  [
    ["name", "shop", false],
    ["network", 7, false],
    ["isUsed", true, false],
  ],
);

test("a container keeps its lease under a new name", async () => {
  expect((await afterWeb()).stored.mayHaveLease({ id: "old", name: "renamed" })).toBe(true);
});

test("a known container asks with its stored key, and one with invalid labels with none", async () => {
  const { stored } = await afterWeb();
  const keyOf = (id: string, labels: object) => stored.leaseKeyFor({ id, name: "web", labels } as never);
  expect(await keyOf("old", {})).toBe(leaseKeyOf(factsOf(web)));
  expect(await keyOf("next", { "weave.allow-address": "no address" })).toBeUndefined();
});

test.each([
  ["c".repeat(64), true],
  ["a-name", false],
])("the description of %s is kept for a later container with that id: %s", async (id, isKept) => {
  const description = { id, name: "web", runtime: "docker", fromLabels: {}, fromAttach: {} } as const;
  const { stored } = await afterWeb({ description });
  expect(stored.get("old")?.description).toEqual(isKept ? description : undefined);
});
