/** The reconciler's access to the kernel and to time. The simulator replaces it, and so runs the real reconciler. */
import type { Clock } from "../../base/time.ts";
import type { KeptSysctls } from "../devices/sysctl.ts";
import type { Protections } from "../filter/protections.ts";
import { systemClock } from "../system/clock.ts";
import { GateKeeper } from "./gate-keeper.ts";
import { Routing } from "./routing.ts";
import { sysctlRestorer } from "./sysctls.ts";
import { TableWriter } from "./tables.ts";
import { announceUnknownChanges, kernelRevision, watchKernel } from "./watch.ts";

export interface KernelPlatform {
  readonly clock: Clock;
  createTableWriter(netns: string | undefined): Pick<TableWriter, "write">;
  /** Creates the writer of one owner's sysctls, addresses and routes. */
  createRouting(
    owner: string,
    netns: string | undefined,
    sysctls: KeptSysctls,
  ): Pick<Routing, "want" | "invalidate" | "write">;
  createGateKeeper(netns: string | undefined, protections: Protections): Pick<GateKeeper, keyof GateKeeper>;
  readonly sysctlRestorer: typeof sysctlRestorer;
  readonly watchKernel: typeof watchKernel;
  readonly kernelRevision: typeof kernelRevision;
  readonly announceUnknownChanges: typeof announceUnknownChanges;
}

export const realKernelPlatform: KernelPlatform = {
  clock: systemClock,
  createTableWriter: (netns) => new TableWriter(netns),
  createRouting: (_owner, netns, sysctls) => new Routing(netns, sysctls),
  createGateKeeper: (netns, protections) => new GateKeeper(netns, protections),
  sysctlRestorer,
  watchKernel,
  kernelRevision,
  announceUnknownChanges,
};
