/**
 * Describes announced routes to `decide`: the routing tables of gateway-routes.ts, the rules of route-guard.ts, and the
 * datapath's check of route-access.ts. The ingress guard decides what a gateway forwards.
 */
import * as v from "valibot";
import { anonymousClient } from "../../api/policy-types.ts";
import type { Parsed } from "../../api/schema.ts";
import { cidrContains, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf, lengthOf, prefixContains } from "../../base/ip.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { type Hop, networkAtSide, type Side } from "../decision/connection.ts";
import { factFields } from "../decision/interface-facts.ts";
import { intervalsSchema, isInIntervals } from "../decision/intervals.ts";
import { hostOf, isInMeshRange, meshState } from "../decision/mesh.ts";
import {
  type Contribution,
  type Denial,
  denied,
  isStop,
  type Model,
  missingFacts,
  type Stop,
} from "../decision/model.ts";
import { departureOf, holderOf, hostSource, interfaceTowards, isAddressOf } from "../decision/routing.ts";
import { HostFacts, type Snapshot } from "../decision/snapshot.ts";
import { nodePorts } from "../host-access/ingress-rules.ts";
import { isUsual } from "./offers.ts";
import {
  type AnnouncedRoutes,
  announcedRoutes,
  closedRoute,
  forgedPublicSource,
  routeNameFor,
  whyNoGateway,
  whyUnused,
} from "./route-denials.ts";
import { probePort } from "./route-guard.ts";

const { address, prefix, name, text, list } = factFields;
const table = list(v.object({ destination: prefix, nextHop: name }));

/** A host's `GatewayRoutes`, as they were last written to its kernel. */
type Plan = Parsed<typeof Plan>;
const Plan = v.object({
  address,
  hostRoutes: table,
  containerRoutes: table,
  containers: list(address),
  origins: list(name),
  /** Only on a Kubernetes node. */
  pods: v.optional(list(v.object({ address, networks: list(prefix) }))),
  hasNodeRole: v.optional(v.boolean()),
  guard: v.object({
    forwarded: intervalsSchema,
    twoWay: intervalsSchema,
    exitAddresses: intervalsSchema,
    masqueraded: intervalsSchema,
    usedByHost: intervalsSchema,
  }),
});

export type RouteFacts = Parsed<typeof RouteFacts>;
const RouteFacts = v.object({
  /** Absent while the host has no tables for routes. */
  plan: v.optional(Plan),
  /** The destinations of the host's own routes. Empty without a plan. */
  networks: list(prefix),
  /** See `UnusedRoute` in route-denials.ts. */
  unused: list(v.object({ network: prefix, reason: text, remedy: v.optional(text) })),
});

export const routeFacts = new HostFacts<RouteFacts>("routes", RouteFacts, "members");

const isOnDefaultBridge = (side: Side) => networkAtSide(side) === defaultNetwork;

