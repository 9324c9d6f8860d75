/** The API's handlers for `weave route`. */

import type { AnnouncedRouteName, RoutesView, RouteView } from "../../api/announced-routes.ts";
import { apiError } from "../../api/error.ts";
import type { Handlers } from "../../api/routes.ts";
import {
  type Cidr,
  cidrContains,
  formatCidr,
  formatIpv4,
  isSameCidr,
  parseAddressWithPrefix,
  parseCidr,
  parseIpv4,
  subnetOf,
} from "../../base/address.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import { familyOf } from "../../base/ip.ts";
import { abridged } from "../../base/lists.ts";
import { hostIdOf } from "../../crypto/identity.ts";
import { alignedBlocks, mergeRanges } from "../../ipam-crdt/range.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import { checkedName, invalid } from "../containers/dns-name.ts";
import type { FeatureContext } from "../feature.ts";
import type { HostRoute } from "./announcements.ts";
import { clientAddress } from "./anonymous-client.ts";
import { destinationsOverlap, destinationText, everywhere, isDefaultRoute, whyNotRoutable } from "./destinations.ts";
import { compareCandidates, type GatewayElection } from "./election.ts";
import type { MeshRoutes } from "./mesh-routes.ts";
import { offerProblem } from "./offers.ts";

type RoutesHandlers = Pick<Handlers, Extract<keyof Handlers, `${string} /v1/routes${string}`>>;

/** The mesh's DNS, which serves the names in approvals. */
export interface RoutesDns {
  readonly domain: string;
  /**
   * Returns a warning for each running container that loses the fully qualified `name`, because an approval of this
   * gateway gives the name to a machine behind it.
   */
  takeoversOf(gateway: PeerKey, name: string): readonly string[];
}

/** The host's addresses on the mesh, which may depend on an accepted network. */
export interface AcceptanceUsers {
  /** Throws if the host would still send the network's traffic to the mesh without the acceptance. */
  assertIndependentOf(network: Cidr): Promise<void>;
  /** Resolves when the host has released the addresses that it may no longer have. */
  acceptanceChanged(network: Cidr): Promise<void>;
}

type RoutesParts = FeatureContext & {
  readonly routes: MeshRoutes;
  readonly dns: RoutesDns;
  readonly addresses: AcceptanceUsers;
};

interface ApprovalRequest {
  readonly network: string;
  readonly host: string;
  readonly use: boolean;
  readonly names?: readonly AnnouncedRouteName[] | undefined;
}

const routesNamedMax = 3;

export function routesHandlers(parts: RoutesParts): RoutesHandlers {
  const { routes, dns, addresses } = parts;
  const applied = async (changed: boolean) => {
    await routes.applied();
    return { changed };
  };
  return {
    "GET /v1/routes": () => routesView(parts),
    "PUT /v1/routes": async ({ network: text, twoWay }, signal) => {
      const network = parseDestination(text);
      await parts.awaitRing(signal);
      assertPossible(parts, network, twoWay);
      const changed = await routes.announcements.add(network, twoWay);
      await routes.inForce();
      const isMeant = (route: HostRoute) => route.host === parts.self && isSameCidr(route.network, network);
      const added = routes.announcements.all(parts.ipam().range).find(isMeant);
      if (added !== undefined) return { ...routeView(parts, added, routes.elections()), changed };
      throw apiError("ROUTE_UNKNOWN", `another request removed the route to ${text}`, { network: text });
    },
    "DELETE /v1/routes": ({ network }) => routes.announcements.remove(parseDestination(network)).then(applied),
    "PUT /v1/routes/services": async ({ offer }, signal) => {
      const ranges = offer?.ranges ?? [];
      if (offer !== undefined) await parts.awaitRing(signal);
      for (const network of ranges) assertOffered(parts, network);
      await routes.announcements.offer(ranges, offer && { domain: offer.domain, resolver: offer.resolver });
      await routes.inForce();
      const client = clientAddress(parts);
      return { client: client === undefined ? null : formatIpv4(client.address) };
    },
    "PUT /v1/routes/accepted": async (request) => {
      const network = parseDestination(request.network, "accept");
      const changed = routes.accepted.add(network);
      if (changed) await addresses.acceptanceChanged(network);
      return applied(changed);
    },
    "DELETE /v1/routes/accepted": async (request) => {
      const network = parseDestination(request.network, "accept");
      const changed = await routes.accepted.remove(network, (accepted) => addresses.assertIndependentOf(accepted));
      if (changed) await addresses.acceptanceChanged(network);
      return applied(changed);
    },
    "PUT /v1/routes/approvals": async (request) => {
      const approval = { host: parts.peerKeyOf(request.host), network: parseDestination(request.network) };
      const namesNow = () => (request.use ? [] : routes.announcements.namesOf(approval));
      const before = new Set(namesNow().map(({ name }) => name));
      const { changed } = await setApproval(parts, request, true).then(applied);
      const after = new Set(namesNow().map(({ name }) => name));
      const warnings = [...after].flatMap((name) => dns.takeoversOf(approval.host, `${name}.${dns.domain}`));
      return { changed, names: namesNow(), removedNames: [...before.difference(after)], warnings };
    },
    "DELETE /v1/routes/approvals": (request) => setApproval(parts, request, false).then(applied),
  };
}

