/** Explains why a packet does not take an announced route, with the command that would change it. Pure. */
import { hostArgument } from "../../api/host-label.ts";
import { cidrContains, formatIpv4, parseIpv4 } from "../../base/address.ts";
import { familyOf, type Ip, type Prefix, prefixContains, publicIpv6 } from "../../base/ip.ts";
import { IpSet } from "../../base/ip-set.ts";
import { publicIpv4 } from "../../base/public-address.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { FirstPacket, Hop, Translated } from "../decision/connection.ts";
import {
  hostOf,
  isInMeshRange,
  type MeshHost,
  type MeshInterface,
  type MeshModel,
  meshState,
} from "../decision/mesh.ts";
import { type Denial, denied } from "../decision/model.ts";
import { SharedState, type Snapshot } from "../decision/snapshot.ts";
import type { HostRoute } from "./announcements.ts";
import { destinationText, isDefaultRoute } from "./destinations.ts";
import type { RouteAccess } from "./route-access.ts";

export interface AnnouncedRoutes {
  /** The routes of all hosts, approved or not. */
  readonly routes: readonly HostRoute[];
  /** The limits of confined hosts, as the datapath has them. */
  readonly access: RouteAccess;
}

/** A route that a host's own programs do not use. `reason` completes "it does not use the route, because". */
interface UnusedRoute {
  readonly network: Prefix;
  readonly reason: string;
  readonly remedy?: string | undefined;
}

export const announcedRoutes = new SharedState<AnnouncedRoutes>("announced routes");

/** Returns the most specific approved route to an address, or else the most specific one that waits for an approval. */
function routeFor(snapshot: Snapshot, address: string): HostRoute | undefined {
  const ipv4 = parseIpv4(address);
  if (ipv4 === undefined) return undefined;
  const matching = snapshot
    .get(announcedRoutes)
    .routes.filter(({ network }) => (isDefaultRoute(network) ? publicIpv4.covers(ipv4) : cidrContains(network, ipv4)))
    .toSorted((a, b) => b.network.prefixLength - a.network.prefixLength);
  return matching.find(({ isApproved }) => isApproved) ?? matching[0];
}

/** Returns the value of the label `weave.route` with which a container reaches the address. */
export function routeNameFor(snapshot: Snapshot, address: string): string {
  const route = routeFor(snapshot, address);
  return route === undefined ? `${address}/32` : destinationText(route.network);
}

const argumentFor = ({ hosts }: MeshModel, host: MeshHost) => hostArgument(host, hosts.values());

/** Mirrors `usesClosedRoute` of the datapath, which checks the frames that `receiver` gets from a confined `sender`. */
export function closedRoute(
  snapshot: Snapshot,
  sender: MeshHost,
  receiver: MeshHost,
  network: number,
  { source, destination }: Pick<FirstPacket, "source" | "destination">,
): Denial | undefined {
  if (sender.networks === undefined) return undefined;
  const mesh = snapshot.get(meshState);
  const isForMesh = isInMeshRange(mesh, destination);
  if (network !== defaultNetwork && !isForMesh) return undefined;
  const { clients } = snapshot.get(announcedRoutes).access;
  const isClient =
    isForMesh && clients.some((range) => range.host === sender.key && range.network === network && has(range, source));
  if (isClosed(snapshot, sender, destination)) return useDenial(snapshot, sender, receiver, destination);
  return !isClient && isClosed(snapshot, sender, source) ? useDenial(snapshot, sender, receiver, source) : undefined;
}

/** The sources that the datapath treats as public. The last prefix is that of NAT64. */
const publicAddresses = IpSet.of([publicIpv4, publicIpv6, IpSet.parse(["64:ff9b::/32"])]);

/** Mirrors `posesAsPublic` of the datapath. */
export function forgedPublicSource(snapshot: Snapshot, { host, entry, original, earlier }: Hop): Denial | undefined {
  if (entry.kind !== "mesh" || entry.host.networks === undefined) return undefined;
  const sender = entry.host;
  const { source, destination } = original;
  const mesh = snapshot.get(meshState);
  if (!isInMeshRange(mesh, destination) || isInMeshRange(mesh, source) || !publicAddresses.covers(source as Ip))
    return undefined;
  // A host forwards only ports that have a return route, though the records of a dry run do not list it yet.
  const translator = earlier.at(-1)?.translatedBy;
  if (translator === "publish" || translator === "recorded") return undefined;
  const { gateways, exits } = snapshot.get(announcedRoutes).access.publicSources;
  const isGateway =
    familyOf(source) === "IPv6"
      ? exits.includes(sender.key)
      : gateways.some((range) => range.host === sender.key && has(range, source));
  if (isGateway || mayPublish(snapshot, sender, original)) return undefined;
  return denied(
    "confined",
    host,
    `${sender.name} is confined, so it can send from public address ${source} only if it is the gateway for that address or is sending to a port that it publishes`,
    "See weave publish approve --help",
  );
}

