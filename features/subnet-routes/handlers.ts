/** The API's handlers for `weave route`. */

import type { RoutesView, RouteView } from "../../api/announced-routes.ts";
import { apiError } from "../../api/error.ts";
import type { Handlers } from "../../api/routes.ts";
import { type Cidr, formatCidr, isSameCidr, parseAddressWithPrefix, parseCidr, subnetOf } from "../../base/address.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import { familyOf } from "../../base/ip.ts";
import { hostIdOf } from "../../crypto/identity.ts";
import { alignedBlocks, joined } from "../../ipam-crdt/range.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import type { FeatureContext } from "../feature.ts";
import type { HostRoute } from "./announcements.ts";
import { destinationText, everywhere, isDefault, overlap, whyNotRoutable } from "./destinations.ts";
import { compareCandidates, type Election } from "./election.ts";
import type { MeshRoutes } from "./mesh-routes.ts";
import { conflictOf } from "./plan.ts";

type RoutesHandlers = Pick<Handlers, Extract<keyof Handlers, `${string} /v1/routes${string}`>>;

type RoutesParts = FeatureContext & { readonly routes: MeshRoutes };

export function routesHandlers(parts: RoutesParts): RoutesHandlers {
  const { routes } = parts;
  const applied = () => routes.apply().then(() => ({ done: true }) as const);
  return {
    "GET /v1/routes": () => routesView(parts),
    "PUT /v1/routes": async ({ network: text, twoWay }, signal) => {
      const network = parseDestination(text);
      await parts.awaitRing(signal);
      assertPossible(parts, network, twoWay);
      await routes.announcements.add(network, twoWay);
      await routes.apply();
      const isMeant = (route: HostRoute) => route.host === parts.self && isSameCidr(route.network, network);
      const added = routes.announcements.all(parts.ipam().range).find(isMeant);
      if (added !== undefined) return routeView(parts, added, routes.elections());
      throw apiError("ROUTE_UNKNOWN", `another request removed the route to ${text}`, { network: text });
    },
    "DELETE /v1/routes": ({ network }) => routes.announcements.remove(parseDestination(network)).then(applied),
    "PUT /v1/routes/approvals": ({ network, host, use }) =>
      routes.announcements.approve(parts.peerKeyOf(host), parseDestination(network), use).then(applied),
    "DELETE /v1/routes/approvals": ({ network, host, use }) =>
      routes.announcements.revoke(parts.peerKeyOf(host), parseDestination(network), use).then(applied),
  };
}

/** @throws ROUTE_INVALID */
function parseDestination(text: string): Cidr {
  const network = text === "default" ? everywhere : parseCidr(text);
  const reason = network === undefined ? whyNotNetwork(text) : whyNotRoutable(network);
  if (network !== undefined && reason === undefined) return network;
  throw apiError("ROUTE_INVALID", `cannot route ${text}: ${reason}`, { network: text });
}

function whyNotNetwork(text: string): string {
  if (familyOf(text) === "IPv6") return "routes support only IPv4";
  const address = parseAddressWithPrefix(text);
  if (address !== undefined) return `the host bits are not zero. Use ${formatCidr(subnetOf(address))}`;
  return "not a valid network. Use a form such as 192.168.5.0/24, 192.168.5.7/32 or default";
}

/** @throws ROUTE_REFUSED */
function assertPossible(parts: RoutesParts, network: Cidr, twoWay: boolean): void {
  const { range, mode } = parts.ipam();
  const refuse = (reason: string) =>
    apiError("ROUTE_REFUSED", `cannot route ${destinationText(network)}: ${reason}`, {
      network: destinationText(network),
    });
  if (range !== undefined && !isDefault(network) && overlap(network, range))
    throw refuse(`it overlaps the mesh's range ${formatCidr(range)}. Announce smaller networks`);
  if (mode === "routed" && !twoWay)
    throw refuse(
      "a host of a routed mesh forwards only for its own containers, and does not masquerade. Use --two-way",
    );
}

function routesView(parts: RoutesParts): RoutesView {
  const elections = parts.routes.elections();
  const { announcements } = parts.routes;
  // Only the default network has routes.
  const isShown = grantsDefaultNetwork(parts.confinement());
  const routes = isShown ? announcements.all(parts.ipam().range).toSorted(compareCandidates) : [];
  return {
    mode: parts.ipam().mode ?? null,
    routes: [...routes.map((route) => routeView(parts, route, elections)), ...approvedSubnets(parts)],
    uses: (isShown ? announcements.uses() : []).map(({ host, network }) => ({
      network: destinationText(network),
      host: hostView(parts, host),
    })),
    exported: exportedBlocks(parts).map(formatCidr),
  };
}

function hostView(parts: RoutesParts, host: PeerKey): RouteView["host"] {
  return { id: hostIdOf(parts.crypto, keyBytes(host)), name: parts.host(host)?.name ?? "" };
}

function approvedSubnets(parts: RoutesParts): readonly RouteView[] {
  const { range } = parts.ipam();
  return (range === undefined ? [] : parts.routes.announcements.approvedWithin(range)).map(({ host, network }) => ({
    network: destinationText(network),
    host: hostView(parts, host),
    state: "active",
    twoWay: true,
    conflict: null,
  }));
}

function routeView(parts: RoutesParts, route: HostRoute, elections: readonly Election[]): RouteView {
  const { network, host, twoWay } = route;
  const state = stateOf(parts, route, elections);
  const isOwn = parts.routes.announcements.own().routes.some((one) => isSameCidr(one.network, network));
  const isForHost = state === "active" && !isOwn && parts.ipam().mode === "bridged";
  const conflict = isForHost ? conflictOf(network, { networks: parts.routes.networks() }) : undefined;
  return {
    network: destinationText(network),
    host: hostView(parts, host),
    state,
    twoWay,
    conflict: conflict === undefined ? null : formatCidr(conflict),
  };
}

function stateOf(parts: RoutesParts, route: HostRoute, elections: readonly Election[]): RouteView["state"] {
  const isPresent = route.host === parts.self || parts.host(route.host)?.isAway === false;
  if (parts.ipam().mode === "routed") return isPresent ? "active" : "down";
  if (!route.isApproved) return "unapproved";
  if (!parts.routes.mayUse(route.network)) return "closed";
  const election = elections.find(({ network }) => isSameCidr(network, route.network));
  const candidate = election?.candidates.find(({ host }) => host === route.host);
  if (election === undefined || candidate === undefined) return "down";
  // The only gateway of a network is not probed.
  if (!(election.candidates.length > 1 ? parts.routes.answers(candidate) : isPresent)) return "down";
  return candidate === election.gateway ? "active" : "standby";
}

/** None without a two-way route, because the host would drop the packets that BGP sends to it. */
function exportedBlocks(parts: RoutesParts): readonly Cidr[] {
  const { range } = parts.ipam();
  if (range === undefined || !parts.routes.announcements.own().routes.some(({ twoWay }) => twoWay)) return [];
  const ownership = parts.ownership();
  return ownership === undefined ? [range] : joined(ownership.owned.get(parts.self) ?? []).flatMap(alignedBlocks);
}
