/**
 * Everything that the features need from the machine beyond their context: sockets, netlink, files and other programs.
 * Each feature declares its part in its own folder. The simulator has a model of each
 * (test/simulation/features/platform.ts).
 */
import { type KernelWatch, watchKernel } from "../host/kernel/watch.ts";

export interface Platform {
  /** Starts to collect the kernel's changes for a periodic task. */
  readonly watchKernel: () => KernelWatch;
}

export const realPlatform: Platform = {
  watchKernel,
};
