/** Connects the real reconciler to the model of the kernel: its writes, their refusals, and the kernel's notifications. */
import { isDeepStrictEqual } from "node:util";
import type { Clock, Millis } from "../../../base/time.ts";
import type { KernelPlatform } from "../../../host/kernel/platform.ts";
import type { RoutingState, TableSpec } from "../../../host/kernel/state.ts";
import { tableId } from "../../../host/kernel/tables.ts";
import type { KernelChanges } from "../../../host/kernel/watch.ts";
import type { Announced, Machine } from "./machine.ts";

/** As in `host/kernel/watch.ts`. */
const burstMs: Millis = 50;
const nothing = async () => {};

/** @param write waits for the kernel, and then makes the change or throws the kernel's refusal */
export function kernelPlatform(
  machine: Machine,
  clock: Clock,
  write: (change: () => void) => Promise<void>,
): KernelPlatform {
  const watchers: (() => void)[] = [];
  let isInBurst = false;
  machine.onAnnouncement = () => {
    if (isInBurst) return;
    isInBurst = true;
    clock.after(burstMs, () => {
      isInBurst = false;
      for (const changed of watchers) changed();
    });
  };
  return {
    clock,
    createTableWriter: () => ({
      async write(wanted, known) {
        if (wanted === known) return;
        const present = machine.tables.get(tableId(wanted));
        const table = wanted.chains.length === 0 ? undefined : withKeptElements(wanted, present);
        if (!isDeepStrictEqual(table, present)) await write(() => machine.setTable(wanted, table));
      },
    }),
    createRouting(owner) {
      /** As `Routing`, it leaves an earlier router's state alone until the owner declares something. */
      let wanted: RoutingState | undefined;
      return {
        want(state) {
          if (wanted !== undefined || Object.values(state).some(Boolean)) wanted = state;
        },
        // No other program changes the model's routes.
        invalidate: () => false,
        async write() {
          const state = wanted;
          if (state === undefined || isDeepStrictEqual(state, machine.routing.get(owner))) return "unchanged";
          await write(() => machine.setRouting(owner, state));
          return "changed";
        },
      };
    },
    createGateKeeper: () => ({ open: nothing, reconcile: nothing, update: nothing, problem: undefined }),
    sysctlRestorer: () => async () => true,
    watchKernel(changed) {
      if (changed) watchers.push(changed);
      let seen = machine.announced;
      return {
        take() {
          const before = seen;
          seen = machine.announced;
          return before === seen ? unchanged : changesBetween(before, seen);
        },
      };
    },
    kernelRevision: () => machine.announced.all,
    announceUnknownChanges: () => machine.announce("interfaces", "devices", "routes"),
  };
}

/** A set that is declared without elements keeps those that it has. */
function withKeptElements(wanted: TableSpec, present: TableSpec | undefined): TableSpec {
  const sets = wanted.sets?.map((set) =>
    set.elements ? set : { ...set, elements: present?.sets?.find(({ name }) => name === set.name)?.elements ?? [] },
  );
  return sets === undefined ? wanted : { ...wanted, sets };
}

const noAnnouncements: Announced = { all: 0, interfaces: 0, devices: 0, routes: 0 };
const unchanged = changesBetween(noAnnouncements, noAnnouncements);

function changesBetween(before: Announced, now: Announced): KernelChanges {
  const [devices, routes] = [before.devices !== now.devices, before.routes !== now.routes];
  return {
    interfaces: before.interfaces !== now.interfaces,
    devices,
    routes,
    host: devices || routes,
    settings: false,
    rules: false,
    ownTables: false,
    allTables: false,
    table: () => false,
  };
}
