/** Everything that the discovery sockets need from the machine. */
import { existsSync, readdirSync } from "node:fs";
import type { ContainerInfo } from "dockerode";
import { ignoring } from "../../../base/error.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import { parseJson } from "../../../base/json/values.ts";
import type { Clock } from "../../../base/time.ts";
import { askDocker } from "../../../host/runtimes/docker.ts";
import { isDockerRunning } from "../../../host/runtimes/docker-daemon.ts";
import { podmanProgram } from "../../../host/runtimes/podman.ts";
import { parseListed, type Sent, type SentInspection } from "../../../host/runtimes/runtime-container.ts";
import type { Mounting } from "./mounts.ts";
import type { SocketPaths } from "./socket-file.ts";
import { Sockets } from "./sockets.ts";

export interface DiscoverySocketPlatform {
  openSockets(paths: SocketPaths, self: PeerKey, clock: Clock): Pick<Sockets, "serve" | "close">;
  /** Lists the networks that have a directory. Docker creates one for a container that mounts it. */
  listDirectories(paths: SocketPaths): readonly string[];
  /** Lists the running containers of Docker and podman. @throws HOST_COMMAND_FAILED */
  listMounts(): Promise<readonly Mounting[]>;
}

export const realDiscoverySocketPlatform: DiscoverySocketPlatform = {
  openSockets: (paths, self, clock) => new Sockets(paths, self, clock),
  listDirectories: ({ discovery }) => (existsSync(discovery) ? readdirSync(discovery) : []),
  listMounts: async () => [...(await listDockerMounts()), ...(await listPodmanMounts())],
};

/** The list is empty if Docker does not answer. */
async function listDockerMounts(): Promise<readonly Mounting[]> {
  const answer = isDockerRunning() ? await askDocker("/containers/json") : undefined;
  const containers = listIn<Sent<ContainerInfo>>(answer?.status === 200 ? answer.text : "");
  return containers.map((container) => ({ name: parseListed(container).name, mounts: container.Mounts }));
}

let ofPodman: { readonly monitors: string; readonly containers: readonly Mounting[] } | undefined;

/** Runs podman only after one of its containers has started or exited. `podman ps` lacks the sources of mounts. */
async function listPodmanMounts(): Promise<readonly Mounting[]> {
  const monitors = podmanProgram.monitors();
  if (monitors === "") return [];
  if (monitors === ofPodman?.monitors) return ofPodman.containers;
  // CRI-O's containers have the same monitor processes, so podman may be missing.
  const listed = await podmanProgram.run(["ps", "--quiet"]).catch(ignoring("HOST_COMMAND_MISSING"));
  const ids = listed?.stdout.match(/\S+/g) ?? [];
  // If a container has been removed meanwhile, podman prints the others and exits with status 125.
  const inspect = () => podmanProgram.run(["container", "inspect", ...ids], { acceptStatus: [0, 125] });
  const inspected = listIn<SentInspection>(ids.length === 0 ? "" : (await inspect()).stdout);
  ofPodman = { monitors, containers: inspected.map(({ Name, Mounts }) => ({ name: String(Name), mounts: Mounts })) };
  return ofPodman.containers;
}

function listIn<Item>(text: string): readonly Item[] {
  const list = parseJson(text);
  return Array.isArray(list) ? list : [];
}
