/**
 * Writes announced routes into the kernel of a host in a bridged mesh
 * (features/subnet-routes/README.md#gateways-and-failover). The host gets two routing tables whose next hops are the
 * addresses of gateways. Table 6790 is for containers that were attached with `--route`. Table 6791 is for the host
 * itself, its other containers, and the machines of `weave expose --from`. The main table keeps all its routes. The
 * firewall rules are in route-guard.ts.
 */
import { linkLocalRoute, overlayBridge } from "../../host/devices/bridge.ts";
import type { Kernel, KernelState } from "../../host/kernel/state.ts";
import type { Route } from "../../host/netlink/route.ts";
import { podMark, type RoutedPod, serviceMark } from "./pod-routes.ts";
import { bridgedGuard, type RouteGuardSets, removeRouteGuard, setRouteGuard } from "./route-guard.ts";

/**
 * A gateway's IPv4 address, or the route type `unreachable`, or `throw`, which continues with the host's own routes.
 */
export type GatewayNextHop = string;

export interface GatewayRoutes {
  /** This host's address on the mesh. */
  readonly address: string;
  /** The mesh's address range, in CIDR notation. */
  readonly range: string;
  /** The routes for the host itself: the next hop of each destination network. */
  readonly hostRoutes: Readonly<Record<string, GatewayNextHop>>;
  /** The addresses of the containers that were attached with `--route`, and so use `containerRoutes`. */
  readonly containers: readonly string[];
  readonly containerRoutes: Readonly<Record<string, GatewayNextHop>>;
  /** Only on a Kubernetes node: the pods that use `containerRoutes`. */
  readonly pods?: readonly RoutedPod[] | undefined;
  /**
   * True if the host is a Kubernetes node with its own router and containers. Its containers then keep using
   * `hostRoutes`. A dedicated node applies `hostRoutes` only to its pods' connections to Services.
   */
  readonly hasNodeRole?: boolean;
  /** The interfaces named in `weave expose --from`. Machines behind them use `hostRoutes`, masqueraded as this host. */
  readonly origins: readonly string[];
  readonly guard: RouteGuardSets;
}

/**
 * The numbers of the routing tables, and also the priorities of their rules: after the rules of dns-address.ts and
 * routed.ts, and before that of the main table.
 */
const tables = { containers: 6790, host: 6791 } as const;
const claims = { routingNumbers: Object.values(tables) };
const owner = "gateway routes";

/**
 * Updates the kernel's routes and firewall rules to `wanted`, without interrupting traffic.
 * @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED
 */
export async function setGatewayRoutes(kernel: Kernel, wanted: GatewayRoutes): Promise<void> {
  await setRouteGuard(kernel, bridgedGuard(wanted.address, wanted.range, wanted.guard, wanted.pods, wanted.origins));
  await kernel.set(owner, stateOf(wanted));
}

/** Removes the routes first and the firewall rules last, so that no route exists without its rules. */
export async function removeGatewayRoutes(kernel: Kernel): Promise<void> {
  await kernel.set(owner, { claims });
  await removeRouteGuard(kernel);
}

function stateOf(wanted: GatewayRoutes): KernelState {
  const { address, containers, pods, containerRoutes, hostRoutes, origins, hasNodeRole } = wanted;
  const rule = (table: number, from: string | undefined, inputDevice: string) => ({
    priority: table,
    table,
    from: from && `${from}/32`,
    inputDevice,
  });
  const routesIn = (table: number, nextHops: Readonly<Record<string, GatewayNextHop>>) =>
    Object.entries(nextHops).map(
      ([destination, hop]): Route =>
        hop === "unreachable" || hop === "throw"
          ? { table, destination, type: hop }
          : { table, destination, gateway: hop, device: overlayBridge, isOnLink: true, source: address },
    );
  return {
    claims,
    sysctls: {
      [`net/ipv4/conf/${overlayBridge}/forwarding`]: "1",
      // Make the bridge's reverse-path filter use packet marks, because marks select the routing table for pods.
      ...(pods && { [`net/ipv4/conf/${overlayBridge}/src_valid_mark`]: "1" }),
    },
    routes: [
      // The route for the link-local address that containers use as their next hop. dns-address.ts adds it too, but
      // only if the host runs weave's DNS server.
      linkLocalRoute,
      ...routesIn(tables.containers, containerRoutes),
      ...routesIn(tables.host, hostRoutes),
    ],
    routingRules: [
      ...containers.map((from) => rule(tables.containers, from, overlayBridge)),
      ...(pods ?? []).map((pod) => ({ ...rule(tables.containers, pod.address, overlayBridge), markBits: podMark })),
      { ...rule(tables.host, undefined, overlayBridge), markBits: pods && !hasNodeRole ? serviceMark : undefined },
      ...origins.map((device) => rule(tables.host, undefined, device)),
      // Local sockets use the table if they have no source address yet, or the host's address on the mesh. Replies from
      // the host's other addresses keep their usual routes.
      rule(tables.host, "0.0.0.0", "lo"),
      rule(tables.host, address, "lo"),
    ],
  };
}
