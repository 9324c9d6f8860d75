/**
 * A container's *spec*, which is what its runtime reports about it, and the interface of the adapters that read specs
 * (features/containers/README.md#the-endpoint-machine).
 */

import type { OwnNetwork } from "../../api/policy-types.ts";
import type { IpFamily } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import type { Subscription } from "../../host/runtimes/docker.ts";
import type { NetworkStack, PublishedPort } from "../../host/runtimes/runtime-container.ts";
import type { Reported } from "./descriptions.ts";
import type { SharedDetails } from "./shared-labels.ts";

/** The runtimes that keep stopped containers, and that report labels only on request. */
export type FollowedRuntime = "docker" | "podman";

/** A running or stopped container, described in a form that is the same for all runtimes. */
export interface ContainerSpec extends Reported {
  readonly runtime: FollowedRuntime;
  /** The path of the container's network namespace. Undefined if the container does not run. */
  readonly netns: string | undefined;
  /** Whether the container passes its health check. True if it has no health check. */
  readonly isHealthy: boolean;
  /** Whether the container has been asked to exit, and has not done so yet. Absent until it has been inspected. */
  readonly isStopping?: boolean;
  /** See `InspectedContainer.isThrowAway`. Absent until the container has been inspected. */
  readonly isThrowAway?: boolean;
  /** Present if the container has the label `weave.share-labels=true` and has been inspected. */
  readonly shared?: SharedDetails | undefined;
  /** The container's networks whose driver is weave. */
  readonly networks: readonly NetworkSpec[];
  /** The container's networks of other drivers. */
  readonly ownNetworks: readonly OwnNetwork[];
  /** See `InspectedContainer.resolvConf`. */
  readonly resolvConf?: string | undefined;
  /** Only Docker reports this field and the next three. `EndpointRow` describes them. */
  readonly isForeign?: boolean;
  /** If this is absent, the endpoint table keeps the DNS resolvers that the container had at its start. */
  readonly resolvers?: readonly string[] | undefined;
  readonly dnsServers?: readonly string[] | undefined;
  readonly published?: readonly PublishedPort[] | undefined;
  readonly networkStack?: NetworkStack | undefined;
}

export interface NetworkSpec {
  /** The number of the mesh's network. */
  readonly network: number;
  /**
   * The container's own name, followed by its aliases. They need not be valid DNS names. Empty if the network has no
   * DNS.
   */
  readonly names: readonly string[];
  /** Docker's id for the interface, while the container runs. */
  readonly endpoint?: string | undefined;
  readonly priority?: number | undefined;
}

export interface ContainerSummary {
  readonly id: string;
  readonly isRunning: boolean;
  /** Whether the container's health may change. The runtime reports such a change only as an event. */
  readonly needsEvents: boolean;
  /** Plain data that changes with the container's state, name and networks. */
  readonly revision: unknown;
}

/** How a running container is connected to its runtime's own bridges. */
export interface BridgedContainer {
  readonly id: string;
  readonly runtime: FollowedRuntime;
  /** Its addresses on networks whose driver is not weave, without those on `docker_gwbridge`. */
  readonly addresses: readonly string[];
  readonly published: readonly PublishedPort[];
  /** The IP families in which the runtime writes NAT rules for these ports. */
  readonly natFamilies: readonly IpFamily[];
}

/**
 * Reads the containers of one runtime. An adapter changes nothing in the runtime, the kernel or the endpoint table.
 * `runtime-follower.ts` decides when to call it.
 */
export interface RuntimeAdapter {
  readonly runtime: FollowedRuntime;
  /** How long to wait before subscribing again after the runtime's event stream has ended. */
  readonly resubscribeAfterMs: Millis;
  /**
   * How many containers are inspected concurrently in a sweep, the periodic check of all containers. The limit must
   * leave the runtime capacity for starting containers.
   */
  readonly sweptAtOnce: number;
  /** False while the runtime's daemon does not answer. */
  readonly isUp: boolean;
  /** Returns the running containers as they were last inspected. */
  bridged(): readonly BridgedContainer[];
  /**
   * Returns the container's spec, or undefined if the container has been removed. The call may block until the
   * container has started.
   * @throws if the runtime does not answer
   */
  inspect(id: string): Promise<ContainerSpec | undefined>;
  /**
   * Lists the containers that matter to weave, including every container in `known` that still exists.
   * @throws if the runtime does not answer
   */
  list(known: ReadonlySet<string>): Promise<readonly ContainerSummary[]>;
  /** Updates the allowlists of the runtime's networks, if they may be outdated. @throws if the runtime does not answer */
  refreshNetworks(): Promise<unknown>;
  /** Returns the image's labels. Undefined if the runtime does not know the image, or does not answer. */
  imageLabels(image: string): Promise<Readonly<Record<string, string>> | undefined>;
  /** Whether runtime-follower.ts should currently be subscribed to the runtime's events. */
  needsEvents(): boolean;
  /**
   * Calls `changed` with the id of each container whose spec may have changed, and `stopping` if the only change is
   * that `isStopping` has become true. Returns undefined if the runtime does not answer.
   */
  subscribe(changed: (id: string) => void, stopping: (id: string) => void): Promise<Subscription | undefined>;
}
