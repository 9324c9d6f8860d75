/** Everything that the discovery sockets need from the machine. */
import type { ContainerInfo } from "dockerode";
import type { PeerKey } from "../../../base/host-id.ts";
import { parseJson } from "../../../base/json/values.ts";
import type { Clock } from "../../../base/time.ts";
import { askDocker } from "../../../host/runtimes/docker.ts";
import { isDockerRunning } from "../../../host/runtimes/docker-daemon.ts";
import type { Sent } from "../../../host/runtimes/runtime-container.ts";
import type { SocketPaths } from "./socket-file.ts";
import { Sockets } from "./sockets.ts";

export interface DiscoverySocketPlatform {
  openSockets(paths: SocketPaths, self: PeerKey, clock: Clock): Pick<Sockets, "serve" | "close">;
  /** Lists Docker's running containers. The list is empty if Docker does not answer. */
  listDockerContainers(): Promise<readonly Sent<ContainerInfo>[]>;
}

export const realDiscoverySocketPlatform: DiscoverySocketPlatform = {
  openSockets: (paths, self, clock) => new Sockets(paths, self, clock),
  async listDockerContainers() {
    const answer = isDockerRunning() ? await askDocker("/containers/json") : undefined;
    const containers = answer?.status === 200 ? parseJson(answer.text) : undefined;
    return Array.isArray(containers) ? containers : [];
  },
};
