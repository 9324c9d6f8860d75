/** Stored containers and their leases, with the real allocator, when containers are removed and addresses are reused. */
import { expect, test } from "vitest";
import { quarantineMs } from "../../ipam-crdt/assigned-addresses.ts";
import { keptAfterBootMs, keptAfterRemovalMs } from "./stored-containers.ts";
import { leasingHost } from "./testing/leasing-host.ts";
import { closedPort, rowOf } from "./testing/memory-mesh.ts";

function host() {
  const host = leasingHost();
  return { ...host, address: host.allocate("any") };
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
