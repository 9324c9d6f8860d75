/** Each change of the rules takes time for every container, so containers that vanish together must share one. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { queuesByName } from "../../host/serialize.ts";
import { type AddressOwner, ownerBy, portOf } from "./owners.ts";
import { a, MemoryMesh, rowOf } from "./testing/memory-mesh.ts";
import { goneAfterMs, VanishedContainers } from "./vanished.ts";

const rows = Array.from({ length: 301 }, (_, at) => rowOf(`c${at}`, "10.32.0.1"));
const returned = rows[7]?.hostInterface;

vi.mock("../../host/netlink/link.ts", () => ({
  listLinks: () => nextTurn([]),
  getLink: async (name: string) => (name === returned ? { name } : undefined),
}));

test("300 vanished containers cost one change of the rules, and one that came back keeps its row and its address", async () => {
  const { table } = new MemoryMesh().launch(a);
  for (const row of rows) table.put(row);
  const held = new Map(rows.map((row) => [row.containerId, ownerBy(row)]));
  const unplugAll = vi.fn(async (owners: readonly AddressOwner[]) => table.remove(owners.map(portOf)));
  let now = 0;
  const vanished = new VanishedContainers({
    table,
    attacher: { withLock: queuesByName(), unplugAll },
    ipam: () => ({ allocations: Array.from(held.values(), (owner) => ({ owner })) }),
    request: ({ owner }: { owner: AddressOwner }) => nextTurn(held.delete(owner.container)),
    clock: { now: () => now },
    event: () => {},
  } as unknown as ConstructorParameters<typeof VanishedContainers>[0]);
  await vanished.reconcileRows();
  await vanished.reconcileAddresses();
  expect([table.all().length, unplugAll.mock.calls.length, held.size]).toEqual([1, 1, 301]);
  now += goneAfterMs;
  await vanished.reconcileAddresses();
  expect([...held.keys()]).toEqual(["c7"]);
});
