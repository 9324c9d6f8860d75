/** How long a container's lease lasts, with the real allocator. The runtimes are in test/lab/runtimes/docker.test.ts and runtimes.slow.test.ts. */
import { afterEach, expect, test, vi } from "vitest";
import { formatIpv4 } from "../../base/address.ts";
import type { IpamRequest } from "../../ipam-crdt/ipam-types.ts";
import { addressIn, allocated, started } from "../../ipam-crdt/testing/started-world.ts";
import type { FeatureContext } from "../feature.ts";
import { keptAfterRemovalMs, StoredContainers } from "./stored-containers.ts";
import { a, closedPort, MemoryMesh, rowOf } from "./testing/memory-mesh.ts";

afterEach(() => vi.useRealTimers());

/** With the container `web`, which has an address and a row. */
async function hostWithWeb() {
  const world = started(1);
  const { context, table } = new MemoryMesh().launch(a);
  const deps = {
    store: context.store,
    ipam: () => world.node(0).ipam?.status(),
    request: async (body: IpamRequest) => world.request(world.node(0), body),
    clock: { now: () => world.now },
  } as unknown as FeatureContext;
  const address = addressIn(allocated(world, 0, "web")).replace(/\/.*/, "");
  const row = rowOf("web", address, { labelled: { namespace: "default", labels: { app: "web" } } });
  const launch = () =>
    new StoredContainers(
      {
        ...deps,
        imageLabels: async () => undefined,
        unixMs: () => Date.now(),
        uptimeMs: () => Number.POSITIVE_INFINITY,
        isSelected: () => true,
      },
      table,
    );
  table.put(row);
  await launch().keep(row);
  return { world, table, row, address, launch, leased: () => [...deps.ipam().leases.keys()].map(formatIpv4) };
}

test("a lease ends an hour after the removal, also across launches, and never while the container runs", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const { table, row, address, launch, leased } = await hostWithWeb();
  const leasedAfter = async (ms: number) => {
    vi.advanceTimersByTime(ms);
    await launch().reconcile();
    return leased();
  };
  await leasedAfter(0);
  expect(await leasedAfter(2 * keptAfterRemovalMs)).toEqual([address]);
  table.remove([row.hostInterface]);
  await leasedAfter(0);
  expect(await leasedAfter(keptAfterRemovalMs - 1)).toEqual([address]);
  expect(await leasedAfter(1)).toEqual([]);
  expect(launch().get("web")).toBeUndefined();
});

test("a container with the address of one that had other labels waits until the quarantine ends", async () => {
  const { world, table, row, launch } = await hostWithWeb();
  table.remove([row.hostInterface]);
  const stored = launch();
  const successor = { ...row, containerId: "next", ...closedPort };
  stored.assertMayUseAddresses(successor);
  const stranger = () => stored.assertMayUseAddresses({ ...successor, labelled: { namespace: "default", labels: {} } });
  expect(stranger).toThrow("another container");
  world.runFor(59_000);
  expect(stranger).toThrow("another container");
  world.runFor(1_000);
  expect(stranger).not.toThrow();
});
