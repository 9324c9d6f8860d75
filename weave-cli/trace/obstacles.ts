/**
 * The reasons for which weave drops packets on purpose, each with its remedy. An obstacle explains a failure, but the
 * absence of obstacles never proves that a connection works. Pure.
 */

import type { RoutesView, RouteView } from "../../api/announced-routes.ts";
import type { TraceView } from "../../api/diagnosis.ts";
import { hostArgument } from "../../api/host-label.ts";
import type { MemberView } from "../../api/members.ts";
import { unacceptedGrant, usableNetworks } from "../../api/network-limit.ts";
import type { PolicyOpeningsView, PolicyVerdictView } from "../../api/policy.ts";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { unacceptedText } from "../networks/routes-text.ts";
import type { Sender } from "./attempt.ts";
import { defaultNetwork, type End, isIpv6 } from "./ends.ts";

/** All that this host knows about one connection. */
export interface Connection {
  readonly from: End;
  readonly to: End;
  readonly port: number | undefined;
  /** Undefined if this host cannot send packets as the source. */
  readonly sender: Sender | undefined;
  /** The announced route to a target outside the mesh. */
  readonly route: RouteView | undefined;
  readonly uses: RoutesView["uses"];
  /** The path between this host and the other end's host. Undefined unless one end is on this host. */
  readonly path: TraceView | undefined;
  readonly policy: PolicyVerdictView | PolicyOpeningsView | undefined;
  readonly members: readonly MemberView[];
  /** Whether the mesh is routed. A host then reaches containers through its other interfaces too. */
  readonly isRouted: boolean;
  /** The port of the routers' control connections. */
  readonly controlPort: number;
}

/** A check for each obstacle, keyed by its `cause` in `--json`, in the order in which a user must remove them. */
const obstacles = {
  "cut-off": ({ from, to }) => cutOff(from) ?? cutOff(to),
  "confined-host": confinedHost,
  "separate-networks": separateNetworks,
  "not-exposed": notExposed,
  "no-name": missingName,
  "no-ipv6": missingIpv6,
  "route-unusable": (connection) => unusableRoute(connection) ?? closedRoute(connection),
  "no-route": missingRoute,
  "no-path": ({ path }) => (path?.reachable === false ? path.sentence : undefined),
  policy: ({ policy }) =>
    policy === undefined || ("allowed" in policy ? policy.allowed !== false : policy.openings.length > 0)
      ? undefined
      : "a policy forbids the connection",
} satisfies Record<string, (connection: Connection) => string | undefined>;

export interface Obstacle {
  readonly cause: keyof typeof obstacles;
  readonly reason: string;
}

export function firstObstacle(connection: Connection): Obstacle | undefined {
  for (const cause of Object.keys(obstacles) as Obstacle["cause"][]) {
    const reason = obstacles[cause](connection);
    if (reason !== undefined) return { cause, reason };
  }
  return undefined;
}

/** Whether the source's kernel sends the packet into the mesh. */
export function entersMesh(from: End, { route }: Sender): boolean {
  if (from.isHost) return route?.device?.startsWith(overlayBridge) === true && route.source !== linkLocalAddress;
  return from.container?.addresses.includes(route?.source ?? "") === true;
}

/**
 * Returns the most specific active route that hosts announce for `address`. If no matching route is active, returns the
 * most specific inactive one, which the user probably expects to work.
 */
export function routeFor(
  address: string,
  routes: readonly RouteView[],
  sender: Sender | undefined,
): RouteView | undefined {
  const lengthOf = ({ network }: RouteView) => Number(network.split("/")[1]);
  const matching = routes
    .filter(({ network }) => network !== "default" && prefixContains(network as Prefix, address))
    .toSorted((a, b) => lengthOf(b) - lengthOf(a));
  const usesDefault = matching.length === 0 && sender?.route?.gateway === linkLocalAddress;
  const candidates = usesDefault ? routes.filter(({ network }) => network === "default") : matching;
  return candidates.find(({ state }) => state === "active") ?? candidates[0];
}

/** Returns the Kubernetes cluster that runs the router of the end's host, if any (the host is a dedicated node). */
export function clusterOf({ host }: End, members: readonly MemberView[]): string | undefined {
  return members.find(({ id }) => id === host?.id)?.cluster ?? undefined;
}

/** Returns the Kubernetes cluster of which the end's host is a node while it keeps its own router, if any. */
export function nodeRoleClusterOf({ host }: End, members: readonly MemberView[]): string | undefined {
  const role = members.find(({ id }) => id === host?.id)?.nodeRole;
  return role?.state === "approved" ? role.cluster : undefined;
}

function cutOff(end: End): string | undefined {
  return end.host?.cutOff.find(({ address }) => (end.container ?? end).addresses.includes(address))?.reason;
}

function confinedHost({ from, to, route, members }: Connection): string | undefined {
  const outside = ({ host }: End, networks: readonly string[]) => {
    const member = members.find(({ id }) => id === host?.id);
    const granted = member && usableNetworks(member);
    if (granted === undefined || networks.length === 0 || networks.some((name) => granted.includes(name)))
      return undefined;
    const waiting = member && unacceptedGrant(member);
    const remedy = waiting ? `. An admin has granted ${waiting.networks}. To agree, run there: ${waiting.command}` : "";
    return `${host?.name} is confined to ${networksText(granted)}, and has no access to ${networksText(networks)}${remedy}`;
  };
  return (
    outside(from, route ? [defaultNetwork] : to.networks) ??
    (from.isHost && !to.isHost ? undefined : outside(to, from.networks))
  );
}

