/** The parts of the router that Docker's calls use. */

import type { ContainerOverlay } from "../containers/overlay.ts";
import type { FollowerHooks, RuntimeFollower } from "../containers/runtime-follower.ts";
import type { FeatureContext } from "../feature.ts";
import type { DockerAdapter } from "./adapter.ts";
import { CallOrder } from "./call-order.ts";
import { DeferredStarts } from "./deferred-starts.ts";
import { EgressPorts } from "./egress-ports.ts";
import { FirstQueries, type FirstQueriesServer } from "./first-queries.ts";
import { MulticastRoutes } from "./multicast-routes.ts";
import { neighbourSettings } from "./neighbour-settings.ts";
import { NetworkRoutes } from "./network-routes.ts";
import { OneAddress } from "./one-address.ts";
import type { DockerPlatform } from "./platform.ts";
import { PoolLock } from "./pool-lock.ts";

export interface DockerOverlay extends ContainerOverlay, Pick<FeatureContext, "clock" | "random"> {
  readonly platform: DockerPlatform;
  readonly adapter: DockerAdapter;
  readonly follower: RuntimeFollower;
  readonly egressPorts: EgressPorts;
  readonly routes: NetworkRoutes;
  readonly oneAddress: OneAddress;
  readonly pools: PoolLock;
  readonly calls: CallOrder;
  readonly firstQueries: FirstQueries;
  readonly deferredStarts: DeferredStarts;
  /**
   * For each pool, the IPv6 address derived from its last IPv4 allocation. Docker's request for an IPv6 address does
   * not name the IPv4 address.
   */
  readonly latestIpv6: Map<string, string>;
}

interface DockerParts extends Pick<FollowerHooks, "swept"> {
  readonly platform: DockerPlatform;
  readonly adapter: DockerAdapter;
  /** The host's DNS server, or undefined if the host has none. */
  readonly server: FirstQueriesServer | undefined;
  /** The option `deferred-starts`. */
  readonly defersStarts: boolean;
}

/**
 * Builds the parts of Docker's plugin. Nothing runs until the caller begins `egressPorts` and `deferredStarts`, and
 * starts the tasks of `follower`.
 */
export function dockerOverlay(
  context: FeatureContext,
  overlay: ContainerOverlay,
  { platform, adapter, server, swept, defersStarts }: DockerParts,
): DockerOverlay {
  const routes = new NetworkRoutes(overlay, adapter.networks);
  overlay.containers.namespaces.declare(routes);
  overlay.containers.namespaces.declare(new MulticastRoutes(overlay.networks));
  overlay.containers.namespaces.declare(neighbourSettings);
  const egressPorts = new EgressPorts({ ...context, overlay, adapter }, platform.egress);
  const follower = overlay.containers.follow(adapter, { swept, running: async () => {} });
  return {
    ...overlay,
    clock: context.clock,
    random: context.random,
    platform,
    adapter,
    follower,
    egressPorts,
    oneAddress: new OneAddress({ ...overlay, adapter, egressPorts, kernel: platform.egress }),
    routes,
    firstQueries: new FirstQueries(overlay, adapter, server, platform, context.event),
    deferredStarts: new DeferredStarts({
      ...context,
      overlay,
      adapter,
      follower,
      api: platform.api,
      isEnabled: defersStarts,
    }),
    pools: new PoolLock(context.clock),
    calls: new CallOrder(context.clock, (owner) => overlay.containers.markAbandoned(owner)),
    latestIpv6: new Map(),
  };
}
