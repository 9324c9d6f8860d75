/**
 * An admin's approvals of routes. The shared value `route/KEY/NETWORK` lets the host KEY route for NETWORK, which is
 * either a network that the host announces, or a subnet of the mesh's range for which its containers forward.
 * `route-use/KEY/NETWORK` lets a confined host use the routes to NETWORK. Only admins can write these values.
 */
import * as v from "valibot";
import { type AnnouncedRouteName, routeNamesMax } from "../../api/announced-routes.ts";
import { type Cidr, parseCidr, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { SharedValue, validItems } from "../shared-value.ts";

export interface RouteApproval {
  readonly host: PeerKey;
  readonly network: Cidr;
}

const routeName: v.GenericSchema<unknown, AnnouncedRouteName> = v.object({
  name: v.string(),
  address: v.pipe(
    v.string(),
    v.check((text) => parseIpv4(text) !== undefined),
  ),
});

/** Lets a host be the gateway of a network. `names` holds DNS names of machines there, without the mesh's domain. */
export const routeApprovals = new SharedValue({
  name: "route/KEY/NAME",
  restricts: "routes",
  schema: v.object({ names: v.optional(validItems(routeName, routeNamesMax)) }),
});

/** Lets a confined host use the routes to a network. The value has no content: its existence is the approval. */
export const useApprovals = new SharedValue({ name: "route-use/KEY/NAME", restricts: "routes", schema: v.object({}) });

/**
 * Returns the approvals of one kind that are not revoked, sorted by the names of their shared values. Takes
 * O(shared values).
 */
export function approvalsIn(
  values: SharedValuesView,
  kind: typeof routeApprovals | typeof useApprovals,
): readonly RouteApproval[] {
  const names = [...values.all()].flatMap(([name, value]) => (kind.keyOf(name) && kind.read(value) ? name : []));
  return names.toSorted().flatMap((name) => {
    const key = kind.keyOf(name);
    const network = key && parseCidr(key.id);
    return key && network ? [{ host: key.host, network }] : [];
  });
}