/**
 * Returns the line of `weave status` that names the routes that need `weave route accept`, or undefined if none does.
 */
export function unacceptedRoutesLine(parts: RoutesParts): string | undefined {
  if (parts.routes.elections().length === 0) return undefined;
  const waiting = routesView(parts).routes.flatMap(({ network, unaccepted }) => (unaccepted === null ? [] : network));
  const [first] = waiting;
  if (first === undefined) return undefined;
  return `programs on this host will not use ${abridged(waiting, routesNamedMax)} without your consent. To accept, run: weave route accept ${first}`;
}

function setApproval(
  { routes: { announcements }, peerKeyOf, ipam, dns }: RoutesParts,
  request: ApprovalRequest,
  isApproved: boolean,
): Promise<boolean> {
  const host = peerKeyOf(request.host);
  const network = parseDestination(request.network);
  const { range } = ipam();
  const offer = announcements
    .all(range)
    .find((route) => route.host === host && isSameCidr(route.network, network))?.offer;
  const [named] = request.names ?? [];
  if (named !== undefined && request.use)
    throw invalid("", `cannot add the name ${named.name} with --use. Add it when you approve the route's gateway`);
  if (named !== undefined && (offer !== undefined || isDefaultRoute(network)))
    throw invalid(
      "",
      `cannot add the name ${named.name}: only routes to a LAN can have names. Use weave dns add instead`,
    );
  if (offer !== undefined && !request.use) return announcements.approveOffer(offer, range, isApproved);
  if (!isApproved) return announcements.revoke(host, network, request.use);
  if (request.use) return announcements.approveUse(host, network);
  return announcements.approve(host, network, request.names && checkedNames(request.names, network, dns.domain));
}

/**
 * Returns the names without the domain, sorted and each once, so that equal requests give equal approvals.
 * @throws NAME_INVALID
 */
function checkedNames(
  names: readonly AnnouncedRouteName[],
  network: Cidr,
  domain: string,
): readonly AnnouncedRouteName[] {
  const byText = new Map<string, AnnouncedRouteName>();
  for (const given of names) {
    const name = checkedName(given.name, domain).slice(0, -`.${domain}`.length);
    const address = parseIpv4(given.address);
    if (address === undefined || !cidrContains(network, address))
      throw invalid("", `cannot add a name for ${given.address}: the address is not in ${formatCidr(network)}`);
    byText.set(`${name} ${formatIpv4(address)}`, { name, address: formatIpv4(address) });
  }
  return [...byText].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, name]) => name);
}

/** @throws ROUTE_INVALID, ROUTE_REFUSED */
function assertOffered(parts: RoutesParts, range: Cidr): void {
  const network = formatCidr(range);
  const refuse = (reason: string) => apiError("ROUTE_REFUSED", `cannot offer ${network}: ${reason}`, { network });
  if (isDefaultRoute(range)) throw refuse("it is not a valid Service range");
  if (parts.clusterOf(parts.self) === undefined) throw refuse("no admin has admitted this host as a cluster node");
  if (parts.ipam().mode === "routed") throw refuse("a routed mesh has no gateways. Set services.offer=false");
  assertPossible(parts, parseDestination(network), false);
}

/** @throws ROUTE_INVALID */
export function parseDestination(text: string, verb: "route" | "accept" = "route"): Cidr {
  const network = text === "default" ? everywhere : parseCidr(text);
  const reason = network === undefined ? whyNotNetwork(text) : whyNotRoutable(network);
  if (network !== undefined && reason === undefined) return network;
  throw apiError("ROUTE_INVALID", `cannot ${verb} ${text}: ${reason}`, { network: text });
}

function whyNotNetwork(text: string): string {
  if (familyOf(text) === "IPv6") return "routes support only IPv4";
  const address = parseAddressWithPrefix(text);
  if (address !== undefined) return `the host bits are not zero. Use ${formatCidr(subnetOf(address))}`;
  return "not a valid address range. Use a form such as 192.168.5.0/24, 192.168.5.7/32 or default";
}

