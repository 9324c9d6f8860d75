/** How long a container's lease lasts, with the real allocator. The runtimes are in test/lab/runtimes/docker.test.ts and runtimes.slow.test.ts. */
import { expect, test } from "vitest";
import { keptAfterRemovalMs } from "./stored-containers.ts";
import { leasingHost } from "./testing/leasing-host.ts";
import { closedPort, rowOf } from "./testing/memory-mesh.ts";

/** With the container `web`, which has an address and a row. */
async function hostWithWeb() {
  const host = leasingHost();
  const address = host.allocate("web");
  const row = rowOf("web", address, { labelled: { namespace: "default", labels: { app: "web" } } });
  host.table.put(row);
  await host.launch().keep(row);
  return { ...host, row, address };
}

test("a lease ends an hour after the removal, also across launches, and never while the container runs", async () => {
  const { time, table, row, address, launch, leased } = await hostWithWeb();
  const leasedAfter = async (ms: number) => {
    time.ms += ms;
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
  const { time, table, row, launch } = await hostWithWeb();
  table.remove([row.hostInterface]);
  const stored = launch();
  const successor = { ...row, containerId: "next", ...closedPort };
  stored.assertMayUseAddresses(successor);
  const stranger = () => stored.assertMayUseAddresses({ ...successor, labelled: { namespace: "default", labels: {} } });
  expect(stranger).toThrow("another container");
  time.ms += 59_000;
  expect(stranger).toThrow("another container");
  time.ms += 1_000;
  expect(stranger).not.toThrow();
});
