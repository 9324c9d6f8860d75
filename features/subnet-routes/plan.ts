/** Plans this host's kernel state for the routes of a bridged mesh (gateway-routes.ts). Pure. */
import { type Cidr, cidrContains, formatCidr, formatIpv4, type Ipv4, isSameCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Interval } from "../../host/nftables/rules.ts";
import { joined, type Range, rangeOf } from "../../ipam-crdt/range.ts";
import type { AnnouncedRoute } from "./announcement.ts";
import { addressesBehind, difference, everywhere, isDefault, notPublic, overlap } from "./destinations.ts";
import type { Election } from "./election.ts";
import type { GatewayRoutes, NextHop } from "./gateway-routes.ts";

/** The host's place in its own networks. */
export interface Surroundings {
  /** The destinations of its own routes, without default routes. */
  readonly networks: readonly Cidr[];
  /** Its own addresses outside the mesh. */
  readonly addresses: readonly Ipv4[];
  /** The underlay addresses of other hosts. */
  readonly peers: readonly Ipv4[];
}

export interface PlanInput extends Surroundings {
  readonly self: PeerKey;
  readonly range: Cidr;
  /** This host's address on the mesh. */
  readonly address: Ipv4;
  /** The routes that this host announces, approved or not. */
  readonly own: readonly AnnouncedRoute[];
  readonly elections: readonly Election[];
  /** The networks of the routes that wait for this host's root (accepted-routes.ts). Only `containers` and `pods` use them. */
  readonly unaccepted: readonly Cidr[];
  /** The addresses of containers that were attached with `--route`. */
  readonly containers: readonly Ipv4[];
  readonly pods?: GatewayRoutes["pods"];
  readonly origins: GatewayRoutes["origins"];
}

export function planOf(input: PlanInput): GatewayRoutes {
  const { range, own } = input;
  const remote = input.elections.filter((one) => !usesOwnWay(one, input)).map(({ gateway }) => gateway);
  const isAccepted = (network: Cidr) => !input.unaccepted.some((other) => isSameCidr(other, network));
  const forHost = remote.filter(
    ({ network }) => !isDefault(network) && !conflictOf(network, input) && isAccepted(network),
  );
  const via = ({ network, address }: (typeof remote)[number]) => [network, formatIpv4(address)] as const;
  const ownWays = own.map(({ network }) => [network, "throw"] as const);
  const underlay = input.peers.filter((peer) => forHost.some(({ network }) => cidrContains(network, peer)));
  const behind = (routes: readonly AnnouncedRoute[]) => addressesBehind(networksOf(routes), [range]);
  const twoWay = (routes: readonly AnnouncedRoute[]) => routes.filter((route) => route.twoWay);
  const exitAddresses = exitAddressesOf(own, input);
  // A port at these addresses leads to a private address, and so does its reply. The guard still drops all other packets for them.
  const toPrivate = exitAddresses.length > 0 ? "throw" : "unreachable";
  return {
    address: formatIpv4(input.address),
    range: formatCidr(range),
    hostRoutes: routesOf([
      ...forHost.map(via),
      ...ownWays.filter(([network]) => !isDefault(network)),
      ...underlay.map((address) => [{ address, prefixLength: 32 }, "throw"] as const),
    ]),
    containers: input.containers.map(formatIpv4).toSorted(),
    pods: input.pods,
    origins: input.origins,
    // Without a gateway packets must not leave with the address of this host.
    containerRoutes: routesOf([
      [everywhere, "unreachable"],
      ...[...notPublic, range].map((network) => [network, toPrivate] as const),
      ...ownWays,
      ...remote.map(via),
    ]),
    guard: {
      routed: intervalsOf(joined(input.containers.map((start) => ({ start, end: start + 1 })))),
      forwarded: forwardedBy(own, input),
      twoWay: forwardedBy(twoWay(own), input),
      exitAddresses: exitAddresses.map((address) => ({ from: address, to: address })),
      usedByHost: intervalsOf(behind(forHost)),
      masqueraded: intervalsOf(difference(behind(remote), behind(twoWay(remote)))),
    },
  };
}

/** The addresses to which this host forwards for these routes of its own. Never those of the mesh. */
export function forwardedBy(
  routes: readonly AnnouncedRoute[],
  { range, networks }: Pick<PlanInput, "range" | "networks">,
): readonly Interval[] {
  return intervalsOf(difference(addressesBehind(networksOf(routes), networks), [rangeOf(range)]));
}

/** The host's own public addresses, if `default` is among these routes of its own. */
export function exitAddressesOf(
  routes: readonly AnnouncedRoute[],
  { range, addresses }: Pick<PlanInput, "range" | "addresses">,
): readonly string[] {
  if (!networksOf(routes).some(isDefault)) return [];
  const isPublic = (address: Ipv4) => ![...notPublic, range].some((network) => cidrContains(network, address));
  return [...new Set(addresses)]
    .filter(isPublic)
    .toSorted((a, b) => a - b)
    .map(formatIpv4);
}

/** The host's own network that keeps it from using a route. */
export function conflictOf(network: Cidr, { networks }: Pick<Surroundings, "networks">): Cidr | undefined {
  return isDefault(network) ? undefined : networks.find((one) => overlap(one, network));
}

/** A standby reaches its own network directly. For `default` it uses the gateway, so that all traffic has one address. */
function usesOwnWay({ network, gateway }: Election, { self, own }: PlanInput): boolean {
  const announced = own.find((route) => isSameCidr(route.network, network));
  return gateway.host === self || (announced !== undefined && (announced.twoWay || !isDefault(network)));
}

/** The last entry for a network counts. */
function routesOf(entries: readonly (readonly [Cidr, NextHop])[]): Readonly<Record<string, NextHop>> {
  return Object.fromEntries(entries.map(([network, nextHop]) => [formatCidr(network), nextHop]));
}

function networksOf(routes: readonly AnnouncedRoute[]): readonly Cidr[] {
  return routes.map(({ network }) => network);
}

function intervalsOf(ranges: readonly Range[]): readonly Interval[] {
  return ranges.map(({ start, end }) => ({ from: formatIpv4(start), to: formatIpv4(end - 1) }));
}
