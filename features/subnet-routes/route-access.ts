/**
 * Which routes a confined host may use (decision 0120). Every host's datapath checks that, and not only the gateway's, because any
 * host that forwards could lend its own address. Pure.
 */
import type { Cidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import type { Range } from "../../ipam-crdt/range.ts";
import { announcements } from "./announcement.ts";
import { type Approval, approvalsIn, routeApprovals, useApprovals } from "./approval.ts";
import { addressesBehind, difference, everywhere, isDefault } from "./destinations.ts";
import { grants, isUsual } from "./offers.ts";

export interface RouteAccess {
  /** The addresses behind approved routes, and behind this host's own. Sorted and apart. */
  readonly behindRoutes: readonly Range[];
  /** The addresses that a host may use although it is confined: as their gateway, or by an approval of their use. */
  readonly permitted: readonly (Range & { readonly host: PeerKey })[];
  /** The public addresses whose packets a host may bring into the mesh, as the clients of its published ports (decision 0134). */
  readonly clients: RouteAccess["permitted"];
}

/** All ranges whose offers may count. */
function serviceRangesIn(values: SharedValuesView): readonly Cidr[] {
  return [...values.all()].flatMap(([name, value]) => {
    if (grants.keyOf(name)) return grants.read(value)?.ranges ?? [];
    const routes = announcements.keyOf(name) && announcements.read(value)?.routes;
    return (routes ?? []).flatMap(({ network, services }) => (services && isUsual(network) ? network : []));
  });
}

/** `publishers`: the hosts that an admin lets publish a port. O(values). */
export function routeAccessOf(
  values: SharedValuesView,
  self: PeerKey,
  range: Cidr,
  publishers: readonly PeerKey[],
): RouteAccess {
  const gateways = approvalsIn(values, routeApprovals);
  const own = announcements.read(values.get(announcements.nameOf({ host: self })))?.routes ?? [];
  const networks = [...[...gateways, ...own].map(({ network }) => network), ...serviceRangesIn(values)];
  const sites = addressesBehind(
    networks.filter((network) => !isDefault(network)),
    [range],
  );
  // A site may have public addresses, which `default` must not open.
  const addressesOf = ({ host, network }: Approval) =>
    difference(addressesBehind([network], [range]), isDefault(network) ? sites : []).map((one) => ({ ...one, host }));
  return {
    behindRoutes: addressesBehind(networks, [range]),
    permitted: [...gateways, ...approvalsIn(values, useApprovals)].flatMap(addressesOf),
    clients: [...new Set(publishers)].flatMap((host) => addressesOf({ host, network: everywhere })),
  };
}