/** @throws ROUTE_REFUSED */
function assertPossible(parts: RoutesParts, network: Cidr, twoWay: boolean): void {
  const { range, mode } = parts.ipam();
  const refuse = (reason: string) =>
    apiError("ROUTE_REFUSED", `cannot route ${destinationText(network)}: ${reason}`, {
      network: destinationText(network),
    });
  if (range !== undefined && !isDefaultRoute(network) && destinationsOverlap(network, range))
    throw refuse(`it overlaps the mesh range ${formatCidr(range)}. Announce smaller ranges`);
  if (mode === "routed" && !twoWay)
    throw refuse(
      "in a routed mesh, a host forwards traffic only for its own containers and does not masquerade. Use --two-way",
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
    routes: [...routes.map((route) => routeView(parts, route, elections)), ...approvedSubnets(parts, isShown)],
    approvals: (isShown ? announcements.approvals() : []).map((approval) => ({
      network: destinationText(approval.network),
      host: hostView(parts, approval.host),
      names: announcements.namesOf(approval),
    })),
    uses: (isShown ? announcements.uses() : []).map(({ host, network }) => ({
      network: destinationText(network),
      host: hostView(parts, host),
    })),
    accepted: parts.routes.accepted.all().map(formatCidr),
    exported: exportedBlocks(parts).map(formatCidr),
  };
}

function hostView(parts: RoutesParts, host: PeerKey): RouteView["host"] {
  return { id: hostIdOf(parts.crypto, keyBytes(host)), name: parts.host(host)?.name ?? "" };
}

/**
 * Lists the approved subnets inside the mesh's range as routes. `isShown` is true if this host may learn the DNS names
 * of the default network.
 */
function approvedSubnets(parts: RoutesParts, isShown: boolean): readonly RouteView[] {
  const { range } = parts.ipam();
  return (range === undefined ? [] : parts.routes.announcements.approvedWithin(range)).map(({ host, network }) => ({
    network: destinationText(network),
    host: hostView(parts, host),
    state: "active",
    twoWay: true,
    names: isShown ? parts.routes.announcements.namesOf({ host, network }) : [],
    conflict: null,
    unaccepted: null,
    services: null,
  }));
}

function routeView(parts: RoutesParts, route: HostRoute, elections: readonly GatewayElection[]): RouteView {
  const { network, host, twoWay, offer } = route;
  const state = stateOf(parts, route, elections);
  const isOwn = parts.routes.announcements.own().routes.some((own) => isSameCidr(own.network, network));
  const isForHost = state === "active" && !isOwn && parts.ipam().mode === "bridged";
  const conflict = isForHost ? parts.routes.conflictOf(network, offer !== undefined) : undefined;
  return {
    network: destinationText(network),
    host: hostView(parts, host),
    state,
    twoWay,
    names: parts.routes.announcements.namesOf(route),
    conflict: conflict === undefined ? null : formatCidr(conflict),
    unaccepted: (isForHost && conflict === undefined ? parts.routes.acceptanceCheck()(network) : undefined) ?? null,
    services: offer
      ? { cluster: offer.cluster, domain: offer.domain, refusal: offerProblem(offer, hostView(parts, host).id) ?? null }
      : null,
  };
}

function stateOf(parts: RoutesParts, route: HostRoute, elections: readonly GatewayElection[]): RouteView["state"] {
  const isPresent = route.host === parts.self || parts.host(route.host)?.isAway === false;
  if (parts.ipam().mode === "routed") return isPresent ? "active" : "down";
  if (route.offer?.refusal !== undefined) return "refused";
  if (!route.isApproved) return "unapproved";
  if (!parts.routes.mayUse(route.network)) return "closed";
  const election = elections.find(({ network }) => isSameCidr(network, route.network));
  const candidate = election?.candidates.find(({ host }) => host === route.host);
  if (election === undefined || candidate === undefined) return "down";
  // A network's only gateway is not probed, so its presence in the topology decides.
  if (!(election.candidates.length > 1 ? parts.routes.answers(candidate) : isPresent)) return "down";
  return candidate === election.gateway ? "active" : "standby";
}

/**
 * Returns the address blocks that this host may export to BGP. Returns none without a two-way route, because the host
 * would then drop the packets that BGP attracts.
 */
function exportedBlocks(parts: RoutesParts): readonly Cidr[] {
  const { range } = parts.ipam();
  if (range === undefined || !parts.routes.announcements.own().routes.some(({ twoWay }) => twoWay)) return [];
  const ownership = parts.ownership();
  return ownership === undefined ? [range] : mergeRanges(ownership.owned.get(parts.self) ?? []).flatMap(alignedBlocks);
}
