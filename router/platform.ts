/**
 * Everything that the features need from the machine beyond their context: sockets, netlink, files and other programs.
 * Each feature declares its part in its own folder. The simulator has a model of each
 * (test/simulation/features/platform.ts).
 */
import { type CniPlatform, realCniPlatform } from "../cni/platform.ts";
import { type AllowlistsPlatform, realAllowlistsPlatform } from "../features/allowlists/platform.ts";
import { type ContainersPlatform, realContainersPlatform } from "../features/containers/platform.ts";
import { type DnsPlatform, realDnsPlatform } from "../features/dns/platform.ts";
import { type DockerPlatform, realDockerPlatform } from "../features/docker/platform.ts";
import { type FlowsPlatform, realFlowsPlatform } from "../features/flows/platform.ts";
import { type HostAccessPlatform, realHostAccessPlatform } from "../features/host-access/platform.ts";
import { type PodmanPlatform, realPodmanPlatform } from "../features/podman/platform.ts";
import { type PolicyPlatform, realPolicyPlatform } from "../features/policy/platform.ts";
import { type KernelWatch, watchKernel } from "../host/kernel/watch.ts";

export interface Platform {
  /** Starts to collect the kernel's changes for a periodic task. */
  readonly watchKernel: () => KernelWatch;
  readonly cni: CniPlatform;
  readonly containers: ContainersPlatform;
  readonly docker: DockerPlatform;
  readonly hostAccess: HostAccessPlatform;
  readonly podman: PodmanPlatform;
  readonly allowlists: AllowlistsPlatform;
  readonly dns: DnsPlatform;
  readonly flows: FlowsPlatform;
  readonly policy: PolicyPlatform;
}

export const realPlatform: Platform = {
  watchKernel,
  cni: realCniPlatform,
  containers: realContainersPlatform,
  docker: realDockerPlatform,
  hostAccess: realHostAccessPlatform,
  podman: realPodmanPlatform,
  allowlists: realAllowlistsPlatform,
  dns: realDnsPlatform,
  flows: realFlowsPlatform,
  policy: realPolicyPlatform,
};
