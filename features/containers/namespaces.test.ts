/** Changes that arrive while the router writes into a namespace. The simulator and the labs cover the writes themselves. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import type { ContainerKernel } from "./container-kernel.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import { Namespaces } from "./namespaces.ts";

const inside = { netns: "/run/netns/web", identity: "4:1" };
const row = { hostInterface: "vethweplweb", name: "web", inside } as unknown as EndpointRow;

/** One container, into which the plan `first` has been written. Each write takes a turn of the event loop. */
async function container(hasShortcut: boolean) {
  const state = { plan: "first", written: [] as string[], duringNextWrite: () => {} };
  const write = async (plan: string) => {
    await nextTurn();
    state.duringNextWrite();
    state.duringNextWrite = () => {};
    state.written.push(plan);
    return true;
  };
  const all = [row];
  const rows = { all: () => all, get: () => row, watch() {} } as unknown as Rows;
  const kernel = {
    namespaceAt: async () => inside,
    interfacesIn: async () => [{ attachment: row, isUp: true }],
    writeInside: async () => {},
  } as unknown as ContainerKernel;
  let queue = Promise.resolve();
  const namespaces: Namespaces = new Namespaces(rows, kernel, (port) => {
    queue = queue.then(async () => {
      await namespaces.reconcile(port);
    });
    return queue;
  });
  const plansChanged = namespaces.declare<string>({
    name: "a plan",
    plan: () => state.plan,
    states: () => [{}],
    finish: async (plan) => {
      await write(plan ?? "");
    },
    ...(hasShortcut && { update: (_before, plan) => write(plan) }),
  });
  const change = (plan: string) => {
    state.plan = plan;
    void plansChanged();
  };
  const settled = async () => {
    for (let turn = 0; turn < 10; turn++) await nextTurn();
  };
  namespaces.begin();
  await settled();
  return { state, namespaces, change, settled };
}

const ways = [
  ["a whole write", false],
  ["an update", true],
] as const;

test.for(ways)("a plan that changes back during %s is written again", async ([, hasShortcut]) => {
  const { state, change, settled } = await container(hasShortcut);
  state.duringNextWrite = () => change("first");
  change("second");
  await settled();
  expect(state.written).toEqual(["first", "second", "first"]);
});

test.for(ways)("a namespace that is invalidated during %s is written again", async ([, hasShortcut]) => {
  const { state, namespaces, change, settled } = await container(hasShortcut);
  state.duringNextWrite = () => namespaces.invalidate(row.hostInterface);
  change("second");
  await settled();
  expect(state.written).toEqual(["first", "second", "second"]);
});
