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

const labels: Record<string, string> = { app: "web", tier: "front", version: "1" };
/** `selected`: the keys that policies test when the successor starts. */
const web = { name: "web", namespace: "shop", labels, selected: ["app", "tier", "role"] as readonly string[] };
const oldKey = () => leaseKeyOn(0, leaseKeyOf(factsOf(web)));
const factsOf = ({ name, namespace, labels }: Omit<typeof web, "selected">) => ({
  name,
  labelled: { namespace, labels },
});

/** A host on which the container `old` has run as `web`, and has stopped. */
async function afterWeb(more: Partial<EndpointRow> = {}, selected = web.selected) {
  const world = started(1);
  const { context, table } = new MemoryMesh().launch(a);
  const request = async (body: IpamRequest) => world.request(world.node(0), body);
  const deps = { store: context.store, ipam: () => world.node(0).ipam?.status(), request, clock: { now: () => 0 } };
  const stored = new StoredContainers(
    {
      ...(deps as unknown as FeatureContext),
      imageLabels: async () => undefined,
      unixMs: () => Date.now(),
      uptimeMs: () => Number.POSITIVE_INFINITY,
      isSelected: (key) => selected.includes(key),
    },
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
  ["labels", { ...labels, tier: "back" }, false],
  ["labels", { ...labels, role: "front" }, false],
  ["labels", { ...labels, role: "" }, false],
  ["labels", { app: "web", version: "1" }, false],
  ["labels", { version: "1", tier: "front", app: "web" }, true],
  ["labels", { ...labels, version: "2" }, true],
  ["labels", { ...labels, proxy: "on" }, true],
  ["labels", { app: "web", tier: "front" }, true],
  ["labels", { ...labels, version: "2", tier: "back" }, false],
  ["selected", ["version"], true],
] as const;

testVariants(
  "a successor with the same name, namespace, selected labels and network is offered the leased address",
  async (next: typeof web & { network: number; pod: string | undefined }) => {
    const { stored, address } = await afterWeb({ pod: next.pod } as Partial<EndpointRow>, next.selected);
    const joining = { id: "next", spec: { name: next.name }, labelled: { ...factsOf(next).labelled, name: next.name } };
    const offered = stored.leasedTo(stored.leaseKeyOfJoining(joining, next.network));
    return offered.some((one) => formatIpv4(one) === address);
  },
  { ...web, network: 0, pod: undefined },
  true,
  [...otherPermissions, ["network", 7, false], ["pod", "uid", false]],
);

const starting = { ...web, id: "next", isClosed: true, leasedOn: "this interface" };

async function mayOpenPort({ id, isClosed, leasedOn, ...next }: typeof starting): Promise<boolean> {
  const { stored, table, address, allocate } = await afterWeb({}, next.selected);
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

// The check is made again when the port opens, so it also sees a policy that arrived after the address was chosen.
testVariants("so may one with a new version", mayOpenPort, { ...starting, labels: { ...labels, version: "2" } }, true, [
  ["selected", ["version"], false],
  ["name", "shop", false],
  ["namespace", "bank", false],
]);

testVariants(
  "a re-created container inherits the lease on each of its networks",
  async ({ version, secondNetwork }: { version: string; secondNetwork: number }) => {
    const { stored, table, allocate } = await afterWeb();
    const second = allocate("second");
    await stored.keep(rowOf("old", second, { ...factsOf(web), interface: "second", network: 7 }));
    const next = factsOf({ ...web, labels: { ...labels, version } });
    table.put(rowOf("next", allocate("next"), next));
    await stored.keep(table.all()[0] as EndpointRow);
    const leaseKey = await stored.leaseKeyFor({ id: "next", name: "web" } as never, secondNetwork);
    return stored.leasedTo(leaseKey).some((address) => formatIpv4(address) === second);
  },
  { version: "2", secondNetwork: 7 },
  true,
  [
    ["version", "1", true],
    ["secondNetwork", 8, false],
  ],
);

test("of several earlier containers with one name, the last one passes its address on, and the others keep theirs", async () => {
  const { stored, address, allocate } = await afterWeb();
  const second = allocate("second");
  await stored.keep(rowOf("second", second, factsOf({ ...web, labels: { ...labels, version: "2" } })));
  const reported = { id: "third", name: "web", labels: { ...labels, "weave.namespace": "shop" } };
  expect(stored.leasedTo(await stored.leaseKeyFor(reported as never, 0)).map(formatIpv4)).toEqual([second]);
  const own = await stored.leaseKeyFor({ id: "old", name: "web" } as never, 0);
  expect(stored.leasedTo(own).map(formatIpv4)).toEqual([address]);
});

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
    return (await stored.leaseKeyFor(reported as never, 0)) === oldKey();
  },
  { id: "next", name: "web", labels: { ...web.labels, "weave.namespace": "shop" } },
  true,
  [
    ["name", "shop", false],
    ["labels", { ...web.labels, "weave.namespace": "bank" }, false],
    ["labels", { app: "web", "weave.namespace": "shop" }, false],
    ["labels", { ...labels, "weave.namespace": "shop", version: "2" }, true],
    ["labels", { ...labels, "weave.namespace": "shop", "com.docker.compose.replace": "0123456789ab" }, true],
    // This host enforces these labels itself before the port opens, and no other host reads them.
    ["labels", { ...labels, "weave.namespace": "shop", "weave.egress": "example.com" }, true],
    ["labels", { ...labels, "weave.namespace": "shop", "weave.route": "default" }, true],
  ],
);

const joining = { ...web, pod: undefined as string | undefined, labelsAre: "given" };

testVariants(
  "a container that gets an interface asks with its predecessor's key",
  async ({ pod, labelsAre, ...next }: Omit<typeof joining, "name"> & { name: string | undefined }) => {
    const { stored, table } = await afterWeb({}, next.selected);
    const { labelled } = factsOf({ ...next, name: "" });
    if (labelsAre === "in its other row") table.put(rowOf("next", "10.32.0.9", { labelled }));
    if (labelsAre === "in another container's row") table.put(rowOf("other", "10.32.0.9", { labelled }));
    const given = labelsAre === "given" ? { labelled: { ...labelled, name: next.name ?? "" } } : {};
    const leaseKey = stored.leaseKeyOfJoining(
      {
        id: "next",
        spec: { ...(next.name && { name: next.name }), pod },
        ...given,
      },
      0,
    );
    return leaseKey === undefined ? "no key" : leaseKey === oldKey();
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
  const keyOf = (id: string, labels: object) => stored.leaseKeyFor({ id, name: "web", labels } as never, 0);
  expect(await keyOf("old", {})).toBe(oldKey());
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
