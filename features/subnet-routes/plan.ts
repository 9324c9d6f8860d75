/** Plans this host's kernel state for the routes of a bridged mesh (gateway-routes.ts). Pure. */
import { type Cidr, cidrContains, formatCidr, formatIpv4, type Ipv4, isSameCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { IpSet } from "../../base/ip-set.ts";
import { nonPublicIpv4, publicIpv4 } from "../../base/public-address.ts";
import type { Interval } from "../../host/nftables/rules.ts";
import type { AnnouncedRoute } from "./announcement.ts";
import { addressesBehind, destinationsOverlap, everywhere, isDefaultRoute } from "./destinations.ts";
import type { GatewayElection } from "./election.ts";
import type { GatewayNextHop, GatewayRoutes } from "./gateway-routes.ts";

/** What the plan needs to know about the host's networks outside the mesh. */
export interface HostEnvironment {
  /** The destinations of the host's own routes, without default routes. */
  readonly networks: readonly Cidr[];
  /** The host's own addresses outside the mesh. */
  readonly addresses: readonly Ipv4[];
  /** The underlay addresses of other hosts. */
  readonly peers: readonly Ipv4[];
}

export interface PlanInput extends HostEnvironment {
  readonly self: PeerKey;
  readonly range: Cidr;
  /** This host's address on the mesh. */
  readonly address: Ipv4;
  /** The routes that this host announces, approved or not. */
  readonly own: readonly AnnouncedRoute[];
  readonly elections: readonly GatewayElection[];
  /**
   * The networks of the routes that still need `weave route accept` (accepted-routes.ts). Only `containers` and `pods`
   * use these routes.
   */
  readonly unaccepted: readonly Cidr[];
  /** The addresses of containers that were attached with `--route`. */
  readonly containers: readonly Ipv4[];
  readonly pods?: GatewayRoutes["pods"];
  readonly hasNodeRole?: boolean;
  readonly origins: GatewayRoutes["origins"];
}

export function planSubnetRoutes(input: PlanInput): GatewayRoutes {
  const { range, own } = input;
  const remote = input.elections.filter((election) => !usesOwnRoutes(election, input)).map(({ gateway }) => gateway);
  const isAccepted = (network: Cidr) => !input.unaccepted.some((unaccepted) => isSameCidr(unaccepted, network));
  const forHost = remote.filter(
    ({ network }) => !isDefaultRoute(network) && !conflictOf(network, input) && isAccepted(network),
  );
  const via = ({ network, address }: (typeof remote)[number]) => [network, formatIpv4(address)] as const;
  const ownRoutes = own.map(({ network }) => [network, "throw"] as const);
  const underlay = input.peers.filter((peer) => forHost.some(({ network }) => cidrContains(network, peer)));
  const behind = (routes: readonly AnnouncedRoute[]) => addressesBehind(networksOf(routes), [range]);
  const twoWay = (routes: readonly AnnouncedRoute[]) => routes.filter((route) => route.twoWay);
  const exitAddresses = exitAddressesOf(own, input);
  // On an exit gateway, private destinations fall through to the host's own routes. A container may connect to a port
  // that Docker publishes at the gateway's public address, and NAT then gives both the request and the reply a private
  // destination. The firewall (route-guard.ts) still drops all other packets to private addresses.
  const toPrivate = exitAddresses.length > 0 ? "throw" : "unreachable";
  return {
    address: formatIpv4(input.address),
    range: formatCidr(range),
    hostRoutes: routesOf([
      ...forHost.map(via),
      ...ownRoutes.filter(([network]) => !isDefaultRoute(network)),
      ...underlay.map((address) => [{ address, prefixLength: 32 }, "throw"] as const),
    ]),
    containers: input.containers.map(formatIpv4).toSorted(),
    pods: input.pods,
    ...(input.hasNodeRole && { hasNodeRole: true }),
    origins: input.origins,
    // A destination without a gateway is unreachable. Otherwise containers' packets would fall through to this host's
    // own routes, and leave with this host's address.
    containerRoutes: routesOf([
      [everywhere, "unreachable"],
      ...[...nonPublicIpv4, range].map((network) => [network, toPrivate] as const),
      // On a Kubernetes node, the mesh's range falls through to the host's own routes: kube-proxy translates a
      // container's connection to a Service into a pod's address, which this host must then be able to route.
      ...(input.hasNodeRole ? [[range, "throw"] as const] : []),
      ...ownRoutes,
      ...remote.map(via),
    ]),
    guard: {
      routed: IpSet.of(input.containers).intervals(),
      forwarded: forwardedBy(own, input),
      twoWay: forwardedBy(twoWay(own), input),
      exitAddresses: exitAddresses.map((address) => ({ from: address, to: address })),
      usedByHost: behind(forHost).intervals(),
      masqueraded: behind(remote)
        .without(behind(twoWay(remote)))
        .intervals(),
    },
  };
}

/**
 * Returns the addresses to which this host forwards as the gateway of these routes. The mesh's range is never included.
 */
export function forwardedBy(
  routes: readonly AnnouncedRoute[],
  { range, networks }: Pick<PlanInput, "range" | "networks">,
): readonly Interval[] {
  return addressesBehind(networksOf(routes), networks).without(range).intervals();
}

/** Returns the host's own public addresses if it announces `default` among these routes, and otherwise none. */
export function exitAddressesOf(
  routes: readonly AnnouncedRoute[],
  { range, addresses }: Pick<PlanInput, "range" | "addresses">,
): readonly string[] {
  if (!networksOf(routes).some(isDefaultRoute)) return [];
  const isPublic = (address: Ipv4) => publicIpv4.covers(address) && !cidrContains(range, address);
  return [...new Set(addresses)]
    .filter(isPublic)
    .toSorted((a, b) => a - b)
    .map(formatIpv4);
}

/**
 * Returns one of the host's own networks that overlaps `network`, the destination of an announced route. If there is
 * such a conflict, the host does not use the route for its own packets.
 */
export function conflictOf(network: Cidr, { networks }: Pick<HostEnvironment, "networks">): Cidr | undefined {
  return isDefaultRoute(network) ? undefined : networks.find((own) => destinationsOverlap(own, network));
}

/**
 * Whether this host reaches the network by its own routes instead of through another host. The elected gateway does.
 * So does a standby gateway, which announces the same network but was not elected. The exception is a masqueraded
 * `default`: a standby sends that through the elected gateway, so that all traffic leaves from one address.
 */
function usesOwnRoutes({ network, gateway }: GatewayElection, { self, own }: PlanInput): boolean {
  const announced = own.find((route) => isSameCidr(route.network, network));
  return gateway.host === self || (announced !== undefined && (announced.twoWay || !isDefaultRoute(network)));
}

/** Builds a table of next hops by network. If a network appears several times, its last entry wins. */
function routesOf(entries: readonly (readonly [Cidr, GatewayNextHop])[]): Readonly<Record<string, GatewayNextHop>> {
  return Object.fromEntries(entries.map(([network, nextHop]) => [formatCidr(network), nextHop]));
}

function networksOf(routes: readonly AnnouncedRoute[]): readonly Cidr[] {
  return routes.map(({ network }) => network);
}
