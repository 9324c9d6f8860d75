/**
 * Computes which routes a confined host may use (mesh/members/README.md#demoting-a-server). The datapath of every host
 * enforces the result, not only that of the gateway, because any host that masquerades could hide the confined host
 * behind its own address. Pure.
 */
import type { Cidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { PublicSources } from "../../datapath/ownership-table.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import type { Range } from "../../ipam-crdt/range.ts";
import { announcements } from "./announcement.ts";
import { approvalsIn, type RouteApproval, routeApprovals, useApprovals } from "./approval.ts";
import { addressesBehind, everywhere, isDefaultRoute } from "./destinations.ts";
import { grants, isUsual } from "./offers.ts";

export interface RouteAccess {
  /** The destinations of approved routes and of this host's own routes, as sorted and disjoint ranges. */
  readonly behindRoutes: readonly Range[];
  /**
   * The destinations that `host` may use even if it is confined. An admin has approved that host either as their
   * gateway, or as a user of their route.
   */
  readonly permitted: readonly (Range & { readonly host: PeerKey })[];
  /**
   * The public source addresses that `host` may use in packets to the mesh. A host that publishes a port forwards
   * packets that keep their clients' addresses (features/publish/README.md#published-ports).
   */
  readonly clients: readonly (Range & Publisher)[];
  readonly publicSources: PublicSources;
}

/** A host that may publish a port of a container on the network with this number. */
interface Publisher {
  readonly host: PeerKey;
  readonly network: number;
}

/**
 * Returns all Kubernetes Service ranges that hosts might route to: those for which an admin has signed a grant, and
 * those that nodes offer within the usual default ranges, which need no approval.
 */
function serviceRangesIn(values: SharedValuesView): readonly Cidr[] {
  return [...values.all()].flatMap(([name, value]) => {
    if (grants.keyOf(name)) return grants.read(value)?.ranges ?? [];
    const routes = announcements.keyOf(name) && announcements.read(value)?.routes;
    return (routes ?? []).flatMap(({ network, services }) => (services && isUsual(network) ? network : []));
  });
}

/**
 * Computes from the shared values which addresses lie behind routes, and which hosts may use them. `publishers` lists
 * the hosts that an admin has approved to publish a port, and `readPorts` is called only if there are any.
 * The routes of `self` count before their approval. Takes O(shared values).
 */
export function routeAccessOf(
  values: SharedValuesView,
  self: PeerKey | undefined,
  range: Cidr,
  publishers: readonly Publisher[],
  readPorts: () => PublicSources["ports"],
): RouteAccess {
  const gateways = approvalsIn(values, routeApprovals);
  const own = (self && announcements.read(values.get(announcements.nameOf({ host: self })))?.routes) || [];
  const networks = [...[...gateways, ...own].map(({ network }) => network), ...serviceRangesIn(values)];
  const sites = addressesBehind(
    networks.filter((network) => !isDefaultRoute(network)),
    [range],
  );
  // An approval for `default` covers the public addresses, except those that belong to a more specific route (`sites`).
  const addressesOf = ({ host, network }: RouteApproval) => {
    const behind = addressesBehind([network], [range]);
    return (isDefaultRoute(network) ? behind.without(sites) : behind)
      .ipv4Ranges()
      .map((addresses) => ({ ...addresses, host }));
  };
  return {
    behindRoutes: addressesBehind(networks, [range]).ipv4Ranges(),
    permitted: [...gateways, ...approvalsIn(values, useApprovals)].flatMap(addressesOf),
    clients: publishers.flatMap(({ host, network }) =>
      addressesOf({ host, network: everywhere }).map((addresses) => ({ ...addresses, network })),
    ),
    publicSources: {
      gateways: gateways.flatMap(addressesOf),
      exits: gateways.flatMap(({ host, network }) => (isDefaultRoute(network) ? host : [])),
      ports: publishers.length > 0 ? readPorts() : [],
    },
  };
}
