/** Stored containers and their leases, with the real allocator, when containers are removed and addresses are reused. */
import { expect, test } from "vitest";
import { formatIpv4 } from "../../base/address.ts";
import { quarantineMs } from "../../ipam-crdt/assigned-addresses.ts";
import type { IpamRequest } from "../../ipam-crdt/ipam-types.ts";
import { addressIn, allocated, started } from "../../ipam-crdt/testing/started-world.ts";
import { MemoryDisk } from "../../ipam-crdt/testing/world.ts";
import { EndpointTable } from "./endpoint-table.ts";
import { keptAfterBootMs, keptAfterRemovalMs, StoredContainers } from "./stored-containers.ts";
import { closedPort, rowFilesInMemory, rowOf } from "./testing/memory-mesh.ts";

function host() {
  const world = started(1);
  const time = { ms: 0, bootedAtMs: 0 };
  const table = new EndpointTable(rowFilesInMemory());
  const deps = {
    store: new MemoryDisk(),
    ipam: () => world.node(0).ipam?.status(),
    request: async (body: IpamRequest) => world.request(world.node(0), body),
    clock: { now: () => time.ms },
    unixMs: () => time.ms,
    uptimeMs: () => time.ms - time.bootedAtMs,
    isSelected: () => true,
  };
  const launch = () => new StoredContainers(deps as never, table);
  const address = addressIn(allocated(world, 0, "any", undefined, 3_000)).replace(/\/.*/, "");
  const leased = () => [...(deps.ipam()?.leases.keys() ?? [])].map(formatIpv4);
  return { time, table, launch, address, leased };
}

test("a container that returns gets a whole hour after its second removal, and a repeated removal adds no time", async () => {
  const { time, launch, address, leased } = host();
  const stored = launch();
  for (let removals = 0; removals < 2; removals++) {
    await stored.keep(rowOf("web", address));
    expect(stored.existing()).toHaveLength(1);
    stored.removed("web");
    time.ms += keptAfterRemovalMs - 1;
    stored.removed("web");
    await stored.reconcile();
    expect(leased()).toEqual([address]);
  }
  time.ms += 1;
  await launch().reconcile();
  expect([leased(), launch().get("web")]).toEqual([[], undefined]);
});

test("the lease of a container that was removed at shutdown waits for it after a night without power", async () => {
  const { time, launch, address, leased } = host();
  await launch().keep(rowOf("web", address));
  launch().removed("web");
  time.bootedAtMs = 12 * keptAfterRemovalMs;
  time.ms = time.bootedAtMs + keptAfterBootMs - 1;
  await launch().reconcile();
  expect(leased()).toEqual([address]);
  time.ms += 1;
  await launch().reconcile();
  expect(leased()).toEqual([]);
});

test("a lease that a successor has taken over outlives the container that had it first", async () => {
  const { time, table, launch, address, leased } = host();
  const stored = launch();
  await stored.keep(rowOf("old", address, { name: "web" }));
  stored.removed("old");
  const successor = rowOf("new", address, { name: "web" });
  table.put(successor);
  await stored.keep(successor);
  time.ms += keptAfterRemovalMs;
  await stored.reconcile();
  expect([leased(), stored.get("old")]).toEqual([[address], undefined]);
});

test("a container that gets another's leased address a second time waits for a second quarantine", async () => {
  const { time, table, launch, address } = host();
  const stored = launch();
  const waiting = rowOf("job", address, closedPort);
  for (let starts = 0; starts < 2; starts++) {
    await stored.keep(rowOf("db", address));
    table.put(waiting);
    for (const ms of [quarantineMs - 1, 1]) {
      expect(() => stored.assertMayUseAddresses(waiting)).toThrow("reserved for another container");
      time.ms += ms;
      await stored.reconcile();
    }
    stored.assertMayUseAddresses(waiting);
    table.put(rowOf("job", address));
    await stored.keep(rowOf("job", address));
    await stored.reconcile();
  }
});
