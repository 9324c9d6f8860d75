/** What podman's plugin needs from the machine. */
import { type PodmanProgram, podmanProgram } from "../../host/runtimes/podman.ts";
import { resolveNetnsPath } from "../containers/plugin-namespace.ts";
import { restoreNameServer } from "./name-server.ts";

export interface PodmanPlatform {
  readonly program: PodmanProgram;
  readonly namespaceOf: typeof resolveNetnsPath;
  readonly restoreNameServer: typeof restoreNameServer;
  /** The wall clock, in milliseconds since the Unix epoch. */
  readonly unixMs: () => number;
}

export const realPodmanPlatform: PodmanPlatform = {
  program: podmanProgram,
  namespaceOf: resolveNetnsPath,
  restoreNameServer,
  unixMs: () => Date.now(),
};