function mayPublish(snapshot: Snapshot, host: MeshHost, { destination, protocol, port = 0 }: FirstPacket): boolean {
  const mesh = snapshot.get(meshState);
  const addresses = mesh.endpointAt(destination)?.addresses ?? [];
  const { ports } = snapshot.get(announcedRoutes).access.publicSources;
  return ports
    .filter((row) => row.protocol === protocol && row.first <= port && port <= row.last)
    .some((row) => addresses.includes(formatIpv4(row.container)) && mesh.isOwner(host.key, formatIpv4(row.publisher)));
}

function has({ start, end }: RouteAccess["behindRoutes"][number], address: string): boolean {
  const ipv4 = parseIpv4(address);
  return ipv4 !== undefined && start <= ipv4 && ipv4 < end;
}

function isClosed(snapshot: Snapshot, host: MeshHost, address: string): boolean {
  const { behindRoutes, permitted } = snapshot.get(announcedRoutes).access;
  return (
    host.networks !== undefined &&
    behindRoutes.some((range) => has(range, address)) &&
    !permitted.some((range) => range.host === host.key && has(range, address))
  );
}

function useDenial(snapshot: Snapshot, confined: MeshHost, dropping: MeshHost, address: string): Denial {
  const route = routeNameFor(snapshot, address);
  const host = argumentFor(snapshot.get(meshState), confined);
  return denied(
    "confined",
    dropping,
    `${confined.name} is confined and is not allowed to use the route to ${route}`,
    route === "default"
      ? `To allow public addresses, run this command on an admin host: weave route approve --use ${host} default`
      : `To allow this address, run this command on an admin host: weave route approve --use ${host} ${address}/32`,
  );
}

/** Returns the reason, in the mesh's shared state, for which `host` cannot use the route. */
function whyUnusable(snapshot: Snapshot, host: MeshHost, route: HostRoute, address: string): Denial | undefined {
  const mesh = snapshot.get(meshState);
  const network = destinationText(route.network);
  if (route.offer?.refusal !== undefined)
    return denied("no_gateway", host, `hosts do not use the Services at ${network}: ${route.offer.refusal}`);
  if (!route.isApproved)
    return denied(
      "no_gateway",
      host,
      `the route to ${network} is not approved`,
      `On an admin host, run weave route approve ${argumentFor(mesh, hostOf(mesh, route.host))} ${network}`,
    );
  return isClosed(snapshot, host, address) ? useDenial(snapshot, host, host, address) : undefined;
}

/** Explains why a host has no gateway for the packet of a container with the label `weave.route`. */
export function whyNoGateway(snapshot: Snapshot, { host, packet, original }: Translated): Denial {
  if (packet.destination !== original.destination)
    return denied(
      "no_gateway",
      host,
      `a container with the weave.route label can reach published ports on ${host.name} only if ${host.name} is the route's gateway`,
      "Connect to the published container directly",
    );
  const { destination } = packet;
  const route = routeFor(snapshot, destination);
  if (route === undefined)
    return denied(
      "no_gateway",
      host,
      `${destination} is outside the mesh, and no host announces a route to it`,
      "See weave route add --help",
    );
  const network = destinationText(route.network);
  const gateway = hostOf(snapshot.get(meshState), route.host);
  const attached = `${gateway.name} is directly connected to the subnet that contains ${destination}, and its default route excludes that network`;
  return (
    whyUnusable(snapshot, host, route, destination) ??
    (route.host === host.key
      ? denied("no_gateway", host, attached, "Announce that subnet too with weave route add")
      : denied("no_gateway", host, `the route to ${network} has no gateway yet`, `Run weave status on ${gateway.name}`))
  );
}

/**
 * Explains why a sender does not take the route that another host announces for the destination. Returns undefined if
 * there is no such route. The route `default` does not count, because few senders are meant to take it.
 * @param client undefined for the host's own programs
 */
export function whyUnused(
  snapshot: Snapshot,
  host: MeshHost,
  client: MeshInterface | undefined,
  destination: string,
  unused: readonly UnusedRoute[],
): Denial | undefined {
  const route = routeFor(snapshot, destination);
  if (route === undefined || isDefaultRoute(route.network) || (route.host === host.key && client === undefined))
    return undefined;
  const unusable = whyUnusable(snapshot, host, route, destination);
  if (unusable !== undefined) return unusable;
  const network = destinationText(route.network);
  const subject = `${client?.name ?? host.name} does not use the route to ${network}`;
  // Containers get the routes to Services from their host.
  if (client === undefined || route.offer !== undefined) {
    const own = unused.find((candidate) => prefixContains(candidate.network, destination));
    return own && denied("no_route", host, `${subject}, because ${own.reason}`, own.remedy);
  }
  if (
    !snapshot
      .get(meshState)
      .interfacesOf(client)
      .some((own) => own.network === defaultNetwork)
  )
    return denied(
      "no_route",
      host,
      `${subject}, because only the default network supports routes`,
      "Attach it to that network too",
    );
  const remedy = client.isPod
    ? `Give it the annotation weave.route: ${network}`
    : `Give it the label weave.route=${network}, or run weave attach --route ${network} ${client.name}`;
  return denied("no_route", host, subject, remedy);
}
