/** A container's spec, and the interface of the runtime adapters that report it (decision 0167). */
import type { OwnNetwork } from "../../api/policy-types.ts";
import type { Millis } from "../../base/time.ts";
import type { Subscription } from "../../host/docker.ts";
import type { PublishedPort } from "../../host/runtime-container.ts";
import type { Reported } from "./descriptions.ts";

/** The runtimes that keep stopped containers, and that report labels only on request. */
export type FollowedRuntime = "docker" | "podman";

/** A container in weave's terms, also a stopped one. */
export interface ContainerSpec extends Reported {
  readonly runtime: FollowedRuntime;
  /** The path of its network namespace; undefined: it does not run. */
  readonly netns: string | undefined;
  /** True also without a health check. */
  readonly isHealthy: boolean;
  /** Its networks whose driver is weave. */
  readonly networks: readonly NetworkSpec[];
  /** Its networks of other drivers. */
  readonly ownNetworks: readonly OwnNetwork[];
  /** Only podman's: as in `InspectedContainer`. */
  readonly resolvConf?: string | undefined;
  /** This and the next three are only Docker's, and are as in `EndpointRow`. */
  readonly isForeign?: boolean;
  /** Absent: they stay as they were at the container's start. */
  readonly resolvers?: readonly string[] | undefined;
  readonly dnsServers?: readonly string[] | undefined;
  readonly published?: readonly PublishedPort[] | undefined;
}

export interface NetworkSpec {
  /** The number of the mesh's network. */
  readonly network: number;
  /** The container's own name, and then its aliases. They need not be valid DNS names. Empty: the network has no DNS. */
  readonly names: readonly string[];
  /** Docker's id for the interface, while the container runs. */
  readonly endpoint?: string | undefined;
  readonly priority?: number | undefined;
}

export interface ContainerSummary {
  readonly id: string;
  readonly isRunning: boolean;
  /** Its health may change, which only an event shows. */
  readonly needsEvents: boolean;
  /** Plain data that changes with the container's state, name and networks. */
  readonly revision: unknown;
}

/** Reads one runtime, and changes nothing in it, in the kernel or in the endpoint table. `runtime-follower.ts` decides when it is asked. */
export interface RuntimeAdapter {
  readonly runtime: FollowedRuntime;
  /** The pause after a subscription has ended. */
  readonly resubscribeAfterMs: Millis;
  /** How many containers a sweep inspects at a time. It must leave room for the containers that start. */
  readonly sweptAtOnce: number;
  /** False while the runtime's daemon does not answer. */
  readonly isUp: boolean;
  /** Undefined: the container is removed. It may wait until the container has started. @throws if the runtime does not answer */
  inspect(id: string): Promise<ContainerSpec | undefined>;
  /** The containers that matter to weave, and at least those of `known` that exist. @throws if the runtime does not answer */
  list(known: ReadonlySet<string>): Promise<readonly ContainerSummary[]>;
  /** Undefined: the runtime does not know the image, or does not answer. */
  imageLabels(image: string): Promise<Readonly<Record<string, string>> | undefined>;
  /** Whether to keep a subscription now. */
  needsEvents(): boolean;
  /** Calls `changed` with the id of each container whose spec may have changed. Undefined: the runtime does not answer. */
  subscribe(changed: (id: string) => void): Promise<Subscription | undefined>;
}
