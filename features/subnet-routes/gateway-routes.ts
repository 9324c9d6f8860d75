/**
 * Announced routes in the kernel of a bridged mesh (decision 0046). The host gets two routing
 * tables whose next hops are the addresses of gateways: 6790 for containers that were attached with `--route`, and 6791 for
 * the host itself, its other containers and the machines of `weave expose --from`. The main table keeps all its routes. route-guard.ts has the firewall.
 */
import { linkLocalRoute, overlayBridge } from "../../host/bridge.ts";
import type { Kernel, KernelState } from "../../host/kernel/state.ts";
import type { Route } from "../../host/netlink/route.ts";
import { podMark, type RoutedPod, serviceMark } from "./pod-routes.ts";
import { bridgedGuard, type RouteGuardSets, removeRouteGuard, setRouteGuard } from "./route-guard.ts";

/** A gateway's address; or `unreachable`; or `throw`, which continues with the host's own routes. */
export type NextHop = string;

export interface GatewayRoutes {
  /** This host's address on the mesh. */
  readonly address: string;
  /** The mesh's. */
  readonly range: string;
  /** By network. */
  readonly hostRoutes: Readonly<Record<string, NextHop>>;
  /** The addresses that use `containerRoutes`. */
  readonly containers: readonly string[];
  readonly containerRoutes: Readonly<Record<string, NextHop>>;
  /** Only on a Kubernetes node: the pods that use `containerRoutes`. */
  readonly pods?: readonly RoutedPod[] | undefined;
  /** The interfaces of `weave expose --from`. Their machines use `hostRoutes`, with the host's address. */
  readonly origins: readonly string[];
  readonly guard: RouteGuardSets;
}

/** Also the preferences of their rules: after those of dns-address.ts and routed.ts, before the main table's. */
const tables = { containers: 6790, host: 6791 } as const;
const claims = { routingNumbers: Object.values(tables) };
const owner = "gateway routes";

/** Makes the kernel's state this. Packets keep flowing meanwhile. @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED */
export async function setGatewayRoutes(kernel: Kernel, wanted: GatewayRoutes): Promise<void> {
  await setRouteGuard(bridgedGuard(wanted.address, wanted.range, wanted.guard, wanted.pods, wanted.origins));
  await kernel.set(owner, stateOf(wanted));
}

/** The guard goes last. */
export async function removeGatewayRoutes(kernel: Kernel): Promise<void> {
  await kernel.set(owner, { claims });
  await removeRouteGuard();
}

function stateOf({ address, containers, pods, containerRoutes, hostRoutes, origins }: GatewayRoutes): KernelState {
  const rule = (table: number, from: string | undefined, inputDevice: string) => ({
    priority: table,
    table,
    from: from && `${from}/32`,
    inputDevice,
  });
  const routesIn = (table: number, nextHops: Readonly<Record<string, NextHop>>) =>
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
      // The bridge's reverse-path filter must find the route that the marks choose.
      ...(pods && { [`net/ipv4/conf/${overlayBridge}/src_valid_mark`]: "1" }),
    },
    routes: [
      // The containers' next hop. dns-address.ts adds it only on a host with a DNS server.
      linkLocalRoute,
      ...routesIn(tables.containers, containerRoutes),
      ...routesIn(tables.host, hostRoutes),
    ],
    routingRules: [
      ...containers.map((from) => rule(tables.containers, from, overlayBridge)),
      ...(pods ?? []).map((pod) => ({ ...rule(tables.containers, pod.address, overlayBridge), markBits: podMark })),
      { ...rule(tables.host, undefined, overlayBridge), markBits: pods && serviceMark },
      ...origins.map((device) => rule(tables.host, undefined, device)),
      // Sockets that have no address yet. Replies from the host's other addresses keep their way.
      rule(tables.host, "0.0.0.0", "lo"),
      rule(tables.host, address, "lo"),
    ],
  };
}
