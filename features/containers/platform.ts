/** The host operations that containers and the runtimes' plugins use, in addition to `FeatureContext.kernel`. */

import { uptime } from "node:os";
import { randomMac } from "../../host/containers/attach.ts";
import { resolveContainer } from "../../host/runtimes/container.ts";
import { readRefusedSenders } from "../../host/spoofing/spoof.ts";
import { type ContainerKernel, containerKernel } from "./container-kernel.ts";
import { listHostRoutes, readHostAddresses } from "./host-interfaces.ts";

export interface ContainersPlatform {
  readonly kernel: ContainerKernel;
  /** Finds the container that a user names, by asking the runtimes. */
  readonly resolveContainer: typeof resolveContainer;
  readonly readRefusedSenders: typeof readRefusedSenders;
  readonly readHostAddresses: typeof readHostAddresses;
  readonly listHostRoutes: typeof listHostRoutes;
  /** Returns a MAC for an interface that has no address in the mesh's range. */
  readonly randomMac: () => string;
  /** The wall clock, in milliseconds since the Unix epoch. */
  readonly unixMs: () => number;
  /** The time since the machine booted, in milliseconds. */
  readonly uptimeMs: () => number;
}

export const realContainersPlatform: ContainersPlatform = {
  kernel: containerKernel,
  resolveContainer,
  readRefusedSenders,
  readHostAddresses,
  listHostRoutes,
  randomMac,
  unixMs: () => Date.now(),
  uptimeMs: () => uptime() * 1_000,
};