const model: Model = {
  /** Only its cluster knows where kube-proxy sends a connection. */
  translate(snapshot, { host, packet: { destination, port = 0 } }) {
    const ipv4 = parseIpv4(destination);
    if (host.cluster === undefined || ipv4 === undefined) return undefined;
    const mesh = snapshot.get(meshState);
    const isService =
      !isInMeshRange(mesh, destination) &&
      (isUsual({ address: ipv4, prefixLength: 32 }) ||
        snapshot
          .get(announcedRoutes)
          .routes.some(({ offer, network }) => offer?.cluster === host.cluster && cidrContains(network, ipv4)));
    const isNodePort = nodePorts.from <= port && port <= nodePorts.to && isAddressOf(snapshot, host.key, destination);
    if (!isService && !isNodePort) return undefined;
    const sentence = `${destination} ${isService ? "is in the Service range of" : "may have a NodePort in"} cluster ${host.cluster}, and only kube-proxy knows which pod is behind it`;
    return {
      verdict: "unknown",
      reason: "cluster_policies",
      host,
      sentence,
      remedy: `Use the pod's own address instead. Pods see clients outside the cluster as anonymous, so run this command on ${host.name}: weave policy explain ${anonymousClient} POD:PORT`,
    };
  },

  whyNoRoute: (snapshot, client, destination) =>
    whyUnused(
      snapshot,
      hostOf(snapshot.get(meshState), client.host),
      client,
      destination,
      unusedOn(snapshot, client.host),
    ),

  route(snapshot, translated) {
    const { host, entry, packet } = translated;
    if (familyOf(packet.destination) !== "IPv4" || entry.kind === "egress") return undefined;
    const facts = snapshot.facts(host.key, routeFacts);
    if (facts === undefined) return missingFacts(host, "its routes");
    const nextHop = facts.plan ? nextHopOf(facts.plan, entry, packet) : "throw";
    if (nextHop === "throw") return undefined;
    const mesh = snapshot.get(meshState);
    const gateway = nextHop === "unreachable" ? undefined : mesh.hostAddressAt(nextHop);
    if (gateway === undefined) return whyNoGateway(snapshot, translated);
    return { kind: "mesh", host: hostOf(mesh, gateway.host), network: defaultNetwork };
  },

  check(snapshot, hop) {
    const { host, entry, exit, packet, isSwitched } = hop;
    const closed =
      entry.kind === "mesh"
        ? (forgedPublicSource(snapshot, hop) ?? closedRoute(snapshot, entry.host, host, entry.network, hop.original))
        : undefined;
    if (closed !== undefined || isSwitched || familyOf(packet.destination) !== "IPv4") return closed;
    if (snapshot.get(meshState).isRouted) return inRoutedMesh(snapshot, hop);
    // A host that routes has given its facts for an earlier stage, or the decision is unknown already.
    const plan = snapshot.facts(host.key, routeFacts)?.plan;
    const isProbe = packet.protocol === "tcp" && packet.port === probePort && packet.destination === plan?.address;
    if (isProbe && isOnDefaultBridge(entry))
      return denied(
        "local_only",
        host,
        `${host.name} resets connections to port ${probePort}, which is used to probe gateways`,
      );
    if (plan !== undefined && exit.kind !== "host" && isStranded(plan, hop)) return whyNoGateway(snapshot, hop);
    if (exit.kind !== "outside" || hop.earlier.length > 0 || hop.connection.from.kind === "outside") return undefined;
    // Nothing drops a packet that ignores an announced route, but it usually misses the machine that the user means.
    const { from } = hop.connection;
    const client = from.kind === "container" ? from.endpoint : undefined;
    if (client !== undefined && interfaceTowards(snapshot, host.key, packet.destination) !== undefined)
      return undefined;
    const reason = whyUnused(snapshot, host, client, packet.destination, unusedOn(snapshot, host.key));
    return reason && { ...reason, verdict: "note" };
  },

  masquerade(snapshot, hop) {
    const { host, entry, exit, packet, original, translatedBy } = hop;
    const plan = hop.isSwitched ? undefined : snapshot.facts(host.key, routeFacts)?.plan;
    if (plan === undefined) return undefined;
    const { forwarded, twoWay, exitAddresses, masqueraded, usedByHost } = plan.guard;
    const own = () => hostSource(snapshot, host, exit, packet.destination);
    if (isOnDefaultBridge(entry) && !isOnDefaultBridge(exit)) {
      if (translatedBy !== undefined && isInIntervals(exitAddresses, original.destination)) return original.destination;
      if (translatedBy !== undefined && isInIntervals(forwarded, original.destination)) return own();
      if (isInIntervals(twoWay, packet.destination)) return packet.source;
      return isInIntervals(forwarded, packet.destination) ? own() : undefined;
    }
    if (!isOnDefaultBridge(exit)) return undefined;
    if (isOnDefaultBridge(entry) && isInIntervals(masqueraded, packet.destination)) return own();
    if (isOrigin(plan, entry) && isInIntervals(usedByHost, packet.destination)) return own();
    const keepsSource = entry.kind !== "host" && translatedBy === undefined && isInIntervals(twoWay, packet.source);
    return keepsSource ? packet.source : undefined;
  },

  checkReplies(snapshot, hop, source) {
    const { host, entry, original } = hop;
    if (familyOf(original.destination) !== "IPv4") return undefined;
    if (entry.kind === "mesh") {
      const reply = { source: original.destination, destination: original.source };
      const closed = closedRoute(snapshot, host, entry.host, entry.network, reply);
      if (closed !== undefined) return { ...closed, sentence: `their replies are dropped: ${closed.sentence}` };
    }
    return (
      fromAttachedNetwork(snapshot, hop) ?? divertedByHost(snapshot, hop) ?? divertedByServer(snapshot, hop, source)
    );
  },

  portBoundaries: () => [probePort, probePort + 1, nodePorts.from, nodePorts.to + 1],
};

