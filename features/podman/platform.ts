/** What podman's plugin needs from the machine. */
import { type PodmanProgram, podmanProgram } from "../../host/runtimes/podman.ts";
import { namespaceOf } from "../containers/plugin-namespace.ts";
import { restoreNameServer } from "./name-server.ts";

export interface PodmanPlatform {
  readonly program: PodmanProgram;
  readonly namespaceOf: typeof namespaceOf;
  readonly restoreNameServer: typeof restoreNameServer;
}

export const realPodmanPlatform: PodmanPlatform = { program: podmanProgram, namespaceOf, restoreNameServer };
