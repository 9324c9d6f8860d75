/**
 * Everything that the features need from the machine beyond their context: sockets, netlink, files and other programs.
 * Each feature declares its part in its own folder. The simulator has a model of each
 * (test/simulation/features/platform.ts).
 */
import { type CniPlatform, realCniPlatform } from "../cni/platform.ts";
import { type AllowlistsPlatform, realAllowlistsPlatform } from "../features/allowlists/platform.ts";
import { type ContainersPlatform, realContainersPlatform } from "../features/containers/platform.ts";
import { type DiscoverySocketPlatform, realDiscoverySocketPlatform } from "../features/discovery/socket/platform.ts";
import { type DnsPlatform, realDnsPlatform } from "../features/dns/platform.ts";
import { type DockerPlatform, realDockerPlatform } from "../features/docker/platform.ts";
import { type FlowsPlatform, realFlowsPlatform } from "../features/flows/platform.ts";
import { type HostAccessPlatform, realHostAccessPlatform } from "../features/host-access/platform.ts";
import { type LanPlatform, realLanPlatform } from "../features/lan/platform.ts";
import { type MulticastPlatform, realMulticastPlatform } from "../features/multicast/platform.ts";
import { type NetworksPlatform, realNetworksPlatform } from "../features/networks/platform.ts";
import { type PodmanPlatform, realPodmanPlatform } from "../features/podman/platform.ts";
import { type PolicyPlatform, realPolicyPlatform } from "../features/policy/platform.ts";
import { type PublishPlatform, realPublishPlatform } from "../features/publish/platform.ts";
import { realServicesPlatform, type ServicesPlatform } from "../features/services/platform.ts";
import { realSourcesPlatform, type SourcesPlatform } from "../features/sources/feature.ts";
import { type RoutesPlatform, realRoutesPlatform } from "../features/subnet-routes/platform.ts";
import { collectGarbageAfterWork } from "./process/heap.ts";
import { type OverviewPlatform, realOverviewPlatform } from "./status/overview.ts";
import { bridgeProblem } from "./status/readiness.ts";

export interface Platform {
  readonly allowlists: AllowlistsPlatform;
  readonly cni: CniPlatform;
  readonly containers: ContainersPlatform;
  readonly discoverySocket: DiscoverySocketPlatform;
  readonly dns: DnsPlatform;
  readonly docker: DockerPlatform;
  readonly flows: FlowsPlatform;
  readonly hostAccess: HostAccessPlatform;
  readonly lan: LanPlatform;
  readonly multicast: MulticastPlatform;
  readonly networks: NetworksPlatform;
  readonly overview: OverviewPlatform;
  readonly podman: PodmanPlatform;
  readonly policy: PolicyPlatform;
  readonly publish: PublishPlatform;
  readonly routes: RoutesPlatform;
  readonly services: ServicesPlatform;
  readonly sources: SourcesPlatform;
  /** Describes a problem with the bridge or the TAP device, if there is one. */
  readonly bridgeProblem: () => Promise<string | undefined>;
  /** Collects garbage after work that has allocated much memory. */
  readonly collectGarbageAfterWork: () => void;
}

export const realPlatform: Platform = {
  allowlists: realAllowlistsPlatform,
  cni: realCniPlatform,
  containers: realContainersPlatform,
  discoverySocket: realDiscoverySocketPlatform,
  dns: realDnsPlatform,
  docker: realDockerPlatform,
  flows: realFlowsPlatform,
  hostAccess: realHostAccessPlatform,
  lan: realLanPlatform,
  multicast: realMulticastPlatform,
  networks: realNetworksPlatform,
  overview: realOverviewPlatform,
  podman: realPodmanPlatform,
  policy: realPolicyPlatform,
  publish: realPublishPlatform,
  routes: realRoutesPlatform,
  services: realServicesPlatform,
  sources: realSourcesPlatform,
  bridgeProblem,
  collectGarbageAfterWork,
};
