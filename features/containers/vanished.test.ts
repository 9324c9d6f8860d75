/** Each change of the rules takes time for every container, so containers that vanish together must share one. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { detachContainers } from "../../host/attach.ts";
import { sharedTurns } from "../../host/turns.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import { type AttachDeps, containersOf, goneAfterMs } from "./attach.ts";

vi.mock("../../host/attach.ts", () => ({ detachContainers: vi.fn(() => nextTurn()) }));
vi.mock("../../host/attachment.ts", async (original) => ({
  ...(await original<object>()),
  isInContainer: (id: string) => nextTurn(id === "c7"),
}));

test("300 vanished containers cost two changes of the rules, and one that came back keeps its address", async () => {
  const held = new Set(Array.from({ length: 301 }, (_, at) => `c${at}`));
  const computeRules = vi.fn(async () => {});
  let now = 0;
  const deps = {
    ipam: () => ({
      allocations: Array.from(held, (container) => ({ owner: { container, interface: "eth0" }, addresses: [] })),
    }),
    request: ({ owner }: { owner: AddressOwner }) => nextTurn(held.delete(owner.container)),
    hooks: { afterDetach: sharedTurns(computeRules) },
    machines: { interfaces: () => [] },
    clock: { now: () => now },
    store: new Map(),
    event: () => {},
  } as unknown as AttachDeps;
  const containers = containersOf(deps, { mtu: 1_400, mac: "" });
  await containers.sweep({ interfaces: false });
  expect(held.size).toBe(301);
  now += goneAfterMs;
  await containers.sweep({ interfaces: false });
  expect([...held]).toEqual(["c7"]);
  expect(detachContainers).toHaveBeenCalledTimes(2);
  expect(computeRules).toHaveBeenCalledTimes(2);
});