const unusedOn = (snapshot: Snapshot, host: PeerKey) => snapshot.facts(host, routeFacts)?.unused ?? [];

/** The stage `forward_source` of datapath/kernel/routed-rules.ts. A host forwards only for its own routes and containers. */
function inRoutedMesh(snapshot: Snapshot, { host, entry, exit, packet }: Hop): Denial | undefined {
  const isLeaving = isOnDefaultBridge(entry);
  if (entry.kind === "host" || exit.kind === "host" || isLeaving === isOnDefaultBridge(exit)) return undefined;
  const outside = isLeaving ? packet.destination : packet.source;
  const isAnnounced = snapshot
    .get(announcedRoutes)
    .routes.some((route) => route.host === host.key && cidrContains(route.network, parseIpv4(outside) ?? -1));
  if (isAnnounced && [entry, exit].some(({ kind }) => kind === "container")) return undefined;
  return denied(
    "not_exposed",
    host,
    `in a routed mesh, ${host.name} forwards only between its own containers and the subnets that it announces`,
    `On the container's host, announce the subnet of ${outside} with weave route add --two-way`,
  );
}

function isOrigin({ origins }: Plan, side: Side): boolean {
  return side.kind === "outside" && origins.includes(side.interface ?? "");
}

/** Follows the routing rules of gateway-routes.ts. `throw` means that the host's own routes apply. */
function nextHopOf(plan: Plan, entry: Side, { source, destination }: { source: string; destination: string }): string {
  const lookUp = (routes: Plan["hostRoutes"]) =>
    routes
      .filter((route) => prefixContains(route.destination, destination))
      .toSorted((a, b) => lengthOf(b.destination) - lengthOf(a.destination))[0]?.nextHop ?? "throw";
  if (entry.kind === "host") return ["", plan.address].includes(source) ? lookUp(plan.hostRoutes) : "throw";
  if (!isOnDefaultBridge(entry)) return isOrigin(plan, entry) ? lookUp(plan.hostRoutes) : "throw";
  const chosen = choosesRoutes(plan, source, destination) ? lookUp(plan.containerRoutes) : "throw";
  // A dedicated node uses the host's table only for connections to Services.
  return chosen !== "throw" || (plan.pods !== undefined && !plan.hasNodeRole) ? chosen : lookUp(plan.hostRoutes);
}

function choosesRoutes({ containers, pods = [] }: Plan, source: string, destination: string): boolean {
  const networks = pods.find(({ address }) => address === source)?.networks ?? [];
  return containers.includes(source) || networks.some((network) => prefixContains(network, destination));
}