function separateNetworks({ from, to, sender, route }: Connection): string | undefined {
  if (route !== undefined && from.container && !from.networks.includes(defaultNetwork))
    return `${from.text} is on ${networksText(from.networks)}, and only the network ${defaultNetwork} has routes`;
  if (from.networks.length === 0 || to.networks.every((name) => from.networks.includes(name))) return undefined;
  const apart = `${from.text} is on ${networksText(from.networks)}, and ${to.text} is on ${networksText(to.networks)}`;
  if (!from.isHost) return `${apart}. Attach both to one network`;
  const remedy = `Run weave expose --network ${to.networks[0]} on ${from.text}`;
  if (to.addresses.length === 0) return `${apart}. ${remedy}, and connect by address`;
  // A host that is exposed on the target's network sends from its address there, and not from its usual address.
  const isExposedThere =
    sender === undefined || (entersMesh(from, sender) && !from.addresses.includes(sender.route?.source ?? ""));
  return isExposedThere ? undefined : `${apart}. ${remedy}`;
}

function networksText(names: readonly string[]): string {
  return names.length === 0 ? "no network" : `network ${names.join(" and ")}`;
}

function missingName({ from, to }: Connection): string | undefined {
  if (to.addresses.length > 0) return undefined;
  const network = to.networks[0] ?? defaultNetwork;
  if (from.networks.length === 0 || from.networks.includes(network))
    return `the DNS of ${from.text} does not have the name ${to.text}. Use an address, or a name of weave dns ls`;
  return `${from.text} is on ${networksText(from.networks)}, and the name ${to.text} is on network ${network}. Attach ${from.text} to that network too`;
}
function notExposed({ from, to: { host, isHost, addresses } }: Connection): string | undefined {
  if (from.isHost && from.host?.id === host?.id && addresses.length > 0) return undefined;
  if (!isHost || host === undefined || host.exposed || host.describedMs === null) return undefined;
  return `${host.name} accepts no connections from the mesh. To allow them, run weave expose there`;
}

function missingIpv6({ from, to }: Connection): string | undefined {
  if (to.networks.length === 0 || !isIpv6(to.addresses[0] ?? "")) return undefined;
  const without = [from, to].find(({ container }) => container?.addresses.some(isIpv6) === false);
  return without && `${without.container?.name} has no IPv6 address. Use IPv4, or turn IPv6 on for its network`;
}

function unusableRoute({ from, route, port, controlPort, members }: Connection): string | undefined {
  if (route === undefined) return undefined;
  const { network, host, state, conflict, services } = route;
  if (state === "unapproved")
    return `the route to ${network} is not approved. On an admin, run weave route approve ${network} ${hostArgument(host, members)}`;
  if (state === "refused") return `hosts do not use the Services at ${network}: ${services?.refusal}`;
  if (state === "down") return `${host.name}, the gateway to ${network}, does not answer`;
  if (conflict !== null && (from.isHost || services !== null) && from.host?.state === "self")
    return `${from.text} does not use the route to ${network}, because ${from.isHost ? "its" : "its host's"} own network ${conflict} overlaps it`;
  if (route.unaccepted !== null && (from.isHost || services !== null) && from.host?.state === "self")
    return `${from.text} does not use the route to ${network}, because ${unacceptedText(route)}`;
  return port === controlPort ? `a gateway does not forward to port ${port}, which routers use` : undefined;
}

function closedRoute({ from, to, route, uses, members }: Connection): string | undefined {
  const host = members.find(({ id }) => id === from.host?.id);
  const [address = ""] = to.addresses;
  if (route === undefined || !host || !usableNetworks(host) || route.host.id === host.id) return undefined;
  const opens = (network: string) =>
    network === "default" ? route.network === network : prefixContains(network as Prefix, address);
  if (uses.some((use) => use.host.id === host.id && opens(use.network))) return undefined;
  return `${host.name} is confined, and may not use the route to ${route.network}. To allow this address, run on an admin: weave route approve --use ${address}/32 ${hostArgument(host, members)}`;
}

function missingRoute({ from, to, sender, route, isRouted }: Connection): string | undefined {
  if (sender === undefined) return undefined;
  const [address] = to.addresses;
  if (route !== undefined)
    return from.isHost || entersMesh(from, sender)
      ? undefined
      : `${from.text} does not use the route to ${route.network}. Give it the label weave.route=${route.network}, or run weave attach --route ${route.network} ${from.text}`;
  if (to.networks.length === 0)
    return sender.route === undefined || sender.route.gateway === linkLocalAddress
      ? `${address} is outside the mesh, and no host announces a route to it. See weave route add --help`
      : undefined;
  if (from.isHost)
    return isRouted || entersMesh(from, sender)
      ? undefined
      : `${from.text} has no address from which it reaches ${address}. Run weave expose`;
  return entersMesh(from, sender) ? undefined : `${from.text} has no route to ${address}, which is in another subnet`;
}
