/** Finds the announced route that a traced connection is meant to take. Pure. */
import type { RouteView } from "../../api/announced-routes.ts";
import type { MemberView } from "../../api/members.ts";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import type { Sender } from "./attempt.ts";
import type { End } from "./ends.ts";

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
