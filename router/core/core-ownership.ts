/**
 * Derives for the datapath which addresses each host may use. The sources are the address ring (which host owns which
 * addresses), the networks to which members are confined, and the values that hosts share.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { DatapathInput } from "../../datapath/datapath-types.ts";
import { declarations } from "../../features/networks/declaration.ts";
import { declaredNetworks } from "../../features/networks/mesh-networks.ts";
import { publishApprovals, publishedPortsIn, publishersIn, returnRoutePages } from "../../features/publish/ports.ts";
import { announcements } from "../../features/subnet-routes/announcement.ts";
import { approvalsIn, routeApprovals, useApprovals } from "../../features/subnet-routes/approval.ts";
import { grants } from "../../features/subnet-routes/offers.ts";
import { routeAccessOf } from "../../features/subnet-routes/route-access.ts";
import { type AddressUsers, withinTerms } from "../../ipam-crdt/address-users.ts";
import type { Machines } from "./core-machines.ts";

type OwnershipInput = Extract<DatapathInput, { readonly kind: "ownership" }>;

/**
 * Returns the rights to use addresses that do not come from the address ring, such as approved routes. It costs
 * O(shared values), so the core caches the result until the values or the members change.
 */
export function rightsOf({ self, members, values }: Machines, { range }: AddressUsers) {
  const hasConfined = members.members().some(({ peer }) => members.termsOf(peer).networks !== undefined);
  return {
    approvals: approvalsIn(values, routeApprovals),
    separate: hasConfined ? declaredNetworks(values, self) : [],
    ...(hasConfined
      ? routeAccessOf(values, self, range, publishersIn(values), () => publishedPortsIn(values, self))
      : { behindRoutes: [], permitted: [], clients: [] }),
  };
}

export type Rights = ReturnType<typeof rightsOf>;

/** Whether `rightsOf` reads the shared value with this name. */
export function affectsRights(name: string): boolean {
  return [routeApprovals, useApprovals, publishApprovals, grants, announcements, declarations].some(
    (kind) => kind.keyOf(name) !== undefined,
  );
}

/**
 * Whether the value is a page of this host's record from which `rights` has its published ports. Pages change with
 * every container, so they count only in a mesh that has both confined hosts and approved ports.
 */
export function affectsPublishedPorts(name: string, self: PeerKey, rights: Rights | undefined): boolean {
  return rights !== undefined && rights.clients.length > 0 && returnRoutePages.keyOf(name)?.host === self;
}

export function routedOwnershipOf(
  { members }: Machines,
  users: AddressUsers,
  { separate, ...rights }: Rights,
): OwnershipInput {
  const blocks = withinTerms(users.blocks, (host) => members.termsOf(host), separate);
  return { kind: "ownership", ...users, ...rights, blocks };
}
