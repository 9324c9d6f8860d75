/**
 * Everything that the features need from the machine beyond their context: sockets, netlink, files and other programs.
 * Each feature declares its part in its own folder. The simulator has a model of each
 * (test/simulation/features/platform.ts).
 */
import { type CniPlatform, realCniPlatform } from "../cni/platform.ts";
import { type ContainersPlatform, realContainersPlatform } from "../features/containers/platform.ts";
import { type DockerPlatform, realDockerPlatform } from "../features/docker/platform.ts";
import { type HostAccessPlatform, realHostAccessPlatform } from "../features/host-access/platform.ts";
import { type PodmanPlatform, realPodmanPlatform } from "../features/podman/platform.ts";
import { type KernelWatch, watchKernel } from "../host/kernel/watch.ts";

export interface Platform {
  /** Starts to collect the kernel's changes for a periodic task. */
  readonly watchKernel: () => KernelWatch;
  readonly cni: CniPlatform;
  readonly containers: ContainersPlatform;
  readonly docker: DockerPlatform;
  readonly hostAccess: HostAccessPlatform;
  readonly podman: PodmanPlatform;
}

export const realPlatform: Platform = {
  watchKernel,
  cni: realCniPlatform,
  containers: realContainersPlatform,
  docker: realDockerPlatform,
  hostAccess: realHostAccessPlatform,
  podman: realPodmanPlatform,
};