/** Whether the packet of a container with the label `weave.route` has no route, or would leave by the host's own. */
function isStranded(plan: Plan, { entry, exit, packet, original, translatedBy }: Hop): boolean {
  if (!isOnDefaultBridge(entry) || !plan.containers.includes(packet.source)) return false;
  if (nextHopOf(plan, entry, packet) === "unreachable") return true;
  const { forwarded, exitAddresses } = plan.guard;
  const isPublished =
    translatedBy !== undefined && isInIntervals([...forwarded, ...exitAddresses], original.destination);
  return !isOnDefaultBridge(exit) && !isInIntervals(forwarded, packet.destination) && !isPublished;
}

/** The source check drops an exit gateway's replies if their source is in one of the host's own networks. */
function fromAttachedNetwork(snapshot: Snapshot, { host, exit, packet: { destination }, isSwitched }: Hop) {
  if (isSwitched || exit.kind !== "mesh" || holderOf(snapshot.get(meshState), destination)) return undefined;
  const attached = snapshot.facts(host.key, routeFacts)?.networks.find((own) => prefixContains(own, destination));
  const ipv4 = parseIpv4(destination) ?? 0;
  const isSite = snapshot
    .get(announcedRoutes)
    .routes.some(({ isApproved, network }) => isApproved && network.prefixLength > 0 && cidrContains(network, ipv4));
  if (attached === undefined || isSite) return undefined;
  return denied(
    "forged_source",
    host,
    `${host.name} is directly connected to ${attached}, so it drops replies from that subnet that arrive through the exit gateway`,
    "Connect from a container without the label weave.route=default",
  );
}

/** A host routes the replies of a container with the label `weave.route` like that container's own connections. */
function divertedByHost(snapshot: Snapshot, hop: Hop): Denial | undefined {
  const { host, entry, exit, packet, original } = hop;
  if (exit.kind !== "container" || (entry.kind !== "outside" && entry.kind !== "egress")) return undefined;
  const plan = snapshot.facts(host.key, routeFacts)?.plan;
  const reply = { ...packet, source: packet.destination, destination: packet.source };
  const back = { ...hop, entry: exit, exit: entry, packet: reply, original };
  if (plan === undefined || !plan.containers.includes(reply.source)) return undefined;
  if (nextHopOf(plan, exit, reply) === "throw" && !isStranded(plan, back)) return undefined;
  return denied(
    "no_gateway",
    host,
    `the weave.route label on ${exit.endpoint.name} sends its replies to ${packet.source} over the announced routes`,
    "Remove that label, or run the container on another host",
  );
}

/** A container replies by its own routes, so they must lead back through the interface on which the client came. */
function divertedByServer(snapshot: Snapshot, hop: Hop, client: string): Stop | undefined {
  const { host, exit, earlier, connection } = hop;
  const mesh = snapshot.get(meshState);
  if (!("endpoint" in exit) || exit.endpoint.isRecorded || connection.wasTranslated) return undefined;
  const server = exit.endpoint;
  const hops = [...earlier, hop];
  // A port of `weave publish` has a return route of its own, and only a gateway's clients keep an outside address.
  if (isInMeshRange(mesh, client) || hops.some(({ translatedBy }) => translatedBy === "publish")) return undefined;
  if (exit.kind === "container" && !hops.some(({ entry }) => entry.kind === "outside")) return undefined;
  const departure = departureOf(snapshot, server, client);
  if (isStop(departure) && departure.verdict === "unknown") return departure;
  if (!isStop(departure) && departure.entry.kind === exit.kind) return undefined;
  if (exit.kind === "egress")
    return denied(
      "no_route",
      host,
      `the weave.route label on ${server.name} sends its replies to ${client} into the mesh`,
      "Publish the port with weave publish add on the gateway, or remove that label",
    );
  return denied(
    "no_route",
    host,
    `${server.name} has no route through the mesh for its replies to ${client}`,
    `Give it the label weave.route=${routeNameFor(snapshot, client)}`,
  );
}

export function routesContribution(readShared: () => AnnouncedRoutes, readOwn: () => RouteFacts): Contribution {
  return { model, readings: [announcedRoutes.from(readShared), routeFacts.from(readOwn)] };
}
